#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace kvorum::cmd {

// The text formats of systemd: systemd.syntax(7), systemd.exec(5) and systemd.service(5). Where systemd would
// ignore text with a warning, or its releases disagree, the functions return InvalidArgument. Error messages
// contain no values, which may be secrets. tests/e2e/deployment/adopt_systemd_test.py compares the results
// with a real systemd.

using Variables = std::map<std::string, std::string>;

struct UnitSetting {
  std::string key;
  std::string value;
};
/// The settings in the section [Service] of a unit file or drop-in, in order.
std::vector<UnitSetting> ParseServiceSection(std::string_view text);

enum class Escapes : uint8_t {
  kAsInC,    ///< in Environment=
  kLenient,  ///< in ExecStart=: as in C, but an unknown escape stays as written
  kLiteral,  ///< in the value of $NAME: a backslash protects the next character, and a quote may stay open
};
/// Splits at white space, and removes quotes and backslashes.
absl::StatusOr<std::vector<std::string>> SplitWords(std::string_view text, Escapes escapes);

bool IsVariableName(std::string_view name);

/// The assignments of a file that EnvironmentFile= names. Sets `doubt` if systemd may read the file
/// differently.
Variables ParseEnvironmentFile(std::string_view text, std::string* doubt);

/// Returns the value of a variable, which is empty if the variable is not set.
using Lookup = absl::FunctionRef<std::string(const std::string& name)>;

/// Expands the words of a command. A whole word $NAME is split into words, and ${NAME} stays within its word.
absl::StatusOr<std::vector<std::string>> ExpandVariables(const std::vector<std::string>& words,
                                                         Lookup lookup);

}  // namespace kvorum::cmd
