#pragma once

#include <chrono>
#include <cstdint>

namespace kvorum::maintenance {

/// How much history automatic compaction keeps. If both are 0, it keeps all.
struct Retention {
  std::chrono::nanoseconds period{0};
  int64_t revisions = 0;  ///< used if there is no period
  std::chrono::nanoseconds revisions_interval = std::chrono::minutes(5);
};

/// An interval of 0 means never.
struct Options {
  Retention retention;
  /// How often the leader checks whether a downgrade has come to its end.
  std::chrono::nanoseconds downgrade_check_time = std::chrono::seconds(5);

  bool raises_version = true;  ///< of the cluster, when all members are newer

  /// How long a voter has to be unwell until a standby takes its place.
  std::chrono::nanoseconds replace_after = std::chrono::minutes(5);
  /// How long a standby has to keep up with the leader until it may vote.
  std::chrono::nanoseconds promote_after = std::chrono::seconds(10);
};

}  // namespace kvorum::maintenance
