#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::sim {

/// A line of a script: `PARTY ACTION COUNT BODY`. Each fuzzer defines the parties and the actions.
struct Step {
  std::string_view party;
  std::string_view action;
  uint64_t count = 0;     ///< how many mutants follow the line itself, or how many seconds to wait
  std::string_view body;  ///< a protocol buffer in text format, or else bytes with C's escapes
  uint64_t seed = 0;      ///< of the mutants; depends on this line and on all before it
};

/// Accepts any input, and limits the number of steps and their counts. The steps point into `input`.
std::vector<Step> ParseScript(std::span<const uint8_t> input);

/// Replaces C's escapes. Returns a text with an invalid escape unchanged.
std::string Unescaped(std::string_view text);

}  // namespace kvorum::sim
