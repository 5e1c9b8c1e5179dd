#pragma once

#include <string_view>

namespace kvorum {

/// The subdirectory into which a repair moves a directory's files. A sibling directory would not work for a
/// mount point or a link.
inline constexpr std::string_view kDamagedDirectory = "damaged";

}  // namespace kvorum
