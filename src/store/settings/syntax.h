#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::settings {

/// How people write one kind of value. `parse` accepts every result of `format` that a command may set.
struct Syntax {
  std::string (*format)(int64_t number);
  /// Ignores case and white space. Returns nullopt for malformed text.
  std::optional<int64_t> (*parse)(std::string_view text);
  std::string_view forms;  ///< completes the sentence "... must be"
};

/// A positive number of bytes, or kUnlimited.
extern const Syntax kSizeSyntax;
/// See kRetention.
extern const Syntax kRetentionSyntax;
/// See kVoters.
extern const Syntax kVotersSyntax;
/// 0 is off. Every other number is on.
extern const Syntax kSwitchSyntax;

}  // namespace kvorum::settings
