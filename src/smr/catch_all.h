// Calls the application's code, and turns an exception into an error.
#ifndef VLOG_SMR_CATCH_ALL_H_
#define VLOG_SMR_CATCH_ALL_H_

#include <exception>
#include <string>

#include "base/status.h"

namespace vlog::smr {

// kInternal, with `what` and the exception's text, if `call` throws.
template <typename Call>
Status CatchAll(const char* what, const Call& call) {
  try {
    call();
    return absl::OkStatus();
  } catch (const std::exception& error) {
    return absl::InternalError(std::string(what) + " threw an exception: " + error.what());
  } catch (const Status& error) {
    return absl::InternalError(std::string(what) +
                               " threw a status instead of returning it: " + Message(error));
  } catch (...) {
    return absl::InternalError(std::string(what) + " threw an exception");
  }
}

// For a method that returns a Status or a StatusOr. An error or an exception names the method.
template <typename Call>
auto CallMachine(const char* method, const Call& call) -> decltype(call()) {
  decltype(call()) result;
  Status threw = CatchAll(method, [&] { result = call(); });
  if (!threw.ok()) return threw;
  if (!result.ok())
    return Annotate(vlog::internal::ToStatus(result), std::string(method) + " failed");
  return result;
}

}  // namespace vlog::smr

#endif  // VLOG_SMR_CATCH_ALL_H_
