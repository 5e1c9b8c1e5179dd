#pragma once

#include <string>

namespace kvorum {

/// Returns the range end for all keys with `prefix`. If no key sorts after them, returns "\0", which means
/// unbounded.
inline std::string PrefixEnd(std::string prefix) {
  while (!prefix.empty() && prefix.back() == '\xff') prefix.pop_back();
  if (prefix.empty()) return std::string(1, '\0');
  ++prefix.back();
  return prefix;
}

}  // namespace kvorum
