#include "sim/fuzz/script.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "base/buffer.h"
#include "base/crc32c.h"

namespace kvorum::sim {
namespace {

constexpr size_t kMaxSteps = 32;
constexpr uint64_t kMaxCount = 30;

std::string_view TakeUntil(std::string_view& text, char separator) {
  const std::string_view taken = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(taken.size() + 1, text.size()));
  return taken;
}

}  // namespace

std::vector<Step> ParseScript(std::span<const uint8_t> input) {
  std::vector<Step> steps;
  uint32_t seed = 0;
  for (std::string_view text(reinterpret_cast<const char*>(input.data()), input.size());
       !text.empty() && steps.size() < kMaxSteps;) {
    std::string_view line = TakeUntil(text, '\n');
    seed = Crc32c(seed, line);
    steps.push_back({.party = TakeUntil(line, ' '),
                     .action = TakeUntil(line, ' '),
                     .count = std::min(ParseDigits<uint64_t>(TakeUntil(line, ' ')).value_or(1), kMaxCount),
                     .body = line,
                     .seed = seed});
  }
  return steps;
}

std::string Unescaped(std::string_view text) {
  std::string bytes;
  return absl::CUnescape(absl::string_view(text.data(), text.size()), &bytes) ? bytes : std::string(text);
}

}  // namespace kvorum::sim
