#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum::cli {

/// In columns; 0 if standard output is not a terminal.
int TerminalWidth();
/// In lines; also 0 if unknown.
int TerminalHeight();
bool IsTerminal(int descriptor);

/// Escapes an untrusted name or key with ReadableKey if standard output is a terminal.
std::string Shown(std::string_view name);
/// Writes to standard error, escaped with ReadableText on a terminal.
void PrintNotice(std::string_view text);

/// Returns the next line of standard input, or nullopt at the end. The newline is removed, and `has_end`
/// reports whether there was one. Errors: kExitInvalidInput for a line over `max_bytes`.
absl::StatusOr<std::optional<std::string>> ReadInputLine(size_t max_bytes, bool* has_end = nullptr);
inline constexpr size_t kMaxPasswordBytes = 64 << 10;

/// Prompts and reads one line of standard input, without echo. Errors: FailedPrecondition if the input has
/// ended and is not a terminal.
absl::StatusOr<std::string> PromptPassword(std::string_view prompt);

}  // namespace kvorum::cli
