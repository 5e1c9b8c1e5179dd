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

/// A member's counters after one log entry.
struct Position {
  uint64_t index = 0;
  int64_t revision = 0;
  int64_t auth_revision = 0;
};
/// etcd reads the three values at different moments, and updates the index last. Empty if a value is missing,
/// or if the member is installing a snapshot.
std::optional<Position> ReadEtcdPosition(std::string_view metrics);

}  // namespace kvorum::health
