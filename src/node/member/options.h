#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "base/compression/sampler.h"
#include "base/dynamic_limit.h"
#include "base/memory_gauge.h"
#include "base/version.h"
#include "consensus/replication/options.h"
#include "consensus/wal/wal_format.h"
#include "node/health/cluster_health.h"
#include "store/auth/simple_tokens.h"
#include "store/cluster/cluster.h"
#include "store/reads/limits.h"

namespace kvorum::member {

struct MemberOptions : replication::Options {
  std::string name = "default";
  std::vector<std::string> advertise_client_urls;
  /// A snapshot is due after this many entries, or `snapshot_bytes` of them.
  uint64_t snapshot_count = 10'000;
  uint64_t max_request_bytes = 1'572'864;
  /// Accepts lease revocations up to twice the apply backlog at which other requests are refused.
  bool priority_requests = false;
  /// New proposals are refused while the pending ones exceed this size.
  DynamicLimit max_pending_bytes = uint64_t{512} << 20;
  int64_t quota_bytes = int64_t{2} << 30;  ///< negative: none
  reads::Limits read_limits;
  const MemoryGauge* memory_gauge = nullptr;  ///< borrowed; null: memory is never short
  size_t compaction_batch_limit = 1'000;
  /// The pause between compaction batches. 0: adaptive, leaving most of the apply thread's time to requests.
  std::chrono::nanoseconds compaction_sleep_interval{0};
  std::chrono::nanoseconds warning_apply_duration = std::chrono::milliseconds(100);
  /// Refuses changes of the membership after which too few members could be running.
  bool strict_reconfig_check = true;
  size_t max_learners = cluster::kMaxLearners;
  std::chrono::nanoseconds auth_token_ttl = auth::SimpleTokens::kDefaultTtl;
  /// A lease that is not renewed for this long gets a countdown.
  std::chrono::seconds lease_checkpoint_interval{300};
  /// The announced release, at most kApiVersion. The cluster version is that of the oldest member, so a lower
  /// value lets members of that release join.
  std::string release = std::string(kApiVersion);
  /// The capabilities that this member announces.
  cluster::Abilities abilities = cluster::DefaultAbilities();
  health::Profile profile;
  /// Whether this member asks for compression in a new cluster, and ever writes compressed WAL entries.
  bool allows_compression = false;
  uint64_t first_dictionary_bytes = compression::kDefaultFirstIntervalBytes;
};

}  // namespace kvorum::member
