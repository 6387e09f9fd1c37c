// EVAL and its kin, SCRIPT. Scripts belong to the data: whoever goes to another server finds them.
#include "kv/command_table.h"
#include "kv/commands/all.h"
#include "kv/numbers.h"
#include "kv/script/script.h"
#include "kv/script/sha1.h"

namespace vlog::kv {
namespace {

bool HasWord(const Args& args, std::string_view word) {
  for (size_t i = 1; i < args.size(); ++i) {
    if (EqualsIgnoreCase(args[i], word)) return true;
  }
  return false;
}

// Does what a script asks for, as its client would.
class Host final : public ScriptHost {
 public:
  Host(Call& call, bool may_write) : call_(call), database_(call.database), may_write_(may_write) {}

  std::string Run(const Args& args) override {
    Reply reply;
    const Command* command = FindCommand(args[0]);
    std::string refusal = Refusal(command, args);
    if (!refusal.empty()) {
      reply.Error(refusal);
    } else if (command->run == nullptr) {
      RunLocal(command->name, args, reply);
    } else {
      RunOnData(*command, args, reply);
      Observer* observer = call_.data.observer();
      if (observer != nullptr && (command->flags & kWrites) != 0) observer->Ran(args);
    }
    return reply.Take();
  }
  Random& draws() override { return call_.random; }
  Budget& budget() override { return call_.entry.budget; }

 private:
  void RunOnData(const Command& command, const Args& args, Reply& reply) {
    Call inner{call_.data, database_, args, call_.random, reply, call_.clock, call_.entry, true};
    if (budget().limited()) reply.BeginLimit(kMostScriptBytes);
    uint64_t changes = call_.data.changes();
    RunCommand(command, inner);
    if (!reply.EndLimit(0)) reply.Error("ERR the answer is too large for a script");
    if (call_.data.changes() != changes) budget().AllowOvershoot();
  }

  std::string Refusal(const Command* command, const Args& args) const {
    if (command == nullptr) return "ERR Unknown Redis command called from script";
    if (!ArityFits(*command, args.size())) {
      return "ERR Wrong number of args calling Redis command from script";
    }
    bool local = command->name == "ping" || command->name == "echo" || command->name == "time" ||
                 command->name == "select";
    bool script = command->name.starts_with("eval") || command->name == "script";
    bool known = (command->run != nullptr || local) && !script;
    if (!known || (command->flags & kBlocks) != 0) {
      return "ERR This Redis command is not allowed from script";
    }
    if (command->name.starts_with("xread") && HasWord(args, "block")) {
      return "ERR " + std::string(command->name) +
             " command is not allowed with BLOCK option from scripts";
    }
    bool writes = (command->flags & kWrites) != 0;
    if (!writes || may_write_) return "";
    return "ERR Write commands are not allowed from read-only scripts.";
  }

  void RunLocal(std::string_view name, const Args& args, Reply& reply) {
    if (name == "ping") return args.size() > 1 ? reply.Bulk(args[1]) : reply.Simple("PONG");
    if (name == "echo") return reply.Bulk(args[1]);
    if (name == "time") {
      reply.Array(2);
      reply.Bulk(std::to_string(call_.data.now() / 1000));
      return reply.Bulk(std::to_string(call_.data.now() % 1000 * 1000));
    }
    std::optional<int64_t> database = ParseInteger(args[1]);
    if (!database || *database < 0 || *database >= kDatabases) {
      return reply.Error("ERR DB index is out of range");
    }
    database_ = static_cast<int>(*database);
    reply.Ok();
  }

