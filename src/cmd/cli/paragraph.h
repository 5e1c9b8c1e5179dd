#pragma once

#include <string>
#include <string_view>

#include "cmd/cli/output.h"
#include "cmd/cli/terminal.h"

namespace kvorum::cli {

/// One line of untrusted text for standard output. A terminal gets the text escaped and wrapped, and a
/// program gets it unchanged.
inline std::string Paragraph(std::string_view text) {
  return Wrapped(Shown(text), static_cast<size_t>(TerminalWidth()));
}

}  // namespace kvorum::cli
