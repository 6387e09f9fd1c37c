// Conditional appends, and a consumer that writes to another log exactly once.
#include <cstdio>

#include "embedded/open_store.h"

// Books the seat if nobody has written since the log was checked.
vlog::Status Book(vlog::blocking::BlockingLog& orders, const std::string& seat) {
  vlog::StatusOr<vlog::Lsn> tail = orders.Tail();
  if (!tail.ok()) return tail.status();
  vlog::StatusOr<vlog::Lsn> first = orders.AppendAt(*tail, {seat + " booked", seat + " paid"});
  if (vlog::virtuallog::TailOfConflict(first.status())) std::puts("another writer came first");
  return first.status();
}

vlog::Status Bill(vlog::Store& store) {
  vlog::consume::ConsumerOptions options;
  options.name = "bill";
  options.to = "invoices";
  options.tries = 5;
  options.until_tail = true;
  return store.Consume("orders", options, [](const vlog::consume::Delivery& delivery) {
    std::printf("%s\n", delivery.Key(0).c_str());
    return std::vector<std::string>{"invoice for " + std::string(delivery.records[0])};
  });
}

vlog::Status Run(const std::string& directory) {
  auto store = vlog::embedded::OpenStore(directory);
  if (!store.ok()) return store.status();
  auto orders = (*store)->OpenLog("orders");
  if (!orders.ok()) return orders.status();
  vlog::Status booked = Book(**orders, "12A");
  return booked.ok() ? Bill(**store) : booked;
}

int main(int argc, char** argv) {
  vlog::Status done = Run(argc > 1 ? argv[1] : "example-log");
  if (!done.ok()) std::fprintf(stderr, "%s\n", done.ToString().c_str());
  return done.ok() ? 0 : 1;
}
