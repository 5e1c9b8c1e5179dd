#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "api/client/pages.h"
#include "kvorum/history.h"

namespace kvorum::client {

/// The current and the earlier version of a key; null for a missing key.
struct KeyVersions {
  std::unique_ptr<KeyValue> now;
  std::unique_ptr<KeyValue> then;

  const std::string& key() const { return (now != nullptr ? now : then)->key; }
  bool differ() const { return !now || !then || now->value != then->value || now->lease != then->lease; }
};

/// What a rollback covers. Each function may be null, and sees keys with the client's prefix.
struct RollbackScope {
  std::vector<KeyRange> ranges;  ///< disjoint, and at least one
  Seek seek{};                   ///< selects keys within the ranges
  /// Supplies the selected keys of a range as they were, instead of the cluster's history.
  std::function<std::unique_ptr<PairSource>(const KeyRange& range)> read_earlier{};
  /// Gets the keys for which `needs_arranging` holds, even if they are unchanged, and all changed keys,
  /// before any write. May remove and reorder keys, or refuse.
  std::function<absl::Status(std::vector<KeyVersions>& keys)> arrange{};
  std::function<bool(const KeyVersions& versions)> needs_arranging{};
  /// Called before a transaction that the member has refused is split.
  std::function<void()> on_split{};
  bool spares_leased_keys = false;
  /// A key that was written after this revision is a conflict. For callers that prepare for a long time.
  int64_t start_revision = INT64_MAX;
};

/// kvorum::Rollback for any scope. With `read_earlier`, `revision` is ignored.
absl::StatusOr<RollbackResult> RollBack(Client& client, const RollbackScope& scope, int64_t revision,
                                        const RollbackOptions& options);

}  // namespace kvorum::client
