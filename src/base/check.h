#pragma once

#include <string_view>

#include "fmt/format.h"

namespace kvorum {

/// Writes `file:line: check failed: condition: message` to standard error and aborts the process.
[[noreturn]] void CheckFailed(const char* file, int line, const char* condition, std::string_view message);

/// Takes values, so that a function with a check needs no stack frame for it, and can still be inlined.
template <typename... Values>
[[noreturn, gnu::cold, gnu::noinline]] void CheckFailedWith(const char* file, int line, const char* condition,
                                                            fmt::format_string<Values&...> format,
                                                            Values... values) {
  CheckFailed(file, line, condition, fmt::format(format, values...));
}

}  // namespace kvorum

/// Stops the process when an invariant of our own does not hold; on in every build. Bad input and failing
/// disks are no invariants: those are `absl::Status`.
#define KVORUM_CHECK(condition, ...)                                             \
  do {                                                                           \
    if (!(condition)) [[unlikely]] {                                             \
      ::kvorum::CheckFailedWith(__FILE__, __LINE__, #condition, "" __VA_ARGS__); \
    }                                                                            \
  } while (false)
