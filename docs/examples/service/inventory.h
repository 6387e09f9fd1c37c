// A service for the stock of a shop. It uses only its Process, so it starts and blocks no thread.
#ifndef INVENTORY_H_
#define INVENTORY_H_

#include <map>
#include <sstream>

#include "client/process.h"
#include "smr/machine.h"

// "take ITEM COUNT" and "restock ITEM TOKEN". Version 1 adds "return ITEM COUNT".
class Inventory : public vlog::smr::SmallMachine {
 public:
  explicit Inventory(uint32_t known) : known_(known) {}
  [[nodiscard]] std::string name() const override { return "inventory"; }
  [[nodiscard]] uint32_t known_version() const override { return known_; }

  std::string Apply(const vlog::smr::Entry& entry) override {
    std::istringstream in{std::string(entry.command)};
    std::string verb;
    std::string item;
    int64_t number = 0;
    if (!(in >> verb >> item >> number) || number < 0 || !stock.contains(item)) return "invalid";
    if (verb == "restock") {
      if (number < token_) return "fenced";  // The lease has had a later holder.
      token_ = number;
      stock[item] += stock[item] < kLow ? 100 : 0;
    } else if (verb == "take") {
      if (number > stock[item]) return "sold out";
      stock[item] -= number;
    } else if (verb == "return" && version() >= 1 && number <= 100) {
      stock[item] += number;
    } else {
      return "invalid";
    }
    return std::to_string(stock[item]) + " left";
  }
  [[nodiscard]] std::string Save() const override {
    return absl::StrCat(token_, " ", stock.at("bolts"), " ", stock.at("nuts"));
  }
  vlog::Status Restore(std::string_view saved) override {
    std::istringstream in{std::string(saved)};
    in >> token_ >> stock["bolts"] >> stock["nuts"];
    return in ? absl::OkStatus() : absl::DataLossError("not an inventory");
  }

  static constexpr int64_t kLow = 10;
  std::map<std::string, int64_t> stock = {{"bolts", 100}, {"nuts", 100}};

 private:
  const uint32_t known_;
  int64_t token_ = 0;
};

// Serves clients at `address` until the process is asked to stop.
vlog::Task<vlog::Status> RunServer(vlog::Process& process, std::string address, uint32_t version);

// Sends each command once, through any of the servers. One call at a time.
class Client {
 public:
  Client(vlog::Process& process, std::vector<std::string> servers)
      : process_(process), servers_(std::move(servers)) {}
  vlog::Task<vlog::StatusOr<std::string>> Send(std::string command);
  // Repeats a request until a server has an answer.
  vlog::Task<vlog::StatusOr<std::string>> Ask(std::string request);

 private:
  vlog::Task<vlog::StatusOr<std::string>> Exchange(std::string request);

  vlog::Process& process_;
  const std::vector<std::string> servers_;
  std::unique_ptr<vlog::Socket> socket_;
  std::string session_;
  uint64_t number_ = 0;
};

#endif  // INVENTORY_H_
