#pragma once

#include <concepts>
#include <string>
#include <string_view>

#include "fmt/format.h"

namespace kvorum {

/// "1 key was", "2 keys were".
std::string Counted(std::integral auto count, std::string_view singular, std::string_view plural) {
  return fmt::format("{} {}", count, count == 1 ? singular : plural);
}

/// "1 key", "2 keys".
std::string Counted(std::integral auto count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

}  // namespace kvorum
