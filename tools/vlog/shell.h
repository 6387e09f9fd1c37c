// What every command runs in: a loop of its own, the directory or the cluster, standard output.
#ifndef VLOG_TOOLS_VLOG_SHELL_H_
#define VLOG_TOOLS_VLOG_SHELL_H_

#include <boost/asio/io_context.hpp>
#include <memory>
#include <string>
#include <vector>

#include "base/json_text.h"
#include "client/cluster.h"
#include "embedded/directory.h"
#include "output.h"
#include "own_nodes.h"

namespace vlog::cli {

struct GlobalArguments {
  std::vector<std::string> words;  // as they were typed, without "vlog"
  std::string command;             // "seal"
  std::string directory;
  std::string cluster;  // "host:port,..." or a URL; this or `directory`
  std::string engine;   // as it was typed; a URL is also put into `cluster`
  std::string engine_config;
  client::Credentials credentials = {};  // for the cluster
  std::string log = "default";
  bool log_named = false;  // somebody typed its name
  uint64_t segment_bytes = 64 << 20;
  bool json = false;  // for programs
  // What an append does where there is no such log.
  enum class Missing { kMakeAndSay, kMake, kRefuse };
  Missing missing = Missing::kMakeAndSay;
};

class WaitNotice;

class Shell {
 public:
  explicit Shell(GlobalArguments arguments);
  ~Shell();

  // Runs the command to its end, closes what it opened, and returns its exit code.
  int Run(Task<int> command);

  enum class Access {
    kRead,    // with or without a live writer; changes nothing
    kWrite,   // a log that exists; a missing one is kNotFound and nothing is created
    kAppend,  // makes what is missing
  };
  // The log that the arguments name, of the directory or of the cluster. Its object lives as long
  // as the shell.
  Task<StatusOr<virtuallog::SharedLog*>> OpenLog(Access access);
  Task<StatusOr<embedded::Directory*>> OpenDirectory(Access access);
  // Also an engine, to which no nodes may be attached.
  Task<StatusOr<client::Cluster*>> OpenCluster();
  Task<StatusOr<client::Cluster*>> OpenNodes();
  // One more client of the cluster, with connections of its own. Close() closes it too.
  Task<StatusOr<client::Cluster*>> OpenAnotherClient();
  // The directory or the cluster. Never creates a directory.
  Task<StatusOr<virtuallog::LogStore*>> OpenStore(Access access);
  // REQUIRES: one is open.
  client::Cluster& cluster() { return *cluster_; }
  // REQUIRES: a directory or a cluster is open.
  virtuallog::LogStore& store() {
    if (cluster_ != nullptr) return *cluster_;
    return *directory_;
  }
  // Whether a directory or a cluster is open.
  bool open() const { return cluster_ != nullptr || directory_ != nullptr; }
  bool on_cluster() const { return !arguments_.cluster.empty(); }
  // Something of the directory cannot be read, perhaps the newest records of any log.
  bool damaged() const { return directory_ != nullptr && !directory_->damage().empty(); }
  // Closes what is open; Run() does it too. The handles are closed first; another may be opened.
  Task<Status> Close();

  const GlobalArguments& arguments() const { return arguments_; }
  void UseLog(std::string name) { arguments_.log = std::move(name); }
  void UseEngine(std::string url, std::string config) {
    arguments_.cluster = std::move(url);
    arguments_.engine_config = std::move(config);
  }
  void UseDirectory(std::string path) { arguments_.directory = std::move(path); }
  // Starts nodes without TLS and opens them as the cluster, or attaches them to the engine.
  // Errors as LocalCluster::Start().
  Task<StatusOr<std::unique_ptr<OwnNodes>>> StartOwnNodes(
      local_cluster::LocalClusterOptions options);
  const client::Credentials& credentials() const { return arguments_.credentials; }
  boost::asio::any_io_executor executor() { return context_.get_executor(); }
  // REQUIRES: a directory or a cluster is open.
  async::Scheduler& scheduler() { return store().env().scheduler(); }
  Output& out() { return out_; }
  bool json() const { return arguments_.json; }
  // A line, as it was asked for.
  void Answer(const std::string& text, const JsonObject& json) {
    out_.Line(arguments_.json ? json.Finish() : text);
  }

 private:
  Task<void> RunAndClose(Task<int> command, WaitNotice* notice);
  Task<StatusOr<virtuallog::SharedLog*>> OpenOnCluster(bool make);
  Task<StatusOr<virtuallog::SharedLog*>> OpenInDirectory(Access access);
  // Says that the log was made. `near`: those that may have been meant.
  void SayMade(const std::vector<std::string>& near);

  GlobalArguments arguments_;
  Output out_;
  boost::asio::io_context context_{1};
  std::unique_ptr<embedded::Directory> directory_;
  // Closed; destroyed only when the loop has run on, so that what waited on it has unwound.
  std::unique_ptr<embedded::Directory> retired_;
  std::unique_ptr<client::Cluster> cluster_;  // closed ones are kept, for the same reason
  std::vector<std::unique_ptr<client::Cluster>> other_clients_;
  bool cluster_closed_ = false;
  int exit_code_ = 0;
};

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_SHELL_H_
