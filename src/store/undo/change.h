#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum::mvcc {
class Store;
}  // namespace kvorum::mvcc

namespace kvorum::undo {

/// What a deletion has removed.
struct Version {
  std::string value{};  ///< only with Detail::kValue
  int64_t create_revision = 0;
  int64_t mod_revision = 0;
  int64_t lease = 0;
  bool has_lease_ended = false;
};
enum class Detail : uint8_t { kNone, kLease, kValue };

/// A put or a deletion of one key.
struct Change {
  int64_t revision = 0;
  int64_t unix_seconds = 0;  ///< 0: unknown
  std::string user{};        ///< empty: unknown
  std::string key{};
  bool is_creation = false;
  bool is_deletion = false;
  size_t value_bytes = 0;
  std::string value{};                ///< only if the reader has asked for it, and perhaps only the beginning
  std::optional<Version> previous{};  ///< of a deletion, if the reader has asked for it
};

/// The version that the deletion at `revision` has removed, without `has_lease_ended`. With Detail::kValue,
/// that of a Kubernetes object is the last one that was not being deleted, as far as the history reaches.
/// Empty if the version is compacted. Thread-safe. Errors: DataLoss.
absl::StatusOr<std::optional<Version>> VersionBefore(mvcc::Store& store, std::string_view key,
                                                     int64_t revision, Detail detail);

}  // namespace kvorum::undo
