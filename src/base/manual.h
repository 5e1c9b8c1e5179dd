#pragma once

#include <string>
#include <string_view>

#include "fmt/format.h"

namespace kvorum {

/// Tells a reader where the installed manual has `heading`. tests/house checks that `page` has the heading.
inline std::string InManual(std::string_view heading, std::string_view page) {
  return fmt::format("\"{}\" in the manual (share/doc/kvorum/manual/{})", heading, page);
}

}  // namespace kvorum
