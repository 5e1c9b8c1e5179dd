#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum::cli {

/// How many characters stand in a line of the terminal that is standard output; 0: it is none.
int TerminalWidth();
/// How many lines it shows; 0 where that is not known, too.
int TerminalHeight();
bool IsTerminal(int descriptor);

/// A name or key that others have chosen, for standard output: a terminal gets it as ReadableKey, a pipe as
/// it is.
std::string Shown(std::string_view name);
/// Writes to standard error; a terminal gets it as ReadableText.
void PrintNotice(std::string_view text);

/// The next line of standard input without its end, which `has_end` tells of; nothing at the end of the
/// input. Errors: kExitInvalidInput for one that is longer than `max_bytes`.
absl::StatusOr<std::optional<std::string>> ReadInputLine(size_t max_bytes, bool* has_end = nullptr);
inline constexpr size_t kMaxPasswordBytes = 64 << 10;

/// Asks on the terminal; what is typed is not shown. Where standard input is something else, the password is
/// its next line. Errors: FailedPrecondition where there is none.
absl::StatusOr<std::string> AskPassword(std::string_view prompt);

}  // namespace kvorum::cli
