// Marks the execution context of a simulator, and counts its steps.
#ifndef VLOG_ASYNC_STEP_COUNTER_H_
#define VLOG_ASYNC_STEP_COUNTER_H_

#include <boost/asio/execution_context.hpp>
#include <cstdint>

namespace vlog::async {

class StepCounter final : public boost::asio::execution_context::service {
 public:
  using key_type = StepCounter;
  // Asio finds a service by this if there is no RTTI.
  inline static boost::asio::execution_context::id id;

  explicit StepCounter(boost::asio::execution_context& context) : service(context) {}

  [[nodiscard]] uint64_t steps() const { return steps_; }
  void Count() { ++steps_; }

 private:
  void shutdown() override {}

  uint64_t steps_ = 0;
};

}  // namespace vlog::async

#endif  // VLOG_ASYNC_STEP_COUNTER_H_
