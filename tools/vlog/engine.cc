// vlog engine: initializes a prefix, shows the engine, attaches nodes and detaches them.
#include "base/user_text.h"
#include "client/engine_admin.h"
#include "commands.h"
#include "config/values.h"
#include "engine/drivers/drivers.h"
#include "env/real/real_env.h"
#include "exit_code.h"
#include "metastore/engine/engine_metastore.h"
#include "table.h"

namespace vlog::cli {
namespace {

struct EngineState {
  StatusOr<engine::Root> root;
  Status room;
  engine::Health health;
};

std::string HomeOfChains(const engine::Root& root) {
  if (root.cluster == ClusterId()) return "alone";
  return root.closed ? "detached" : "attached";
}

std::string EngineJson(const EngineState& state) {
  JsonArray members;
  for (const engine::MemberHealth& each : state.health.members) {
    JsonObject member;
    member.Text("address", each.address).Bool("ok", each.answer.ok()).Bool("leader", each.leads);
    member.Text("version", each.version).Number("bytes", each.bytes);
    member.Number("bytes_in_use", each.bytes_in_use).Text("problem", Message(each.answer));
    members.Raw(member.Finish());
  }
  JsonObject json;
  Status problem = state.root.ok() ? state.room : state.root.status();
  json.Bool("ok", problem.ok()).Text("problem", Message(problem));
  json.Text("warning", state.health.warning).Raw("members", members.Finish());
  if (!state.root.ok()) return json.Finish();
  json.Text("id", server::HexIdText(state.root->id.value()))
      .Text("state", HomeOfChains(*state.root));
  JsonArray nodes;
  for (const auto& [node, address] : state.root->seeds) nodes.Raw(JsonString(address));
  bool alone = state.root->cluster == ClusterId();
  json.Raw("cluster", alone ? "null" : JsonString(server::HexIdText(state.root->cluster.value())));
  return json.Raw("nodes", nodes.Finish()).Finish();
}

std::string EngineText(const EngineState& state) {
  std::string text;
  if (state.root.ok()) {
    const engine::Root& root = *state.root;
    text = "engine " + server::HexIdText(root.id.value()) + ": ";
    if (root.cluster == ClusterId()) {
      text += "no nodes are attached";
    } else {
      text += root.closed ? "detached; its logs are in" : "attached to";
      text += " cluster " + server::HexIdText(root.cluster.value()) + " at";
      for (const auto& [node, address] : root.seeds) text += " " + Printable(address);
    }
    text += "\n\n";
  }
  std::vector<Row> rows = {{"MEMBER", "STATE", "VERSION", "SIZE", "IN USE", "PROBLEM"}};
  for (const engine::MemberHealth& each : state.health.members) {
    bool told = !each.version.empty();
    const char* role = each.leads ? "leader" : "answers";
    rows.push_back({each.address, each.answer.ok() ? role : "no answer",
                    told ? Printable(each.version) : "-", told ? Megabytes(each.bytes) : "-",
                    told ? Megabytes(each.bytes_in_use) : "-", Printable(Message(each.answer))});
  }
  text += Table(rows, {"SIZE", "IN USE"});
  if (!state.health.warning.empty()) text += "warning: " + state.health.warning + "\n";
  return text;
}

Task<int> ShowEngine(Shell* shell, engine::Engine* engine) {
  EngineState state;
  state.root = co_await engine::ReadRoot(engine);
  if (state.root.ok()) state.room = co_await engine->CheckRoom(engine::Engine::Write::kRecords);
  state.health = co_await engine->Inspect();
  shell->out().Write(shell->json() ? EngineJson(state) + "\n" : EngineText(state));
  shell->out().Flush();
  Status problem = state.root.ok() ? state.room : state.root.status();
  if (!problem.ok()) Say(Message(problem));
  co_return ExitCodeOf(problem);
}

Task<int> InitEngine(Shell* shell, engine::Engine* engine, env::Env* env) {
  StatusOr<EngineId> id = co_await engine::Initialize(engine, env);
  if (absl::IsAlreadyExists(id.status())) co_return Fail(id.status(), "nothing was changed");
  if (!id.ok()) co_return Fail(id.status());
  Status room = co_await engine->CheckRoom(engine::Engine::Write::kRecords);
  if (!room.ok()) Say("appends will fail: " + Message(room));
  std::string text = server::HexIdText(id->value());
  shell->Answer(text, JsonObject().Text("id", text));
  co_return kDone;
}

// These two also work on a prefix that no client would accept.
Task<int> RunOnDriver(Shell* shell, bool init) {
  std::unique_ptr<env::Env> env = env::NewRealEnv(shell->executor(), "/nonexistent");
  StatusOr<std::shared_ptr<engine::Engine>> engine =
      engine::Connect(*env, shell->arguments().cluster, shell->arguments().engine_config);
  if (!engine.ok()) co_return Fail(engine.status());
  Task<int> command =
      init ? InitEngine(shell, engine->get(), env.get()) : ShowEngine(shell, engine->get());
  co_return co_await std::move(command);
}

Task<int> Attach(Shell* shell, std::string nodes) {
  StatusOr<client::ClusterOptions> options = client::ClusterOptions::Of(nodes);
  if (!options.ok()) co_return Fail(options.status());
  StatusOr<client::Cluster*> client = co_await shell->OpenCluster();
  if (!client.ok()) co_return Fail(client.status());
  StatusOr<ClusterId> cluster = co_await client::AttachNodes(*client, options->seeds);
  if (!cluster.ok()) co_return Fail(cluster.status(), "correct the cause and run it again");
  std::string id = server::HexIdText(cluster->value());
  shell->Answer("attached cluster " + id, JsonObject().Text("cluster", id));
  co_return kDone;
}

Task<int> Detach(Shell* shell) {
  StatusOr<client::Cluster*> client = co_await shell->OpenCluster();
  if (!client.ok()) co_return Fail(client.status());
  Status done = co_await client::DetachEngine(*client);
  if (absl::IsFailedPrecondition(done)) {
    co_return Fail(done,
                   "unless a log is sealed, swap it with 'vlog --log NAME reconfigure --to "
                   "sequencer', then trim it past "
                   "the last engine segment in 'vlog chain' (a state machine needs two snapshots; "
                   "in vlog-kv, BGSAVE twice), and run this again");
  }
  if (!done.ok()) co_return Fail(done, "correct the cause and run it again");
  std::string nodes;
  for (const auto& [node, member] : (*client)->members().nodes) {
    absl::StrAppend(&nodes, nodes.empty() ? "" : ",", member.address);
  }
  shell->Answer("detached; start new clients with --cluster " + nodes,
                JsonObject().Text("cluster", nodes));
  co_return kDone;
}

}  // namespace

Task<int> RunEngineCommand(Shell& shell, std::string action, std::string nodes) {
  if ((action == "attach") == nodes.empty()) {
    std::string why = nodes.empty() ? "attach needs the address of a node, as HOST:PORT"
                                    : action + " takes no further argument";
    co_return Fail(absl::InvalidArgumentError(why));
  }
  if (action == "detach" && shell.on_cluster()) co_return co_await Detach(&shell);
  if (!engine::IsUrl(shell.arguments().cluster)) {
    co_return Fail(
        absl::InvalidArgumentError("no engine was given; add --engine URL, or set VLOG_ENGINE"));
  }
  if (action == "attach") co_return co_await Attach(&shell, std::move(nodes));
  co_return co_await RunOnDriver(&shell, action == "init");
}

}  // namespace vlog::cli
