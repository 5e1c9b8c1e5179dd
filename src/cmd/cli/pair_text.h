#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace kvorum::cli {

/// A key in a file (docs/internals/formats.md, "Exported keys").
struct Pair {
  std::string key;
  std::string value;
  int64_t lease = 0;
  std::optional<int64_t> ttl{};  ///< the granted TTL in seconds; 0 if the lease had ended

  bool operator==(const Pair&) const = default;
};

/// One line.
std::string PairJson(const Pair& pair);
/// One item of a list.
std::string PairYaml(const Pair& pair);

}  // namespace kvorum::cli
