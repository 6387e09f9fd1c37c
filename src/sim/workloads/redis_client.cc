#include "sim/workloads/redis_client.h"

#include <utility>

#include "async/task_group.h"

namespace vlog::testing {
namespace {

constexpr Duration kConnects = std::chrono::seconds(2);

Task<void> Close(env::Env& env, std::weak_ptr<env::Connection> connection, Instant moment) {
  (void)co_await env.scheduler().SleepUntil(moment);
  std::shared_ptr<env::Connection> open = connection.lock();
  if (open != nullptr) open->Close();
}

}  // namespace

bool TakeAnswer(const std::string& heard, size_t* at, std::string* shown) {
  size_t end = heard.find("\r\n", *at);
  if (end == std::string::npos) return false;
  std::string line = heard.substr(*at, end - *at);
  *at = end + 2;
  *shown += shown->empty() ? "" : " ";
  bool sized = line[0] == '$' || line[0] == '*';
  int count = sized ? std::stoi(line.substr(1)) : 0;
  if (line[0] == '$' && count >= 0) {
    if (heard.size() < *at + static_cast<size_t>(count) + 2) return false;
    *shown += "$" + heard.substr(*at, static_cast<size_t>(count));
    *at += static_cast<size_t>(count) + 2;
    return true;
  }
  *shown += line;
  for (int i = 0; line[0] == '*' && i < count; ++i) {
    if (!TakeAnswer(heard, at, shown)) return false;
  }
  return true;
}

Task<StatusOr<std::unique_ptr<RedisClient>>> RedisClient::Connect(env::Env& env, env::Address to) {
  Instant deadline = env.scheduler().Now() + kConnects;
  StatusOr<std::shared_ptr<env::Connection>> connection =
      co_await env.network().Connect(std::move(to), deadline);
  VLOG_CO_RETURN_IF_ERROR(connection);
  co_return std::unique_ptr<RedisClient>(new RedisClient(env, *std::move(connection)));
}

void RedisClient::CloseAt(Instant moment) {
  async::SpawnRoot(env_.scheduler().executor(), Close(env_, connection_, moment));
}

void RedisClient::Send(const std::string& lines) {
  BytesList bytes;
  bytes.push_back(Bytes::CopyOf(lines));
  connection_->Write(std::move(bytes));
}

Task<StatusOr<std::string>> RedisClient::Hear() {
  for (;;) {
    std::string shown;
    size_t taken = 0;
    if (TakeAnswer(heard_, &taken, &shown)) {
      heard_.erase(0, taken);
      co_return std::move(shown);
    }
    StatusOr<Bytes> read = co_await connection_->Read(1);
    VLOG_CO_RETURN_IF_ERROR(read);
    heard_ += read->view();
    connection_->Consume(read->size());
  }
}

}  // namespace vlog::testing
