#include "loglets/sequencer/server_filler.h"

#include <algorithm>
#include <map>
#include <utility>

#include "loglets/sequencer/wire.h"

namespace vlog::loglets::sequencer {
namespace {

constexpr Duration kFillPatience = std::chrono::seconds(30);

Status FillOutcome(const StatusOr<ServerAnswer>& answer, Offset least) {
  if (!answer.ok()) return absl::UnavailableError(Message(answer.status()));
  ServerCode code = answer->word.code;
  if (code == ServerCode::kFull) return absl::ResourceExhaustedError("its disk is full");
  if (code == ServerCode::kGone)
    return absl::AbortedError("the segment was deleted while it was being copied");
  if (code == ServerCode::kOk && answer->word.durable_tail >= least) return absl::OkStatus();
  return absl::UnavailableError("the log server did not store the records that were copied to it");
}

class ServerFiller final : public Filler {
 public:
  explicit ServerFiller(std::shared_ptr<LogletClient> client) : client_(std::move(client)) {
    for (size_t server = 0; server < client_->params.replica_count(); ++server) tails_[server] = {};
  }

  Task<StatusOr<Offset>> Begin() override {
    TimedTailRequest request;
    Status asked = co_await AskAll(kTailMethod, request);
    VLOG_CO_RETURN_IF_ERROR(asked);
    end_ = kMaxOffset;
    for (const auto& [server, tail] : tails_) end_ = std::min(end_, tail);
    co_return end_;
  }

  Task<Status> Write(std::vector<StoredBatch> batches) override {
    RepairRequest request;
    if (batches.front().first > end_) request.known_tail = batches.front().first;
    end_ = batches.back().end();
    for (StoredBatch& each : batches)
      request.batches.push_back({each.first, std::move(each.batch)});
    return AskAll(kRepairMethod, std::move(request));
  }

  Task<Status> Finish(Offset end) override {
    SealRequest request;
    request.known_tail = end;
    return AskAll(kSealMethod, std::move(request));
  }

 private:
  struct Answers {
    explicit Answers(async::Scheduler& scheduler) : came(scheduler) {}
    std::map<size_t, StatusOr<ServerAnswer>> all;
    async::Event came;
  };

  static DiskId& DiskOf(TimedTailRequest& request) { return request.tail.disk; }
  template <typename Request>
  static DiskId& DiskOf(Request& request) {
    return request.disk;
  }

  template <typename Request>
  Task<Status> AskAll(rpc::Method method, Request request) {
    auto answers = std::make_shared<Answers>(client_->env.scheduler());
    Duration patience = method == kTailMethod ? client_->timing().trim : kFillPatience;
    for (const auto& each : tails_) {
      DiskOf(request) = client_->params.replicas[each.first].disk;
      client_->Ask(each.first, method, request, patience,
                   [answers, server = each.first](StatusOr<ServerAnswer> answer) {
                     answers->all.emplace(server, std::move(answer));
                     answers->came.NotifyAll();
                   });
    }
    while (answers->all.size() < tails_.size()) {
      Status waited = co_await answers->came.Wait();
      VLOG_CO_RETURN_IF_ERROR(waited);
    }
    Status failed;
    for (const auto& [server, answer] : answers->all) {
      Status stored = FillOutcome(answer, end_);
      if (stored.ok()) {
        tails_[server] = answer->word.durable_tail;
      } else {
        tails_.erase(server);
        failed =
            Annotate(stored, absl::StrCat("node ", client_->params.replicas[server].node.value()));
      }
    }
    co_return tails_.size() >= client_->params.write_quorum ? absl::OkStatus() : failed;
  }

  const std::shared_ptr<LogletClient> client_;
  std::map<size_t, Offset> tails_;  // of the servers that have not failed
  Offset end_;
};

}  // namespace

std::unique_ptr<Filler> NewServerFiller(std::shared_ptr<LogletClient> client) {
  return std::make_unique<ServerFiller>(std::move(client));
}

}  // namespace vlog::loglets::sequencer
