#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "operations/archive/reader/find_point.h"
#include "store/undo/change.h"

namespace kvorum::archive {

using undo::Change;

/// Picks the changes between two revisions or two times from one or more histories, which may overlap. A
/// change with an unknown time is picked unless its neighbours show that it lies outside.
class ChangeWindow {
 public:
  struct Options {
    Goal first{};  ///< a revision or a time; if empty, the window has no beginning
    Goal last{};   ///< likewise
    std::string prefix{};
    int64_t now_seconds = 0;  ///< later times count as unknown
    /// How much of a value to keep, by key.
    std::function<size_t(std::string_view key)> value_bytes;
    /// Of the deletions up to `detail_to`.
    undo::Detail detail = undo::Detail::kNone;
    int64_t detail_to = INT64_MAX;
    std::function<absl::Status(const Change&)> on_change;
    /// Wanted changes up to `revision`, which has the given time or 0, may be missing.
    std::function<absl::Status(int64_t revision, int64_t unix_seconds)> on_gap;
  };
  explicit ChangeWindow(Options options);

  /// Whether a history that has only the changes after `compact_revision`, whose time is given or 0, may lack
  /// a change that is still wanted.
  bool Lacks(int64_t compact_revision, int64_t unix_seconds) const;

  // Errors are those of the callbacks.

  /// Begins such a history.
  absl::Status Begin(int64_t compact_revision, int64_t unix_seconds);
  /// Moves on to a revision, and returns whether to Add its changes. Revisions without a wanted key may be
  /// left out, and a repeated call is harmless.
  bool Enter(int64_t revision, int64_t unix_seconds);
  /// Adds a change of the entered revision. REQUIRES: the key has the prefix
  absl::Status Add(Change change);
  /// The current history has no further change up to `revision`.
  void Pass(int64_t revision) { passed_ = std::max(passed_, revision); }
  /// No further history follows.
  absl::Status Finish() { return Flush(); }

  const Options& options() const { return options_; }
  /// The first revision that may still be wanted.
  int64_t next_revision() const { return passed_ + 1; }

 private:
  enum class Place : uint8_t { kBefore, kInside, kAfter };

  bool IsKnown(int64_t unix_seconds) const;
  Place PlaceOf(int64_t unix_seconds) const;
  absl::Status Flush();

  const Options options_;
  int64_t passed_;
  int64_t repeated_ = 0;  ///< an earlier history had the revisions up to this one
  Place place_;           ///< by the last known time
  /// Changes with unknown times after one that was too early. The next known time decides about them.
  std::vector<Change> undecided_;
};

}  // namespace kvorum::archive
