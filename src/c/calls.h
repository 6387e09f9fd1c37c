// What all functions of the C interface share: errors, exceptions and option structs.
#ifndef VLOG_C_CALLS_H_
#define VLOG_C_CALLS_H_

#include <algorithm>
#include <cstring>
#include <exception>
#include <memory>
#include <new>
#include <stdexcept>
#include <string_view>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "archive/connect.h"
#include "c/vlog.h"
#include "env/start_threads.h"
#include "store/blocking_log.h"

struct vlog_log {
  std::shared_ptr<vlog::blocking::BlockingLog> log;
};

namespace vlog::c {

// Allocates nothing: it also tells that there is no memory.
inline int Tell(int code, std::string_view text, vlog_error* error) {
  if (error == nullptr) return code;
  size_t length = std::min(text.size(), sizeof error->text - 1);
  // Never cut inside of a character.
  auto continues = [&](size_t i) { return (static_cast<unsigned char>(text[i]) & 0xC0) == 0x80; };
  while (length > 0 && length < text.size() && continues(length)) --length;
  error->code = code;
  std::copy_n(text.data(), length, error->text);
  error->text[length] = '\0';
  return code;
}

inline int Tell(const Status& status, vlog_error* error) {
  std::string_view text(status.message().data(), status.message().size());
  return Tell(static_cast<int>(status.code()), text, error);
}

// Runs `call()`, which returns a Status. No exception leaves this library. Those that there are
// come before anything is on its way to the log's thread.
template <typename Call>
int Run(vlog_error* error, Call call) noexcept {
  try {
    return Tell(call(), error);
  } catch (const std::bad_alloc&) {
    return Tell(VLOG_RESOURCE_EXHAUSTED, "out of memory", error);
  } catch (const std::length_error&) {
    return Tell(VLOG_INVALID_ARGUMENT, "the requested size is too large to allocate", error);
  } catch (const std::system_error& no_thread) {
    return Tell(env::ThreadRefused(no_thread), error);
  } catch (const std::exception& unexpected) {
    return Tell(VLOG_UNKNOWN, unexpected.what(), error);
  } catch (...) {
    return Tell(VLOG_UNKNOWN, "an exception of unknown type was thrown", error);
  }
}

inline Status Missing(const char* what) {
  return absl::InvalidArgumentError(absl::StrCat("the argument '", what, "' is NULL"));
}

inline Status UnknownOption() {
  return absl::InvalidArgumentError(
      "an option is set that this version of libvlog does not support: " +
      std::string(vlog_version()));
}

// `given` as this version of the library has it: what is not there yet is zero. `first_size`: of
// the struct's first version.
template <typename Struct>
StatusOr<Struct> TakeStruct(const Struct* given, size_t first_size, const char* name) {
  constexpr size_t kMostBytes = 4096;  // a larger size was never set
  Struct taken = {};
  if (given == nullptr) return taken;
  if (given->size < first_size || given->size > kMostBytes) {
    return absl::InvalidArgumentError(
        absl::StrCat(name, ".size must be set to sizeof(", name, ")"));
  }
  size_t known = std::min(given->size, sizeof taken);
  std::memcpy(&taken, given, known);
  const char* bytes = reinterpret_cast<const char*>(given);
  bool newer = std::any_of(bytes + known, bytes + given->size, [](char byte) { return byte != 0; });
  if (newer) return UnknownOption();
  return taken;
}

inline keep::Driver ArchiveDriver() {
#ifdef VLOG_WITH_ARCHIVE
  return archive::Connect;
#else
  return nullptr;
#endif
}

}  // namespace vlog::c

#endif  // VLOG_C_CALLS_H_
