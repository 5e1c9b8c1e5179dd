#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/human_bytes.h"

namespace kvorum::cli {

// How results are printed (docs/reference/ctl.md, "Output formats").

enum class Format : uint8_t { kSimple, kFields, kJson, kProtobuf, kTable };
/// Nothing for a name that is none.
std::optional<Format> FormatFrom(std::string_view name);

using kvorum::HumanBytes;

enum class Border : uint8_t {
  kAscii,  ///< as of etcd's tools up to 3.6
  kLines,  ///< as of those of 3.7
};
/// A table with a head of upper-case names, cells to the right. If it would be wider than `max_width`, unless
/// that is 0, each row is a block instead, with a line for each cell.
std::string TableText(const std::vector<std::string>& names,
                      const std::vector<std::vector<std::string>>& rows, Border border, size_t max_width = 0);

}  // namespace kvorum::cli
