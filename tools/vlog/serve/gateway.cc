#include "vlog/serve/gateway.h"
#include "base/json_text.h"
#include "virtuallog/consumer_log.h"
#include "vlog/serve/problem.h"
#include "vlog/serve/stream.h"

namespace vlog::cli::serve {
namespace {

using Verb = Order::Verb;

// Each one reads the chains of all logs, and holds their names.
constexpr size_t kMostLists = 4;
constexpr Duration kStopPoll = std::chrono::milliseconds(20);

Task<Status> RespondWithTail(Call* call, Handle* handle, int status) {
  const StatusOr<Lsn> tail = co_await handle->Tail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  env::HttpResponse response = JsonResponse(status, JsonObject()
                                                        .Number("tail", tail->value())
                                                        .Text("position", handle->PositionOf(*tail))
                                                        .Finish());
  co_return co_await call->Respond(std::move(response));
}

}  // namespace

Gateway::Gateway(Backend backend, GatewayOptions options, Metrics& metrics)
    : store_(*backend.store),
      scheduler_(store_.env().scheduler()),
      options_(std::move(options)),
      metrics_(metrics),
      health_(store_.env(), backend.probe),
      handles_(std::move(backend)),
      freed_(scheduler_),
      tasks_(scheduler_) {
  health_.Tick();
}

void Gateway::Tick() {
  handles_.Tick();
  health_.Tick();
}

void Gateway::Serve(std::shared_ptr<env::HttpExchange> exchange) {
  Headers headers;
  StatusOr<Order> order = ReadOrder(options_.access, exchange->request(), &headers);
  auto call = std::make_unique<Call>(scheduler_, metrics_, std::move(exchange),
                                     order.value_or(Order()), std::move(headers));
  if (!order.ok()) return call->Refuse(order.status());
  if (stopping_) return call->Refuse(absl::UnavailableError("the gateway is stopping"));
  // Requests that have timed out count until their work ends. Followers leave room for the others.
  if (calls_.size() >= options_.connections ||
      (order->verb == Verb::kFollow && followers_ >= options_.connections * 3 / 4))
    return call->Refuse(
        absl::UnavailableError("the gateway has too many requests; see --max-connections"));
  calls_.insert(call.get());
  followers_ += order->verb == Verb::kFollow ? 1 : 0;
  tasks_.Spawn(Run(std::move(call)));
}

Status Gateway::Limit(Call* call, bool has_effect) {
  static const Status kUnknown =
      absl::UnknownError("the nodes did not answer in time; repeat the request");
  static const Status kNotDone =
      absl::DeadlineExceededError("the log did not answer in time, or the gateway is overloaded");
  if (call->answered()) return kNotDone;
  call->FailAt(scheduler_.Now() + options_.timeout, has_effect ? kUnknown : kNotDone);
  return absl::OkStatus();
}

Task<void> Gateway::Run(std::unique_ptr<Call> call) {
  Upload upload;
  const Status done = co_await Perform(call.get(), &upload);
  upload.records.clear();
  Reserve(&upload, 0);
  saw_outage_ = saw_outage_ || absl::IsUnavailable(done);
  if (!done.ok() && !call->streams()) (void)co_await call->Fail(done);
  followers_ -= call->order.verb == Verb::kFollow ? 1 : 0;
  calls_.erase(call.get());
}

Task<Status> Gateway::Perform(Call* call, Upload* upload) {
  const Order& order = call->order;
  if (order.verb == Verb::kPreflight) co_return co_await call->RespondEmpty();
  if (order.verb == Verb::kHealth) co_return co_await ShowHealth(call);
  if (order.verb == Verb::kMetrics) co_return co_await ShowMetrics(call);
  // Their logs are empty at first, so only the name tells.
  if (order.writes() && (virtuallog::ParseConsumerLog(order.log) || order.log.ends_with(".lease")))
    co_return Refusal(
        403,
        "this name is reserved for a consumer's cursor or a lease, so the gateway only reads it");
  Status done = Limit(call, /*has_effect=*/false);
  if (order.verb == Verb::kList) co_return co_await List(call);
  // An open handle may belong to a deleted log whose name is in use again.
  for (int attempt = 0; attempt < 2; ++attempt) {
    const StatusOr<std::shared_ptr<Handle>> opened =
        co_await handles_.Open(order.log, /*create=*/false);
    if (absl::IsNotFound(opened.status()) && order.verb == Verb::kCreate)
      co_return co_await Create(call);
    if (!opened.ok()) co_return WithoutEffect(opened.status());
    Handle* handle = opened->get();
    Task<Status> work = order.verb == Verb::kDelete   ? Delete(call, handle)
                        : order.verb >= Verb::kAppend ? Append(call, handle, upload)
                        : order.verb == Verb::kRead || order.verb == Verb::kFollow
                            ? Read(call, handle)
                            : RespondWithTail(call, handle, 200);
    done = co_await std::move(work);
    if (call->streams() || !(absl::IsNotFound(done) || absl::IsFailedPrecondition(done))) break;
    if (!Limit(call, /*has_effect=*/false).ok()) break;
    (void)co_await handle->log->ReadChain();
    if (!handle->log->deleted()) break;
  }
  co_return done;
}

// It needs no token, so it does not say why.
Task<Status> Gateway::ShowHealth(Call* call) {
  if (health_.passes()) return call->Respond(JsonResponse(200, R"({"healthy":true})"));
  return call->Fail(
      absl::UnavailableError("the gateway cannot use its store; its standard error says why"));
}

Task<Status> Gateway::ShowMetrics(Call* call) {
  metrics_.healthy.Set(health_.passes() ? 1 : 0);
  metrics_.requests.Set(static_cast<double>(calls_.size() - 1));
  metrics_.followers.Set(static_cast<double>(followers_));
  metrics_.logs.Set(static_cast<double>(handles_.size()));
  metrics_.record_bytes.Set(static_cast<double>(handles_.record_bytes()));
  metrics_.body_bytes.Set(static_cast<double>(body_bytes_));
  return call->Respond({200, server::kMetricsContentType, metrics_.registry.Text()});
}

Task<Status> Gateway::List(Call* call) {
  while (lists_ >= kMostLists) {
    const Status waited = co_await freed_.Wait();
    if (!waited.ok() || call->answered()) co_return waited;
  }
  ++lists_;
  const StatusOr<std::vector<std::string>> names = co_await store_.Logs();
  Status done = WithoutEffect(names.status());
  if (names.ok()) {
    JsonArray logs;
    for (const std::string& name : *names) logs.Raw(JsonString(name));
    env::HttpResponse response =
        JsonResponse(200, JsonObject().Raw("logs", logs.Finish()).Finish());
    done = co_await call->Respond(std::move(response));
  }
  --lists_;
  freed_.NotifyAll();
  co_return done;
}

Task<Status> Gateway::Create(Call* call) {
  Status done = Limit(call, /*has_effect=*/true);
  VLOG_CO_RETURN_IF_ERROR(done);
  const StatusOr<std::shared_ptr<Handle>> handle =
      co_await handles_.Open(call->order.log, /*create=*/true);
  done = handle.status();
  if (done.ok()) done = co_await RespondWithTail(call, handle->get(), 201);
  co_return done.ok() || HttpStatusOf(done) < 500 ? done : absl::UnknownError(Message(done));
}

Task<Status> Gateway::Delete(Call* call, Handle* handle) {
  Status done = co_await handle->CheckDelete();
  if (done.ok()) done = Limit(call, /*has_effect=*/true);
  if (!done.ok()) co_return WithoutEffect(done);
  virtuallog::DeleteOrder order;
  order.born = handle->log->known_chain()->born();
  done = co_await store_.DeleteLog(call->order.log, std::move(order));
  if (!done.ok()) co_return HttpStatusOf(done) < 500 ? done : absl::UnknownError(Message(done));
  (void)co_await handle->log->ReadChain();
  co_return co_await call->RespondEmpty();
}

Task<Status> Gateway::Read(Call* call, Handle* handle) {
  const Order& order = call->order;
  const StatusOr<Lsn> trim_point = co_await handle->log->TrimPoint();
  if (!trim_point.ok()) co_return WithoutEffect(trim_point.status());
  StatusOr<Lsn> tail = co_await handle->Tail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  Status fine = handle->Check(order.from);
  fine.Update(handle->Check(order.to));
  if (stopping_) fine.Update(absl::CancelledError("the gateway is stopping"));
  VLOG_CO_RETURN_IF_ERROR(fine);
  Range range{order.from ? order.from->lsn : *trim_point, kMaxLsn, *trim_point};
  if (range.from == kMaxLsn) range.from = *tail;
  // A directory's reader can lag behind the writer that has returned the position.
  if (range.from > *tail && handle->log->read_only() && order.from && !order.from->prefix.empty()) {
    const auto before = co_await handle->reads.Get(Lsn(range.from.value() - 1), range.from,
                                                   scheduler_.Now() + options_.timeout);
    if (!before.ok()) co_return WithoutEffect(before.status());
    tail = range.from;
  }
  if (range.from > *tail)
    co_return Refusal(
        416, absl::StrCat("LSN ", range.from.value(), " is above the tail, ", tail->value()));
  if (order.from && order.to && order.to->lsn < range.from)
    co_return Refusal(400, "'to' is below 'from'");
  if (order.verb == Verb::kRead) {
    range.to = std::min(order.to ? order.to->lsn : kMaxLsn, *tail);
  } else if (const auto chain = handle->log->known_chain();
             chain->ended() && range.from == chain->last().base) {
    co_return absl::FailedPreconditionError(
        "the log is permanently sealed, and has no more records");
  }
  if (const std::string repair = handle->log->DescribeRepairAt(range.from);
      !repair.empty() && !call->answered())
    call->FailAt(scheduler_.Now() + options_.timeout, absl::DeadlineExceededError(repair));
  co_return co_await StreamRecords(call, handle, range, options_.timeout);
}

Task<void> Gateway::Stop() {
  stopping_ = true;
  handles_.StopReads();
  const Instant late = scheduler_.Now() + options_.timeout;
  for (Status slept; slept.ok() && !calls_.empty();) {
    slept = co_await scheduler_.Sleep(kStopPoll);
    for (Call* call : calls_) {
      if (call->streams() || scheduler_.Now() >= late) call->Interrupt();
    }
  }
  co_await tasks_.Join();
  co_await handles_.Close();
  co_await health_.Close();
}

}  // namespace vlog::cli::serve
