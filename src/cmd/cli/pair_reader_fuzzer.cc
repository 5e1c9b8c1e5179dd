// Every pair that can be parsed survives a round trip through JSON and YAML.

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "cmd/cli/pair_reader.h"

namespace kvorum::cli {
namespace {

std::vector<Pair> PairsIn(std::string_view text, size_t step) {
  std::vector<Pair> pairs;
  const auto read = [&]() -> absl::StatusOr<std::string_view> {
    return std::exchange(text, text.substr(std::min(step, text.size()))).substr(0, step);
  };
  ReadPairs(read, {.max_bytes = 4096}, [&pairs](Pair pair, int64_t) {
    pairs.push_back(std::move(pair));
    return absl::OkStatus();
  }).IgnoreError();
  return pairs;
}

}  // namespace
}  // namespace kvorum::cli

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace cli = kvorum::cli;
  for (const cli::Pair& pair : cli::PairsIn({reinterpret_cast<const char*>(data), size}, 1 + size % 7)) {
    KVORUM_CHECK(cli::PairsIn(cli::PairJson(pair), 5) == std::vector{pair});
    KVORUM_CHECK(cli::PairsIn(cli::PairYaml(pair), 5) == std::vector{pair});
  }
  return 0;
}
