#include "net/dns/hosts_file.h"

#include <arpa/inet.h>

#include <cstring>
#include <optional>
#include <sstream>

#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "base/env.h"

namespace kvorum::dns {
namespace {

/// IPv4 addresses are mapped, so that all spellings of an address are equal.
std::optional<in6_addr> ParseHostAddress(const std::string& text) {
  in6_addr address{};
  const std::string mapped = absl::StrContains(text, ':') ? text.substr(0, text.find('%')) : "::ffff:" + text;
  return inet_pton(AF_INET6, mapped.c_str(), &address) == 1 ? std::optional(address) : std::nullopt;
}

}  // namespace

HostsFile HostsFile::OfSystem() { return HostsFile(PosixEnv().ReadFile("/etc/hosts").value_or("")); }

HostsFile::HostsFile(const std::string& text) {
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line.substr(0, line.find('#')));
    std::string address;
    if (!(words >> address) || !ParseHostAddress(address)) continue;
    for (std::string name; words >> name;)
      entries_.push_back({address, std::string(absl::StripSuffix(name, "."))});
  }
}

std::vector<std::string> HostsFile::NamesOf(const std::string& address) const {
  const std::optional<in6_addr> wanted = ParseHostAddress(address);
  std::vector<std::string> names;
  for (const Entry& entry : entries_) {
    const std::optional<in6_addr> found = ParseHostAddress(entry.address);
    if (wanted && found && std::memcmp(&*wanted, &*found, sizeof(in6_addr)) == 0) names.push_back(entry.name);
  }
  return names;
}

std::vector<std::string> HostsFile::AddressesOf(const std::string& name) const {
  std::vector<std::string> addresses;
  for (const Entry& entry : entries_) {
    if (absl::EqualsIgnoreCase(entry.name, absl::StripSuffix(name, "."))) addresses.push_back(entry.address);
  }
  return addresses;
}

}  // namespace kvorum::dns
