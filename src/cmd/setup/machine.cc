#include "cmd/setup/machine.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "base/config/go_text.h"
#include "fmt/format.h"
#include "net/http/tls/certificate.h"

namespace kvorum::setup {
namespace {

constexpr size_t kMaxLabelBytes = 63;
constexpr size_t kMaxHostNameBytes = 250;  // with an extension, the name of a file

bool IsLabel(const std::string& label) {
  const auto is_allowed = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_'; };
  return !label.empty() && label.size() <= kMaxLabelBytes && label.front() != '-' &&
         std::ranges::all_of(label, is_allowed);
}

/// A name that ends in a number is a mistyped address.
bool IsHostName(const std::string& name) {
  const std::vector<std::string> labels = absl::StrSplit(name, '.');
  return name.size() <= kMaxHostNameBytes && std::ranges::all_of(labels, IsLabel) &&
         labels.back().find_first_not_of("0123456789") != std::string::npos;
}

}  // namespace

absl::StatusOr<std::string> ParseMachine(std::string_view text) {
  const auto invalid = [text](std::string_view reason) {
    return absl::InvalidArgumentError(fmt::format("{} {}", config::Quoted(text), reason));
  };
  std::string host = absl::AsciiStrToLower(std::string(text));
  absl::StripAsciiWhitespace(&host);
  const bool has_brackets = host.starts_with('[') && host.ends_with(']');
  const std::string bytes = http::AddressBytes(has_brackets ? host.substr(1, host.size() - 2) : host);
  if (!bytes.empty() && !host.contains('\0')) {
    std::string address = http::AddressText(bytes);
    if (address == "0.0.0.0" || address == "::") return invalid("is not the address of one machine");
    if (address.starts_with("fe80:")) return invalid("is link-local: use another address of that machine");
    return address;
  }
  if (host.ends_with('.')) host.pop_back();
  if (IsHostName(host)) return host;
  return invalid(host.find_first_of(":/@") == std::string::npos
                     ? "is neither an IP address nor a host name"
                     : "is neither an IP address nor a host name: leave out any scheme, user and port");
}

std::string HostAndPort(const std::string& machine, int port) {
  return machine.contains(':') ? fmt::format("[{}]:{}", machine, port) : fmt::format("{}:{}", machine, port);
}

}  // namespace kvorum::setup
