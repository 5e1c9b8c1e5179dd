#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/bytes.h"
#include "base/ids.h"

namespace kvorum::lease {

/// A lease as Bucket::kLease has it: leasepb.Lease under the id, 8 bytes big-endian
/// (docs/internals/etcd/backend-schema.md, "Tables").
struct StoredLease {
  LeaseId id;
  int64_t ttl_seconds = 0;
  int64_t remaining_ttl_seconds = 0;  ///< as of etcd's kind of checkpoint; 0: none
  int64_t countdown_seconds = 0;      ///< see Lessor; in a field that etcd does not know; 0: none
};

/// What the log says of a lease's time: etcdserverpb.LeaseCheckpoint, with a field of our own. With neither
/// time, the lease has its whole TTL.
struct Checkpoint {
  LeaseId id;
  int64_t remaining_ttl_seconds = 0;  ///< written by etcd and by earlier releases only
  int64_t countdown_seconds = 0;

  bool operator==(const Checkpoint&) const = default;
};

/// As an etcdserverpb.LeaseCheckpointRequest.
std::string EncodeCheckpoints(std::span<const Checkpoint> checkpoints);
/// Null where the request is malformed.
std::optional<std::vector<Checkpoint>> DecodeCheckpoints(std::string_view request);

std::string StoredLeaseKey(LeaseId id);
Bytes EncodeStoredLease(const StoredLease& lease);
/// DataLoss where the record is malformed or stands under another id.
absl::StatusOr<StoredLease> DecodeStoredLease(std::string_view key, std::string_view value);

}  // namespace kvorum::lease
