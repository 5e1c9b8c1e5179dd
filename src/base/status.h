#pragma once

#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "fmt/format.h"

namespace kvorum {

/// The message as a standard view, which `message()` does not return in Debian 12's Abseil. Borrows `status`.
inline std::string_view MessageView(const absl::Status& status) {
  return {status.message().data(), status.message().size()};
}

}  // namespace kvorum

/// A status formats as its message, without the code. The client library's folders use MessageView instead,
/// because a program that links the library may define this specialization differently.
template <>
struct fmt::formatter<absl::Status> : fmt::formatter<std::string_view> {
  auto format(const absl::Status& status, fmt::format_context& context) const {
    return fmt::formatter<std::string_view>::format(kvorum::MessageView(status), context);
  }
};

#ifndef ABSL_USES_STD_STRING_VIEW
/// Without this, fmt would print a list of characters.
template <>
struct fmt::formatter<absl::string_view> : fmt::formatter<std::string_view> {
  auto format(absl::string_view text, fmt::format_context& context) const {
    return fmt::formatter<std::string_view>::format({text.data(), text.size()}, context);
  }
};
#endif

/// Leaves the enclosing function with the status of `expression` unless it is OK.
#define KVORUM_RETURN_IF_ERROR(expression)                                                    \
  do {                                                                                        \
    if (absl::Status kvorum_status = (expression); !kvorum_status.ok()) return kvorum_status; \
  } while (false)

#define KVORUM_STATUS_NAME2(line) kvorum_result_##line
#define KVORUM_STATUS_NAME(line) KVORUM_STATUS_NAME2(line)

/// `KVORUM_ASSIGN_OR_RETURN(auto x, F());`: the value of a StatusOr, or leaves with its status.
#define KVORUM_ASSIGN_OR_RETURN(declaration, expression) \
  KVORUM_ASSIGN_OR_RETURN_IMPL(KVORUM_STATUS_NAME(__LINE__), declaration, expression)
#define KVORUM_ASSIGN_OR_RETURN_IMPL(name, declaration, expression) \
  auto name = (expression);                                         \
  if (!name.ok()) return std::move(name).status();                  \
  declaration = *std::move(name)
