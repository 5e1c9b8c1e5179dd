#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace kvorum::maintenance {

/// How much history automatic compaction keeps. If `period` and `revisions` are both 0, all history is kept.
struct Retention {
  std::chrono::nanoseconds period{0};
  int64_t revisions = 0;  ///< used if there is no period
  std::chrono::nanoseconds revisions_interval = std::chrono::minutes(5);

  /// As settings::kRetention.
  int64_t Encode() const { return period.count() > 0 ? period.count() : -std::max<int64_t>(revisions, 0); }
  Retention With(int64_t setting) const {
    return {.period = std::chrono::nanoseconds(std::max<int64_t>(setting, 0)),
            .revisions = -std::clamp<int64_t>(setting, -INT64_MAX, 0),
            .revisions_interval = revisions_interval};
  }
};

/// An interval of 0 means never.
struct Options {
  Retention retention;  ///< this member's flag, which health::Profile::retention reports
  /// How often the leader checks whether a downgrade has completed.
  std::chrono::nanoseconds downgrade_check_time = std::chrono::seconds(5);

  bool raises_version = true;  ///< raise the cluster version once all members run a newer release

  /// How long a voter must be unhealthy before a standby replaces it.
  std::chrono::nanoseconds replace_after = std::chrono::minutes(5);
  /// How long a standby must keep up with the leader before it may be promoted.
  std::chrono::nanoseconds promote_after = std::chrono::seconds(10);
};

}  // namespace kvorum::maintenance
