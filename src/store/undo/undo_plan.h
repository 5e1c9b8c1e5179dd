#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "store/undo/change.h"

namespace kvorum::undo {

/// Collects the keys that a range of revisions has deleted.
class UndoPlan {
 public:
  struct Step {
    int64_t revision = 0;  ///< of the key's last deletion in the range
    std::optional<Version> previous{};
    bool is_written_since = false;
  };
  using Steps = std::map<std::string, Step, std::less<>>;

  /// Keeps only the first `max_keys` keys in the order of their names.
  UndoPlan(int64_t first_revision, int64_t last_revision, size_t max_keys = SIZE_MAX)
      : first_revision_(first_revision), last_revision_(last_revision), max_keys_(max_keys) {}

  /// Call in the order of revisions, for all changes from the first revision to the present.
  void Add(Change change);

  const Steps& steps() const { return steps_; }

 private:
  const int64_t first_revision_;
  const int64_t last_revision_;
  const size_t max_keys_;
  Steps steps_;
};

}  // namespace kvorum::undo
