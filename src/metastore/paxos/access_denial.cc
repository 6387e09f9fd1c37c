#include "metastore/paxos/access_denial.h"

#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "env/trust.h"

namespace vlog::metastore {
namespace {

constexpr char kAllow[] = "vlog access allow ";
constexpr char kForWriters[] = " (a writer needs append instead of read)";
constexpr std::string_view kRead = " read ";

}  // namespace

std::string Denial(const env::Certificate& who, rpc::Right right, const std::string& log) {
  std::string text = env::NameOf(who) + " has no permission for this";
  if (right == rpc::Right::kRead) text += kForWriters;
  absl::StrAppend(&text, "; an operator can grant it with: ", kAllow, who.name, " ",
                  ToString(right));
  if (log == rpc::kCluster) return text;
  return text + " " + (log == rpc::kAllLogs ? "'*'" : log);
}

std::string DenialFor(const std::string& needs, const std::string& message) {
  const size_t read = message.find(kRead, message.rfind(kAllow));
  if (read == std::string::npos) return message;
  std::string text = message;
  if (needs == ToString(rpc::Right::kOperate)) {
    text.replace(read + 1, std::string::npos, needs);
  } else {
    text.replace(read + 1, kRead.size() - 2, needs);
  }
  return absl::StrReplaceAll(text, {{kForWriters, ""}});
}

}  // namespace vlog::metastore
