#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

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

/// The start of what is left on redirected standard input, as lines without surrounding spaces. Empty lines
/// are skipped. Waits only briefly, because the writer of a pipe may be waiting for the result.
std::vector<std::string> ReadLeftoverLines();

}  // namespace kvorum::cli
