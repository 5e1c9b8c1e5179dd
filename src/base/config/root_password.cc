#include "base/config/root_password.h"

#include "base/status.h"
#include "base/text.h"

namespace kvorum::config {

absl::StatusOr<std::string> ParseRootPassword(std::string_view content) {
  constexpr size_t kMaxPasswordBytes = 72;  // bcrypt reads no more
  KVORUM_ASSIGN_OR_RETURN(const std::string_view decoded, DecodeText(content));
  std::string text(decoded.substr(0, decoded.find_last_not_of("\r\n") + 1));
  if (text.empty() || text.size() > kMaxPasswordBytes)
    return absl::InvalidArgumentError("the password must be 1 to 72 bytes long");
  if (text.find_first_of("\r\n") != std::string::npos)
    return absl::InvalidArgumentError("the password must be one line");
  return text;
}

bool HasOuterSpace(const std::string& password) {
  return StripWhitespace(password).size() != password.size();
}

}  // namespace kvorum::config
