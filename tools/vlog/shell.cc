#include "shell.h"

#include <unistd.h>

#include "absl/strings/str_join.h"
#include "archive/connect.h"
#include "async/task_group.h"
#include "base/near_words.h"
#include "client/engine_admin.h"
#include "engine/drivers/drivers.h"
#include "exit_code.h"
#include "virtuallog/log_names.h"
#include "wait_notice.h"

namespace vlog::cli {

namespace {

// `why`, and which logs may have been meant.
Status NotThere(const Status& why, const std::vector<std::string>& near) {
  if (near.empty()) return why;
  return absl::NotFoundError(Message(why) + "; did you mean " + absl::StrJoin(near, " or ") + "?");
}

}  // namespace

Shell::Shell(GlobalArguments arguments) : arguments_(std::move(arguments)), out_(STDOUT_FILENO) {}

Shell::~Shell() = default;

int Shell::Run(Task<int> command) {
  WaitNotice notice(this);
  async::SpawnRoot(executor(), RunAndClose(std::move(command), &notice));
  context_.run();
  out_.Flush();
  if (!out_.status().ok() && !out_.closed()) {
    ExitCode failed = Fail(out_.status());
    if (exit_code_ == kDone) exit_code_ = failed;
  }
  return exit_code_;
}

Task<void> Shell::RunAndClose(Task<int> command, WaitNotice* notice) {
  exit_code_ = co_await std::move(command);
  notice->Stop();
  Status closed = co_await Close();
  // What was acknowledged is durable; only the next opening has more to read.
  if (!closed.ok()) Say("closing " + arguments_.directory + ": " + Message(closed));
}

Task<StatusOr<client::Cluster*>> Shell::OpenCluster() {
  if (!on_cluster()) {
    if (!arguments_.directory.empty())
      co_return absl::InvalidArgumentError("this command needs --cluster instead of a directory");
    co_return absl::InvalidArgumentError("no cluster was given; add --cluster HOST:PORT,...");
  }
  if (cluster_ != nullptr && !cluster_closed_) co_return cluster_.get();
  StatusOr<client::Cluster*> opened = co_await OpenAnotherClient();
  VLOG_CO_RETURN_IF_ERROR(opened);
  cluster_ = std::move(other_clients_.back());
  other_clients_.pop_back();
  cluster_closed_ = false;
  co_return cluster_.get();
}

Task<StatusOr<client::Cluster*>> Shell::OpenAnotherClient() {
  StatusOr<client::ClusterOptions> options = client::ClusterOptions::Of(arguments_.cluster);
  VLOG_CO_RETURN_IF_ERROR(options);
  options->credentials = arguments_.credentials;
  options->engine = {engine::Connect, arguments_.engine_config};
  StatusOr<std::unique_ptr<client::Cluster>> opened =
      co_await client::Cluster::Connect(executor(), *std::move(options));
  VLOG_CO_RETURN_IF_ERROR(opened);
  co_return other_clients_.emplace_back(*std::move(opened)).get();
}

Task<StatusOr<client::Cluster*>> Shell::OpenNodes() {
  StatusOr<client::Cluster*> cluster = co_await OpenCluster();
  VLOG_CO_RETURN_IF_ERROR(cluster);
  Status found = co_await (*cluster)->AwaitNodes();
  VLOG_CO_RETURN_IF_ERROR(found);
  co_return cluster;
}

Task<StatusOr<std::unique_ptr<OwnNodes>>> Shell::StartOwnNodes(
    local_cluster::LocalClusterOptions options) {
  bool attaches = engine::IsUrl(arguments_.cluster);
  if (attaches) options.config += "[engine]\nurl = \"" + arguments_.cluster + "\"\n";
  auto started = local_cluster::LocalCluster::Start(std::move(options));
  VLOG_CO_RETURN_IF_ERROR(started);
  for (const env::Address& address : (*started)->addresses()) {
    if (!attaches)
      absl::StrAppend(&arguments_.cluster, on_cluster() ? "," : "", address.ToString());
  }
  if (!arguments_.credentials.folder.empty())
    Say("the temporary nodes do not use TLS, so --certs and VLOG_CERTS have no effect");
  arguments_.credentials = client::Credentials();
  StatusOr<client::Cluster*> opened = co_await OpenCluster();
  VLOG_CO_RETURN_IF_ERROR(opened);
  if (attaches) {
    StatusOr<ClusterId> attached = co_await client::AttachNodes(*opened, (*started)->addresses());
    VLOG_CO_RETURN_IF_ERROR(attached);
    opened = co_await OpenNodes();
    VLOG_CO_RETURN_IF_ERROR(opened);
  }
  co_return std::make_unique<OwnNodes>(*std::move(started), *opened);
}

Task<Status> Shell::Close() {
  cluster_closed_ = true;
  for (const std::unique_ptr<client::Cluster>& each : other_clients_) co_await each->Close();
  if (cluster_ != nullptr) co_await cluster_->Close();
  if (directory_ == nullptr) co_return absl::OkStatus();
  retired_ = std::move(directory_);
  co_return co_await retired_->Close();
}

Task<StatusOr<embedded::Directory*>> Shell::OpenDirectory(Access access) {
  if (on_cluster()) {
    co_return absl::InvalidArgumentError("this command works on a directory; use --dir DIR");
  }
  if (arguments_.directory.empty()) {
    co_return absl::InvalidArgumentError(
        "no directory or cluster was given; add --dir DIR or --cluster HOST:PORT,... (or --engine "
        "URL)");
  }
  embedded::DirectoryOptions options;
  options.journal.segment_bytes = arguments_.segment_bytes;
  options.archive_driver = archive::Connect;
  if (access == Access::kRead) options.access = embedded::DirectoryOptions::Access::kRead;
  StatusOr<std::unique_ptr<embedded::Directory>> opened =
      co_await embedded::Directory::Open(executor(), arguments_.directory, options);
  VLOG_CO_RETURN_IF_ERROR(opened);
  directory_ = *std::move(opened);
  co_return directory_.get();
}

Task<StatusOr<virtuallog::LogStore*>> Shell::OpenStore(Access access) {
  if (on_cluster()) co_return co_await OpenCluster();
  StatusOr<embedded::Directory*> existing = co_await OpenDirectory(Access::kRead);
  if (!existing.ok() || access == Access::kRead) co_return existing;
  Status closed = co_await Close();
  VLOG_CO_RETURN_IF_ERROR(closed);
  co_return co_await OpenDirectory(access);
}

Task<StatusOr<virtuallog::SharedLog*>> Shell::OpenLog(Access access) {
  bool make = access == Access::kAppend && arguments_.missing != GlobalArguments::Missing::kRefuse;
  if (access == Access::kAppend && !make) access = Access::kWrite;
  if (on_cluster()) co_return co_await OpenOnCluster(make);
  co_return co_await OpenInDirectory(access);
}

Task<StatusOr<virtuallog::SharedLog*>> Shell::OpenOnCluster(bool make) {
  StatusOr<client::Cluster*> cluster = co_await OpenCluster();
  VLOG_CO_RETURN_IF_ERROR(cluster);
  StatusOr<virtuallog::SharedLog*> log = co_await (*cluster)->OpenLog(arguments_.log);
  if (!absl::IsNotFound(log.status())) co_return log;
  metastore::Metastore& metastore = (*cluster)->metastore();
  StatusOr<std::vector<std::string>> logs = co_await metastore.List();
  // Only a hint: without them it goes on.
  std::vector<std::string> near;
  if (logs.ok()) near = NearWords(arguments_.log, *logs);
  near = co_await virtuallog::NotDeleted((*cluster)->env(), metastore, std::move(near));
  std::erase(near, arguments_.log);
  if (!make) co_return NotThere(log.status(), near);
  log = co_await (*cluster)->OpenOrCreateLog(arguments_.log);
  if (log.ok()) SayMade(near);
  co_return log;
}

Task<StatusOr<virtuallog::SharedLog*>> Shell::OpenInDirectory(Access access) {
  if (access == Access::kWrite) {
    // Opening for writing would make the folder; opening for reading touches nothing.
    StatusOr<virtuallog::SharedLog*> existing = co_await OpenInDirectory(Access::kRead);
    VLOG_CO_RETURN_IF_ERROR(existing);
    Status closed = co_await Close();
    VLOG_CO_RETURN_IF_ERROR(closed);
  }
  StatusOr<embedded::Directory*> directory = co_await OpenDirectory(access);
  VLOG_CO_RETURN_IF_ERROR(directory);
  if (access == Access::kRead && damaged()) {
    Say(arguments_.directory +
        " is damaged and records may be missing; run 'vlog verify' for details");
  }
  StatusOr<virtuallog::SharedLog*> log = co_await (*directory)->OpenLog(arguments_.log, false);
  if (!absl::IsNotFound(log.status())) co_return log;
  const virtuallog::NameFilter is_near = [this](const std::string& other) {
    return !NearWords(arguments_.log, std::vector<std::string>(1, other)).empty();
  };
  StatusOr<std::vector<std::string>> logs = co_await (*directory)->LogsNamed(is_near);
  std::vector<std::string> near;
  if (logs.ok()) near = NearWords(arguments_.log, *logs);
  if (access != Access::kAppend) co_return NotThere(log.status(), near);
  log = co_await (*directory)->OpenLog(arguments_.log, true);
  if (log.ok()) SayMade(near);
  co_return log;
}

void Shell::SayMade(const std::vector<std::string>& near) {
  if (!arguments_.log_named || arguments_.missing != GlobalArguments::Missing::kMakeAndSay) return;
  std::string meant;
  if (!near.empty()) {
    meant = "; did you mean " + absl::StrJoin(near, " or ") + "? 'vlog delete " + arguments_.log +
            "' deletes the new log, and --no-create prevents creating one";
  }
  Say("created the log '" + arguments_.log + "'" + meant);
}

}  // namespace vlog::cli
