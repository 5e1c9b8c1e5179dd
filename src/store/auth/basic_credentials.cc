#include "store/auth/basic_credentials.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"

namespace kvorum::auth {

std::optional<BasicCredentials> ParseBasicCredentials(std::string_view header) {
  constexpr std::string_view kScheme = "Basic ";
  constexpr std::string_view kAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  if (header.size() < kScheme.size() ||
      !absl::EqualsIgnoreCase({header.data(), kScheme.size()}, {kScheme.data(), kScheme.size()})) {
    return std::nullopt;
  }
  const std::string_view text = header.substr(kScheme.size());
  const size_t end = std::min(text.find_last_not_of('=') + 1, text.size());
  std::string plain;
  if (text.size() % 4 != 0 || text.size() - end > 2 ||
      text.substr(0, end).find_first_not_of(kAlphabet) != std::string_view::npos ||
      !absl::Base64Unescape({text.data(), text.size()}, &plain)) {
    return std::nullopt;
  }
  const size_t colon = plain.find(':');
  if (colon == std::string::npos) return std::nullopt;
  return BasicCredentials{plain.substr(0, colon), plain.substr(colon + 1)};
}

}  // namespace kvorum::auth
