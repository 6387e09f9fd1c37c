#include "vlog/serve/call.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "vlog/serve/problem.h"

namespace vlog::cli::serve {
namespace {

std::optional<uint64_t> LengthOf(const env::HttpRequest& request) {
  uint64_t length = 0;
  return absl::SimpleAtoi(request.Header("content-length"), &length) ? std::optional(length)
                                                                     : std::nullopt;
}

}  // namespace

std::string ProblemEvent(const Status& why) {
  return "event: problem\ndata: " + ProblemResponse(why).body + "\n";
}

Call::Call(async::Scheduler& scheduler, Metrics& metrics,
           std::shared_ptr<env::HttpExchange> exchange, Order asked, Headers headers)
    : order(std::move(asked)),
      length(LengthOf(exchange->request())),
      needs_length(exchange->request().secure && !exchange->request().takes_chunks),
      scheduler_(scheduler),
      metrics_(metrics),
      exchange_(std::move(exchange)),
      headers_(std::move(headers)),
      event_source_(order.verb == Order::Verb::kFollow &&
                    absl::StrContains(exchange_->request().Header("accept"), "text/event-stream")) {
}

Call::~Call() {
  StopTimer();
  if (order.verb == Order::Verb::kRead && streams_ && !answered()) metrics_.cut_reads.Add();
}

void Call::FailAt(Instant deadline, Status why) {
  RunAt(deadline, [this, why = std::move(why)] { Refuse(why); });
}

void Call::Refuse(const Status& why) {
  if (answered()) return;
  const env::HttpResponse response = Prepare(ResponseTo(why));
  std::exchange(exchange_, nullptr)->Respond(response, [](const Status&) {});
}

void Call::RunAt(Instant deadline, async::Work expire) {
  StopTimer();
  timer_ = scheduler_.StartTimer(deadline, std::move(expire));
}

void Call::StopTimer() {
  if (timer_ != 0) scheduler_.CancelTimer(std::exchange(timer_, 0));
}

void Call::Interrupt() {
  if (waits_ && !answered()) exchange_->Abort();
}

env::HttpResponse Call::ResponseTo(const Status& why) const {
  if (!event_source_ || HttpStatusOf(why) != 503) return ProblemResponse(why);
  // An EventSource never reconnects after another status. Some forget their last ID at an event
  // that has none.
  const bool resumes = order.from && !order.from->prefix.empty();
  const std::string id =
      resumes ? absl::StrCat("id: ", order.from->prefix, order.from->lsn.value(), "\n") : "";
  return {200, kEventStream, kRetryField + id + ProblemEvent(why)};
}

env::HttpResponse Call::Prepare(env::HttpResponse response) {
  if (!answered()) metrics_.Count(order.verb, response.status, scheduler_.Now() - began_);
  response.headers.insert(response.headers.end(), headers_.begin(), headers_.end());
  return response;
}

Task<Status> Call::Await(std::function<void(env::HttpExchange&, env::HttpExchange::Done)> start,
                         bool last) {
  StopTimer();
  if (answered()) co_return absl::CancelledError("the request has timed out");
  auto begin = [this, &start](async::Completer<Status> done) {
    std::exchange(start, nullptr)(*exchange_, std::move(done));
  };
  waits_ = true;
  Status result = co_await async::Completer<Status>::Await(scheduler_, begin);
  waits_ = false;
  if (last) exchange_ = nullptr;
  co_return result;
}

Task<StatusOr<std::string>> Call::ReadBody(size_t most) {
  Task<Status> reading =
      Await([most](auto& exchange, auto done) { exchange.ReadBody(most, std::move(done)); }, false);
  const Status read = co_await std::move(reading);
  if (absl::IsOutOfRange(read))
    co_return Refusal(413, absl::StrCat("the body has more than ", most, " bytes"));
  if (absl::IsDeadlineExceeded(read)) co_return Refusal(408, Message(read));
  VLOG_CO_RETURN_IF_ERROR(read);
  co_return std::move(exchange_->request().body);
}

Task<Status> Call::Respond(env::HttpResponse response) {
  return Await([whole = Prepare(std::move(response))](
                   auto& exchange, auto done) { exchange.Respond(whole, std::move(done)); },
               true);
}

Task<Status> Call::Begin(env::HttpResponse response) {
  streams_ = true;
  return Await([head = Prepare(std::move(response))](
                   auto& exchange, auto done) { exchange.Begin(head, std::move(done)); },
               false);
}

Task<Status> Call::Write(std::string piece) {
  const bool last = piece.empty();
  metrics_.streamed_bytes.Add(piece.size());
  return Await([text = std::move(piece)](auto& exchange,
                                         auto done) { exchange.Write(text, std::move(done)); },
               last);
}

}  // namespace vlog::cli::serve
