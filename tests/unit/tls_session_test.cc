// TLS between bytes and bytes, without any socket (env/real/tls/tls_session.h).
#include "env/real/tls/tls_session.h"

#include <algorithm>
#include <catch2/catch.hpp>

#include "env/real/tls/tls_files.h"
#include "unit/test_certificates.h"

namespace vlog::testing::tls_session_test {
namespace {

using env::SealedBytes;
using env::SecureSession;

// Both ends of one connection, and what is on its way to each.
struct Ends {
  Ends(env::Security& calls, env::Security& serves)
      : client(calls.NewSession(false)), server(serves.NewSession(true)) {}

  // Until neither says anything more, `piece` bytes at a time. Errors end their side.
  void Shake(size_t piece = 1 << 20) {
    Step(*client, &to_client, &to_server, &client_over, 0);
    for (int quiet = 0; quiet < 2;) {
      size_t before = to_server.size() + to_client.size();
      Step(*server, &to_server, &to_client, &server_over, piece);
      Step(*client, &to_client, &to_server, &client_over, piece);
      quiet = before == 0 && to_server.size() + to_client.size() == 0 ? quiet + 1 : 0;
    }
  }

  static void Step(SecureSession& end, std::string* arrived, std::string* out, StatusOr<bool>* over,
                   size_t piece) {
    if (!over->ok() || **over) return;
    std::string_view given = std::string_view(*arrived).substr(0, piece);
    std::string_view left = given;
    *over = end.Shake(&left, out);
    arrived->erase(0, given.size() - left.size());
    if (!over->ok()) arrived->clear();
  }

  std::unique_ptr<SecureSession> client;
  std::unique_ptr<SecureSession> server;
  std::string to_server;
  std::string to_client;
  StatusOr<bool> client_over = false;
  StatusOr<bool> server_over = false;
};

std::string Sealed(SecureSession& from, std::string_view plain) {
  SealedBytes sealed;
  REQUIRE(from.Seal(plain, &sealed).ok());
  return std::string(sealed.view());
}

// Opens it, with `piece` bytes arriving at a time and room for `room`.
std::string Opened(SecureSession& to, const std::string& sealed, size_t piece, size_t room) {
  std::string plain;
  std::string buffer(room, '\0');
  std::string arrived;
  for (size_t at = 0; at < sealed.size(); at += piece) {
    arrived += sealed.substr(at, piece);
    for (;;) {
      std::string_view left = arrived;
      StatusOr<size_t> bytes = to.Open(&left, buffer.data(), buffer.size());
      REQUIRE(bytes.ok());
      arrived.erase(0, arrived.size() - left.size());
      if (*bytes == 0) break;
      plain.append(buffer, 0, *bytes);
    }
  }
  return plain;
}

TEST_CASE("TLS: both ends know each other after the handshake, whatever its pieces") {
  TestCertificates certificates;
  auto node = certificates.Open("node/3");
  auto client = certificates.Open("client/billing");
  for (size_t piece : {1, 5, 1000, 100'000}) {
    CAPTURE(piece);
    Ends ends(*client, *node);
    ends.Shake(piece);
    REQUIRE((ends.client_over.ok() && *ends.client_over));
    REQUIRE((ends.server_over.ok() && *ends.server_over));
    CHECK(ends.client->verdict().ok());
    CHECK(ends.server->verdict().ok());
    CHECK(ends.client->peer()->node == NodeId(3));
    CHECK(ends.server->peer()->kind == env::PeerKind::kClient);
    CHECK(ends.server->peer()->name == "billing");
    CHECK(!ends.server->peer()->serial.empty());
  }
}

TEST_CASE("TLS: small and large pieces arrive unchanged, and nobody else can read them") {
  TestCertificates certificates;
  auto node = certificates.Open("node/3");
  Ends ends(*certificates.Open("node/2"), *node);
  ends.Shake();
  std::string large(SealedBytes::kMostPlain, '\0');
  for (size_t i = 0; i < large.size(); ++i) large[i] = static_cast<char>(i * i >> 7);
  for (const std::string& text : {std::string("x"), std::string(3000, 'y'), large}) {
    std::string sealed = Sealed(*ends.client, text);
    CHECK((text.size() < 100 || sealed.find(text.substr(0, 100)) == std::string::npos));
    CHECK(Opened(*ends.server, sealed, 1 << 20, 1 << 20) == text);
    CHECK(Opened(*ends.client, Sealed(*ends.server, text), 1001, 300) == text);
  }
  std::string damaged = Sealed(*ends.client, "a record");
  damaged.back() = static_cast<char>(damaged.back() ^ 1);
  std::string_view left = damaged;
  char room[100];
  CHECK(absl::IsDataLoss(ends.server->Open(&left, room, sizeof room).status()));
}

TEST_CASE("TLS: who called is told by the server why his certificate is not taken") {
  TestCertificates certificates;
  TestCertificates others;
  auto node = certificates.Open("node/3");
  certificates.Write("client/late", -9 * kDay, -kDay);
  certificates.Write("client/early", 9 * kDay, 10 * kDay);
  // The stranger believes the node, and so gets as far as to show his own.
  std::string both =
      others.authority().pair().certificate + certificates.authority().pair().certificate;
  REQUIRE(env::WriteSmallFile(others.folder() + "/ca.crt", both, 0644).ok());
  struct Case {
    std::shared_ptr<env::TlsSecurity> client;
    std::string why;
  };
  for (const Case& c :
       {Case{certificates.Open("client/late"), "client/late was rejected: it expired"},
        Case{certificates.Open("client/early"), "check the clocks"},
        Case{others.Open("client/stranger"), "no CA in ca.crt"}}) {
    CAPTURE(c.why);
    Ends ends(*c.client, *node);
    ends.Shake();
    REQUIRE((ends.client_over.ok() && *ends.client_over));
    REQUIRE((ends.server_over.ok() && *ends.server_over));
    INFO(ends.server->verdict().ToString());
    CHECK(absl::IsPermissionDenied(ends.server->verdict()));
    CHECK(Message(ends.server->verdict()).find(c.why) != std::string::npos);
    CHECK(ends.server->peer() == nullptr);
    CHECK(Opened(*ends.client, Sealed(*ends.server, "because"), 100, 100) == "because");
  }
}

TEST_CASE("TLS: a client ends the handshake with a server that it does not believe") {
  TestCertificates certificates;
  TestCertificates others;
  auto client = certificates.Open("client/billing");
  // Of another authority, of another cluster, and no node.
  Ends strange(*client, *others.Open("node/3"));
  strange.Shake();
  CHECK(absl::IsPermissionDenied(strange.client_over.status()));
  CHECK(Message(strange.client_over.status()).find("no CA in ca.crt") != std::string::npos);
  CHECK(absl::IsPermissionDenied(strange.server_over.status()));
  Ends clients(*client, *certificates.Open("client/other"));
  clients.Shake();
  CHECK(Message(clients.client_over.status()).find("it names no node") != std::string::npos);
}

TEST_CASE("TLS: what is no TLS ends the handshake with an error") {
  TestCertificates certificates;
  auto node = certificates.Open("node/3");
  for (const std::string& text : {std::string("GET / HTTP/1.1\r\n\r\n"), std::string(300, '\x16'),
                                  std::string("\x16\x03\x01\x00\x05hello", 10)}) {
    std::unique_ptr<SecureSession> server = node->NewSession(true);
    std::string_view arrived = text;
    std::string out;
    StatusOr<bool> over = server->Shake(&arrived, &out);
    CHECK(absl::IsPermissionDenied(over.status()));
  }
}

}  // namespace
}  // namespace vlog::testing::tls_session_test
