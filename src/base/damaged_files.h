#pragma once

#include <string_view>

namespace kvorum {

/// In each directory of a member: where a repair puts the files that were there. It lies inside, because the
/// directory may be a mount point or a link.
inline constexpr std::string_view kDamagedDirectory = "damaged";

}  // namespace kvorum
