#include "env/real/http/http_request.h"

#include <algorithm>
#include <boost/asio/ip/address.hpp>

#include "absl/strings/match.h"
#include "env/network.h"

namespace vlog::env {

namespace {

std::string WithoutPort(const std::string& host) {
  const StatusOr<Address> with_port = Address::Parse(host);
  return with_port.ok() ? with_port->host : host;
}

}  // namespace

HttpRequest SplitTarget(std::string_view target) {
  HttpRequest request;
  size_t question = std::min(target.find('?'), target.size());
  request.path = std::string(target.substr(0, question));
  request.query = std::string(target.substr(std::min(question + 1, target.size())));
  return request;
}

bool IsKnownHost(const std::string& host, const std::vector<std::string>& known) {
  if (known.empty() || host.empty()) return true;
  std::string name = WithoutPort(host);
  if (name.size() > 2 && name.front() == '[') name = name.substr(1, name.size() - 2);
  boost::system::error_code no_address;
  boost::asio::ip::make_address(name, no_address);
  // A page of a stranger can give his own name this machine's address, not the address his name.
  auto same = [&name](const std::string& each) {
    return absl::EqualsIgnoreCase(name, WithoutPort(each));
  };
  return !no_address || same("localhost") || std::any_of(known.begin(), known.end(), same);
}

}  // namespace vlog::env
