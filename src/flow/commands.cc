#include "flow/commands.h"

#include "base/fields.h"

namespace vlog::flow {
namespace {

template <size_t kIndex = 0>
std::optional<Command> DecodeAlternative(size_t index, Decoder& in) {
  if constexpr (kIndex == std::variant_size_v<Command>) {
    return std::nullopt;
  } else {
    if (index != kIndex) return DecodeAlternative<kIndex + 1>(index, in);
    std::variant_alternative_t<kIndex, Command> command;
    GetField(in, command);
    if (!in.done()) return std::nullopt;
    return Command(std::move(command));
  }
}

}  // namespace

std::string EncodeCommand(const Command& command) {
  std::string bytes(1, static_cast<char>(command.index()));
  std::visit([&bytes](const auto& each) { PutField(&bytes, each); }, command);
  return bytes;
}

std::optional<Command> DecodeCommand(std::string_view bytes) {
  Decoder in(bytes);
  auto index = in.Fixed<uint8_t>();
  std::optional<Command> command = DecodeAlternative(index, in);
  const Advance* advance = command ? std::get_if<Advance>(&*command) : nullptr;
  if (advance == nullptr) return command;
  bool known = advance->what <= Advance::What::kFinish && advance->entry.kind <= EntryKind::kUndo;
  if (!known) command.reset();
  return command;
}

std::string EncodeResult(const StatusOr<std::string>& result) {
  return static_cast<char>(result.status().code()) +
         (result.ok() ? *result : Message(result.status()));
}

StatusOr<std::string> DecodeResult(std::string_view bytes) {
  if (bytes.empty())
    return absl::AbortedError(
        "an operator has skipped the command with 'vlog smr skip', so it had no effect on the "
        "workflows");
  std::string text(bytes.substr(1));
  if (bytes[0] == 0) return text;
  return Status(static_cast<absl::StatusCode>(bytes[0]), text);
}

}  // namespace vlog::flow
