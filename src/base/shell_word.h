#pragma once

#include <string>
#include <string_view>

namespace kvorum {

/// The text as one word of a command that people paste into a shell: nothing in it is expanded or run. Bytes
/// other than printable ASCII are escaped, so that they can neither hide anything nor control a terminal.
std::string ShellWord(std::string_view text);

/// Whether no shell gives any of its characters a meaning.
bool IsPlainWord(std::string_view text);

}  // namespace kvorum
