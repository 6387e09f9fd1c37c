#include "env/real/tls/tls_security.h"

#include <chrono>
#include <cstdlib>

#include "env/real/posix_files.h"
#include "env/real/tls/tls_files.h"
#include "env/real/tls/tls_folder.h"
#include "env/real/tls/tls_session.h"

namespace vlog::env {
namespace {

constexpr size_t kMostRefusals = 100;  // addresses that are remembered until somebody asks

}  // namespace

StatusOr<std::shared_ptr<TlsSecurity>> TlsSecurity::Open(TlsOptions options) {
  if (!options.now) options.now = SystemTime;
  std::shared_ptr<TlsSecurity> security(new TlsSecurity(std::move(options)));
  const TlsOptions& opened = security->options_;
  security->stamp_ = StampOf(opened.folder, opened.pair);
  security->looked_ = security->Now();
  StatusOr<std::shared_ptr<const TlsContext>> context = security->Read();
  VLOG_RETURN_IF_ERROR(context);
  security->context_ = *std::move(context);
  // Reloads must find the same files after a chdir().
  security->options_.folder = AbsolutePath(opened.folder);
  return security;
}

StatusOr<std::shared_ptr<const TlsContext>> TlsSecurity::Read() const {
  StatusOr<TlsTexts> texts = ReadPair(options_.folder, options_.pair);
  VLOG_RETURN_IF_ERROR(texts);
  StatusOr<std::shared_ptr<const TlsContext>> context = TlsContext::New(*texts);
  if (!context.ok()) return Annotate(context.status(), options_.folder + "/" + options_.pair);
  return context;
}

Status TlsSecurity::CheckDates(const TlsContext& fresh) const {
  const Certificate& was = *context_->self();
  const Certificate& is = *fresh.self();
  std::string path = options_.folder + "/" + options_.pair + ".crt";
  if (UriOf(was) != UriOf(is)) {
    return absl::InvalidArgumentError(path + " is for " + UriOf(is) + ", not for " + UriOf(was));
  }
  if (Now() < fresh.begins()) {
    return absl::InvalidArgumentError(path + " is not valid before " + DateText(fresh.begins()));
  }
  bool worse = is.ends < Now() && is.ends < was.ends;
  if (worse) return absl::InvalidArgumentError(path + " expired at " + DateText(is.ends));
  return absl::OkStatus();
}

bool TlsSecurity::Look(bool now) {
  int64_t since = Now().unix_millis - looked_.unix_millis;
  int64_t every = std::chrono::duration_cast<std::chrono::milliseconds>(kLookEvery).count();
  // A clock that was put back must not keep it from looking.
  if (!now && std::llabs(since) < every) return false;
  looked_ = Now();
  std::string stamp = StampOf(options_.folder, options_.pair);
  if (stamp == stamp_ && problem_.ok()) return false;
  stamp_ = std::move(stamp);
  StatusOr<std::shared_ptr<const TlsContext>> fresh = Read();
  problem_ = fresh.status();
  if (problem_.ok()) problem_ = CheckDates(**fresh);
  if (problem_.ok() && check_) problem_ = check_(*(*fresh)->self());
  if (!problem_.ok()) return false;
  context_ = *std::move(fresh);
  return true;
}

TrustRules TlsSecurity::Rules() const {
  TrustRules rules;
  rules.cluster = context_->self()->cluster;
  rules.node_grace = options_.node_grace;
  return rules;
}

std::unique_ptr<SecureSession> TlsSecurity::NewPageSession() {
  return NewTlsSession(context_, true, Rules(), Now(), Speech::kPages);
}

std::unique_ptr<SecureSession> TlsSecurity::NewSession(bool server) {
  // A caller that was disconnected because of its certificate may have a new one by now.
  bool changed = !server && StampOf(options_.folder, options_.pair) != stamp_;
  Look(changed);
  TrustRules rules = Rules();
  rules.nodes_only = !server;
  return NewTlsSession(context_, server, rules, Now());
}

void TlsSecurity::Refused(const std::string& peer, const Status& why) {
  // Without the port, which is another one each time.
  std::string host = peer.substr(0, peer.rfind(':'));
  std::pair key(std::move(host), Message(why));
  if (refusals_.size() >= kMostRefusals && !refusals_.contains(key)) key = {"others", "various"};
  ++refusals_[key];
}

Status TlsSecurity::Admits(const Certificate& peer) {
  Look(false);
  if (!context_->Trusts(peer)) {
    return absl::PermissionDeniedError("the CA of " + NameOf(peer) + " was removed from ca.crt");
  }
  // A node whose current certificate new clients would refuse must not go on leading logs over
  // connections that an earlier one has authenticated.
  const Certificate* own = context_->self().get();
  for (const Certificate* each : {&peer, own->kind == PeerKind::kNode ? own : &peer}) {
    if (Lasts(*each, Rules(), Now())) continue;
    return absl::PermissionDeniedError("the certificate of " + NameOf(*each) + " expired at " +
                                       DateText(each->ends) + "; 'vlog cert make' renews it");
  }
  return absl::OkStatus();
}

}  // namespace vlog::env
