#pragma once

#include <string_view>

namespace kvorum {

/// Opens /dev/null for each closed standard stream. Otherwise the next opened file, perhaps a data file,
/// would get that descriptor and all printed output. Call this first in main().
void OpenStandardStreams();

/// Writes the text to standard error in one piece, which no other thread's lines can tear.
void PrintError(std::string_view text);

}  // namespace kvorum
