// Keeps OpenSSL usable until the process ends. Each library that uses it includes this in one
// source.
//
// OpenSSL's first use registers an exit handler that frees its state. That handler would run before
// the destructors of the application's globals, while the threads of a global store still use TLS.
// This has no effect if the application has initialized OpenSSL before the library was loaded.
#ifndef VLOG_ENV_REAL_OPENSSL_EXIT_H_
#define VLOG_ENV_REAL_OPENSSL_EXIT_H_

#include <openssl/crypto.h>

namespace vlog::env {

// The priority puts it before the constructors of all globals, which may open a store.
[[gnu::constructor(101)]] inline void KeepOpenSslAtExit() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_OPENSSL_EXIT_H_
