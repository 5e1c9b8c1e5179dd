#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::health {

/// What an etcd member reveals about itself in the metrics at its client URL. Each value is the last one that
/// could be read, and is empty if none could.
struct EtcdFacts {
  std::optional<int64_t> quota_bytes{};  ///< or settings::kUnlimited
  std::optional<int64_t> database_bytes{};
  std::optional<int64_t> database_bytes_in_use{};
  std::optional<int64_t> resident_memory_bytes{};
  std::string error{};  ///< why the last attempt failed; empty if it succeeded
};

/// `metrics` is in Prometheus' text format.
EtcdFacts ReadEtcdFacts(std::string_view metrics);

}  // namespace kvorum::health
