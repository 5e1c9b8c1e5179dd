#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum::ctl {

/// The content of each file, by the file's path within a folder.
using Files = std::map<std::string, std::string>;

/// All files of a folder are in memory at once.
inline constexpr size_t kMaxFolderBytes = size_t{512} << 20;

/// Whether a segment of the path begins with a dot.
bool IsHiddenPath(std::string_view path);

/// Reads all files that are not hidden. Follows symbolic links that stay within the folder. Errors, from
/// cli::ExitWith: any file that cannot be read, or is larger than `max_file_bytes`.
absl::StatusOr<Files> ReadFolder(const std::string& folder, size_t max_file_bytes);

/// Why `path` cannot name a file within a folder. Empty if it can.
std::string_view WhyNoFileName(std::string_view path);

/// Creates or replaces the files that differ, each atomically, and returns their number. Writes nothing if a
/// file and a folder would have the same name. REQUIRES: WhyNoFileName is empty for each path
absl::StatusOr<int64_t> WriteFolder(const std::string& folder, const Files& files);

}  // namespace kvorum::ctl
