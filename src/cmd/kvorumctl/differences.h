#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kvorum::ctl {

/// The lines in which two values differ, as `get` shows them on a terminal, with a few lines around each
/// change. Each begins with "@@", "-", "+" or a space. Nothing if both are one line, or look the same.
std::optional<std::string> LineDifferences(std::string_view before, std::string_view after);

/// On a terminal, lines that begin with "-" are red and those with "+" green.
std::string Colored(std::string_view lines);

}  // namespace kvorum::ctl
