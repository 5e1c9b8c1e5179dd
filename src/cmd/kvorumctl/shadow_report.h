#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/health/cluster_health.h"
#include "proto/shadow.pb.h"

namespace kvorum::ctl {

inline constexpr std::string_view kNotFollowing =
    "NOT FOLLOWING: the shadow has no leader, or cannot catch up. Check that etcd has a leader, and can "
    "connect "
    "to the shadow's peer URL.";

/// What `shadow report` has read from a shadow.
struct ShadowFacts {
  kvorumpb::ShadowRecord record;
  health::ClusterHealth health;
  std::string endpoint;
  bool has_authentication = false;
  bool is_following = false;              ///< the shadow has just served a linearizable read
  std::optional<int64_t> memory_bytes{};  ///< the shadow's resident memory

  /// So many skipped attempts make the earlier comparisons out of date.
  static constexpr uint64_t kMaxSkippedInARow = 5;

  /// Whether the shadow keeps up, comparisons are being made, and none has differed.
  bool has_passed() const {
    return is_following && record.comparisons() > 0 && record.differences() == 0 &&
           record.skipped_in_a_row() < kMaxSkippedInARow;
  }
};

struct Remark {
  std::string topic;  ///< stable, for scripts
  std::string text;
};
/// What the operator has to settle before migrating.
std::vector<Remark> ToSettle(const ShadowFacts& facts);

std::string ShadowReportText(const ShadowFacts& facts);
std::string ShadowReportJson(const ShadowFacts& facts);

}  // namespace kvorum::ctl
