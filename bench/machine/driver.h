// The state machine and the loads of bench/machines, which are the same for both libraries.
//
// A driver is started with ID DIRECTORY SIZE PORT PORT PORT, and answers each line of its input:
//   state 0 0          with whether it leads (-1: unknown), and the count and hash of its commands
//   open N 0           with the same, after it has opened N idle state machines
//   MODE N SECONDS     with the commands, the seconds, and p50 and p99 in microseconds
// The modes are `async` for N in flight, `threads` for N callers, and `paced` for N a second.
#ifndef VLOG_BENCH_MACHINE_DRIVER_H_
#define VLOG_BENCH_MACHINE_DRIVER_H_

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstring>
#include <functional>
#include <iostream>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace vlog::bench::machine {

using Clock = std::chrono::steady_clock;
using Applied = std::function<void()>;

[[noreturn]] inline void Fail(const std::string& why) {
  std::cerr << why << std::endl;
  std::_Exit(1);
}

struct Setup {
  explicit Setup(const std::vector<std::string>& words) {
    if (words.size() != 7) Fail("run bench/machines instead of this program");
    id = std::stoul(words[1]);
    directory = words[2];
    size = std::stoul(words[3]);
    for (size_t i = 4; i < words.size(); ++i) addresses.push_back("127.0.0.1:" + words[i]);
  }
  uint64_t id = 0;
  std::string directory;
  size_t size = 0;
  std::vector<std::string> addresses;
};

// One thread writes it.
struct Tally {
  void Apply(const void* command) {
    uint64_t word = 0;
    std::memcpy(&word, command, sizeof word);
    hash.store(hash * 31 + word, std::memory_order_relaxed);
    count.store(count + 1, std::memory_order_release);
  }
  [[nodiscard]] std::string Save() const {
    return std::to_string(count) + " " + std::to_string(hash);
  }
  void Restore(const std::string& saved) {
    count = std::stoull(saved);
    hash = std::stoull(saved.substr(saved.find(' ')));
  }
  std::atomic<uint64_t> count = 0;
  std::atomic<uint64_t> hash = 0;
};

struct Library {
  std::function<int()> leads;
  // It returns, or calls back, once the command is applied in this process.
  std::function<void(std::string_view)> call;
  std::function<void(std::string_view, Applied)> start;
  std::function<void(int)> open = [](int) { Fail("this driver has only one state machine"); };
};

inline float MicrosSince(Clock::time_point since) {
  return std::chrono::duration<float, std::micro>(Clock::now() - since).count();
}

inline Clock::time_point Stamp(std::string* command) {
  const Clock::time_point now = Clock::now();
  std::memcpy(command->data(), &now, sizeof now);
  return now;
}

inline std::vector<float> Pipeline(const Library& library, std::string command, int window,
                                   Clock::time_point end) {
  std::vector<float> latencies;
  std::mutex mutex;
  std::condition_variable freed;
  const int refill = (window + 3) / 4;
  int room = window;
  const auto finish = [&](Clock::time_point since) {
    const std::lock_guard held(mutex);
    latencies.push_back(MicrosSince(since));
    if (++room == refill || room == window) freed.notify_one();
  };
  std::unique_lock lock(mutex);
  while (Clock::now() < end) {
    freed.wait(lock, [&] { return room >= refill; });
    int left = room;
    room = 0;
    for (lock.unlock(); left > 0; --left) {
      const Clock::time_point now = Stamp(&command);
      library.start(command, [&finish, now] { finish(now); });
    }
    lock.lock();
  }
  freed.wait(lock, [&] { return room == window; });
  return latencies;
}

inline std::vector<float> Callers(const Library& library, const std::string& model, int threads,
                                  Clock::duration period, Clock::time_point end) {
  std::vector<std::vector<float>> each(threads);
  std::vector<std::jthread> pool;
  pool.reserve(each.size());
  for (std::vector<float>& own : each) {
    pool.emplace_back([&] {
      for (std::string command = model; own.empty() || Clock::now() < end;) {
        const Clock::time_point now = Stamp(&command);
        library.call(command);
        own.push_back(MicrosSince(now));
        std::this_thread::sleep_until(now + period);
      }
    });
  }
  pool.clear();
  std::vector<float> latencies;
  for (const std::vector<float>& own : each)
    latencies.insert(latencies.end(), own.begin(), own.end());
  return latencies;
}

[[noreturn]] inline void Serve(const Setup& setup, const Tally& tally, const Library& library) {
  const std::string command(std::max(setup.size, sizeof(uint64_t)), 'x');
  const Clock::duration second = std::chrono::seconds(1);
  int number = 0;
  int seconds = 0;
  for (std::string mode; std::cin >> mode >> number >> seconds;) {
    const Clock::time_point began = Clock::now();
    const Clock::time_point end = began + seconds * second;
    std::vector<float> all;
    if (mode == "open") library.open(number);
    if (mode == "async") all = Pipeline(library, command, number, end);
    if (mode == "threads") all = Callers(library, command, number, {}, end);
    if (mode == "paced") all = Callers(library, command, 1, second / number, end);
    if (all.empty()) {
      std::cout << library.leads() << " " << tally.Save() << std::endl;
      continue;
    }
    std::cout << all.size() << " " << MicrosSince(began) / 1e6;
    for (const size_t percent : {50, 99}) {
      const auto at = all.begin() + static_cast<ptrdiff_t>(all.size() * percent / 100);
      std::nth_element(all.begin(), at, all.end());
      std::cout << " " << *at;
    }
    std::cout << std::endl;
  }
  std::_Exit(0);
}

}  // namespace vlog::bench::machine

#endif  // VLOG_BENCH_MACHINE_DRIVER_H_
