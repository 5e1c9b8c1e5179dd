#pragma once

#include <string>
#include <string_view>

namespace kvorum {

/// Quotes `text` as one word of a command that users paste into a shell, so that nothing is expanded or run.
/// Bytes other than printable ASCII are escaped, so that they can neither hide anything nor control a
/// terminal.
std::string ShellWord(std::string_view text);

/// Whether `text` is free of shell metacharacters.
bool IsPlainWord(std::string_view text);

}  // namespace kvorum
