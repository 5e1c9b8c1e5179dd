#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/human_bytes.h"

namespace kvorum::cli {

// How results are printed (docs/internals/etcd/ctl.md, "Output formats").

enum class Format : uint8_t { kSimple, kFields, kJson, kProtobuf, kTable };
/// Returns nullopt for an unknown name.
std::optional<Format> FormatFrom(std::string_view name);

using kvorum::HumanBytes;

enum class Border : uint8_t {
  kAscii,  ///< as in etcd's tools up to 3.6
  kLines,  ///< as in those of 3.7
};
/// A table with upper-case headings and right-aligned cells. If the table would exceed a nonzero `max_width`,
/// each row becomes a block with one line per cell.
std::string TableText(const std::vector<std::string>& names,
                      const std::vector<std::vector<std::string>>& rows, Border border, size_t max_width = 0);

/// The width of one line in terminal cells.
size_t Width(std::string_view text);
/// Breaks one line at spaces to fit a nonzero `width`, and indents the further lines by two spaces. A command
/// in backticks stays in one piece, so that it can be copied.
std::string Wrapped(std::string_view line, size_t width);

}  // namespace kvorum::cli