  Call& call_;
  int database_;
  const bool may_write_;
};

constexpr std::string_view kFlags[] = {"no-writes", "allow-oom", "allow-stale", "no-cluster",
                                       "allow-cross-slot-keys"};

// "#!lua flags=no-writes" in the first line. "": it is valid, and sets what it says.
std::string ReadShebang(std::string_view line, bool* may_write) {
  size_t space = line.find(' ');
  if (line.substr(0, space) != "#!lua") {
    return "ERR Unexpected engine in script shebang: " + std::string(line.substr(2, space - 2));
  }
  if (space == std::string_view::npos) return "";
  std::string_view option = line.substr(space + 1);
  if (!option.starts_with("flags=")) {
    return "ERR Unknown lua shebang option: " + std::string(option);
  }
  option.remove_prefix(6);
  while (!option.empty()) {
    std::string_view flag = option.substr(0, option.find(','));
    option.remove_prefix(std::min(option.size(), flag.size() + 1));
    if (std::find(std::begin(kFlags), std::end(kFlags), flag) == std::end(kFlags)) {
      return "ERR Unexpected flag in script shebang: " + std::string(flag);
    }
    if (flag == "no-writes") *may_write = false;
  }
  return "";
}

void RunBody(Call& call, std::string_view name, std::string_view body, bool may_write) {
  int64_t keys = 0;
  if (!call.Integer(call.arg(2), &keys)) return;
  if (keys < 0) return call.reply.Error("ERR Number of keys can't be negative");
  if (keys > static_cast<int64_t>(call.size()) - 3) {
    return call.reply.Error("ERR Number of keys can't be greater than number of args");
  }
  Script script;
  script.body = body;
  script.name = name;
  script.rules = call.data.rules();
  if (body.starts_with("#!")) {
    size_t end = std::min(body.size(), body.find('\n'));
    std::string error = ReadShebang(body.substr(0, end), &may_write);
    if (!error.empty()) return call.reply.Error(error);
    script.body = body.substr(end);
  }
  auto first = call.args.begin() + 3, middle = first + static_cast<ptrdiff_t>(keys);
  script.keys.assign(first, middle);
  script.args.assign(middle, call.args.end());
  Host host(call, may_write);
  call.reply.Append(RunScript(script, host));
}

void RunNamed(Call& call, bool may_write) {
  const auto& scripts = call.data.scripts();
  auto found = scripts.find(Lower(call.arg(1)));
  if (found == scripts.end()) {
    return call.reply.Error("NOSCRIPT No matching script. Please use EVAL.");
  }
  RunBody(call, found->first, found->second, may_write);
}

void Load(Call& call, std::string_view body) {
  std::string error = body.starts_with("#!") ? "" : CheckScript(body, call.data.rules());
  if (!error.empty()) return call.reply.Error(error);
  std::string name = Sha1(body);
  if (!call.data.scripts().contains(name) && !call.Reserve(Database::kKeyBytes + body.size()))
    return;
  call.data.AddScript(name, body);
  call.reply.Bulk(name);
}

}  // namespace

void Eval(Call& call) {
  std::string name = Sha1(call.arg(1));
  RunBody(call, name, call.arg(1), true);
  if (call.reply.text().starts_with("-ERR Error compiling")) return;
  // A client that finds the script missing sends it again.
  if (call.HasRoom(Database::kKeyBytes + call.arg(1).size()))
    call.data.AddScript(name, call.arg(1));
}

void EvalSha(Call& call) { RunNamed(call, true); }
void EvalRo(Call& call) { RunBody(call, Sha1(call.arg(1)), call.arg(1), false); }
void EvalShaRo(Call& call) { RunNamed(call, false); }

void ScriptCommand(Call& call) {
  if (call.Is(1, "load") && call.size() == 3) return Load(call, call.arg(2));
  bool flush = call.Is(1, "flush") && call.size() <= 3;
  if (flush && (call.size() == 2 || call.Is(2, "sync") || call.Is(2, "async"))) {
    call.data.ClearScripts();
    return call.reply.Ok();
  }
  if (flush) {
    return call.reply.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  }
  if (call.Is(1, "exists") && call.size() > 2) {
    call.reply.Array(call.size() - 2);
    for (size_t i = 2; i < call.size(); ++i) {
      call.reply.Integer(call.data.scripts().count(Lower(call.arg(i))) > 0 ? 1 : 0);
    }
    return;
  }
  if (call.Is(1, "kill")) {
    return call.reply.Error("NOTBUSY No scripts in execution right now.");
  }
  call.reply.Error("ERR unknown subcommand or wrong number of arguments for '" +
                   std::string(call.arg(1)) + "'. Try SCRIPT HELP.");
}

}  // namespace vlog::kv
