// vlog smr: what replicas of a state machine know of their log, without the machine.
#include "chain_text.h"
#include "commands.h"
#include "exit_code.h"
#include "smr/accept_loss.h"
#include "smr/replica.h"

namespace vlog::cli {
namespace {

// Knows every version and has no state.
class AnyMachine final : public smr::Machine {
 public:
  std::string Apply(const smr::Entry&) override { return ""; }
  std::unique_ptr<smr::Image> Freeze() override { return nullptr; }  // the log is only read
  Status Load(smr::Image&) override { return absl::OkStatus(); }
  uint32_t known_version() const override { return UINT32_MAX; }
};

std::string Describe(const smr::ReplicaStatus& status) {
  std::string text = absl::StrCat("position        ", status.position.value(), "\nclock           ",
                                  IsoTime(status.time), "\nversion         ", status.version,
                                  "\nimage           ");
  if (status.image) {
    absl::StrAppend(&text, "of all before entry ", status.image->value());
  } else {
    absl::StrAppend(&text, "none yet");
  }
  absl::StrAppend(&text, "\nto replay       ", status.commands_to_replay,
                  " bytes of commands; the next image is due after ", status.image_due_after);
  if (status.foreign_records > 0) {
    absl::StrAppend(&text, "\nforeign records ", status.foreign_records, ", which change nothing");
  }
  return text;
}

}  // namespace

Task<int> ShowMachine(Shell& shell) {
  StatusOr<virtuallog::SharedLog*> log = co_await shell.OpenLog(Shell::Access::kRead);
  if (!log.ok()) co_return Fail(log.status());
  AnyMachine machine;
  smr::ReplicaOptions options;
  options.only_status = true;
  auto replica = co_await smr::Replica::Start(**log, machine, options);
  if (!replica.ok()) co_return Fail(replica.status());
  smr::ReplicaStatus status = (*replica)->status();
  JsonObject json;
  json.Number("position", status.position.value())
      .Number("clock_millis", static_cast<uint64_t>(status.time.unix_millis))
      .Number("version", status.version)
      .Number("commands_to_replay", status.commands_to_replay)
      .Number("image_due_after", status.image_due_after)
      .Number("foreign_records", status.foreign_records);
  if (status.image) json.Number("image", status.image->value());
  shell.Answer(Describe(status), json);
  co_return kDone;
}

Task<int> AcceptLoss(Shell& shell, Lsn from, Lsn to) {
  StatusOr<virtuallog::SharedLog*> log = co_await shell.OpenLog(Shell::Access::kWrite);
  if (!log.ok()) co_return Fail(log.status());
  smr::LostRange range{from, to};
  Status accepted = co_await smr::AcceptLoss(**log, range);
  if (!accepted.ok()) co_return Fail(accepted);
  shell.Answer(absl::StrCat("entries ", from.value(), " to ", to.value() - 1, " are void"),
               JsonObject().Number("from", from.value()).Number("to", to.value()));
  co_return kDone;
}

}  // namespace vlog::cli
