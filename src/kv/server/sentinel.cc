// Each server is its own Sentinel and names itself as the master: an application whose Sentinels
// are the servers goes to the next one when one is gone.
#include "kv/numbers.h"
#include "kv/server/local_commands.h"

namespace vlog::kv {
namespace {

void TellMaster(const env::Address& address, std::string_view name, Reply& reply) {
  std::string port = std::to_string(address.port);
  std::pair<std::string_view, std::string_view> fields[] = {
      {"name", name},      {"ip", address.host},       {"port", port},
      {"flags", "master"}, {"num-slaves", "0"},        {"num-other-sentinels", "0"},
      {"quorum", "1"},     {"role-reported", "master"}};
  reply.Map(std::size(fields));
  for (const auto& [field, value] : fields) {
    reply.Bulk(field);
    reply.Bulk(value);
  }
}

}  // namespace

void Sentinel(Session& session, const Words& words, Reply& reply) {
  env::Address address = session.shared().options.announce.value_or(session.local());
  std::string what = Lower(words[1]);
  if (what == "masters" && words.size() == 2) {
    reply.Array(1);
    return TellMaster(address, "mymaster", reply);
  }
  if (words.size() != 3) return UnknownSubcommand(words, reply);
  if (what == "master") return TellMaster(address, words[2], reply);
  if (what == "get-master-addr-by-name") {
    reply.Array(2);
    reply.Bulk(address.host);
    return reply.Bulk(std::to_string(address.port));
  }
  if (what == "sentinels" || what == "replicas" || what == "slaves") return reply.Array(0);
  UnknownSubcommand(words, reply);
}

}  // namespace vlog::kv
