#include "base/config/auth_token.h"

#include "fmt/format.h"

namespace kvorum::config {

absl::StatusOr<AuthToken> ParseAuthToken(std::string_view text) {
  AuthToken token{.type = std::string(text.substr(0, text.find(','))), .options = {}};
  bool good = token.type.empty() || token.type == "simple" || token.type == "jwt";
  for (std::string_view rest = text.substr(token.type.size()); good && !rest.empty();) {
    rest.remove_prefix(1);
    const std::string_view option = rest.substr(0, rest.find(','));
    rest.remove_prefix(option.size());
    const size_t equals = option.find('=');
    good = equals != std::string_view::npos && option.find('=', equals + 1) == std::string_view::npos &&
           token.options.emplace(option.substr(0, equals), option.substr(equals + 1)).second;
  }
  if (!good)
    return absl::InvalidArgumentError(fmt::format("auth: invalid auth options (--auth-token=\"{}\")", text));
  return token;
}

}  // namespace kvorum::config
