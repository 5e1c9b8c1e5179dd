#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "node/member/ports.h"
#include "node/member/space_use.h"
#include "store/backend/backend.h"
#include "store/mvcc/store.h"

namespace kvorum::member {

/// The whole database at one position in the Raft log. The view follows a commit, and so contains nothing
/// that a finished compaction has removed.
struct DatabaseView {
  std::unique_ptr<backend::ReadView> view;
  backend::AppliedPosition position;
  Bytes v2_tree{};  ///< as the data of a Raft snapshot; null unless asked for, and if there are no v2 keys
};

/// This member's database as a whole, for operators, backups and checks. See Member for threads.
class Database {
 public:
  virtual ~Database() = default;

  virtual backend::Sizes sizes() const = 0;
  virtual void Defragment(absl::AnyInvocable<void(absl::Status)> done) = 0;
  /// Calls `done` when a scheduled compaction has removed everything up to `revision`, durably.
  virtual void WaitCompacted(int64_t revision, absl::AnyInvocable<void(absl::Status)> done) = 0;
  virtual int64_t compact_revision() const = 0;
  /// Visits every live record in small batches, and the older ones too if `visits_history`.
  virtual void MeasureSpace(bool visits_history, absl::AnyInvocable<void(absl::StatusOr<SpaceUse>)> done) = 0;
  /// A counter that never falls. The uncompressed live data has never grown by more than this counter.
  virtual int64_t growth_bytes() const = 0;
  virtual bool has_compressed_records() const = 0;
  /// See apply::Quota::NeedsDefragmentation.
  virtual bool NeedsDefragmentation() const = 0;
  /// See apply::Quota::HasOutlivedAlarm.
  virtual bool HasOutlivedAlarm() const = 0;
  /// Whether kube-apiserver compacts this cluster.
  virtual bool IsCompactedByKubernetes() const = 0;
  /// The quota that this member enforces, in bytes; negative: none. Initially MemberOptions::quota_bytes.
  virtual int64_t quota_bytes() const = 0;
  /// For `stretches`, see apply::Quota::Stretch.
  virtual void SetQuota(int64_t bytes, bool stretches) = 0;
  /// See apply::Quota::LeaveToEtcd.
  virtual void LeaveQuotaToEtcd(bool leaves) = 0;
  /// See apply::Quota::Room.
  virtual int64_t Room(bool may_stretch) const = 0;
  /// See apply::HistoryHolds.
  virtual std::optional<int64_t> held_revision() const = 0;

  /// See mvcc::Store::Hash.
  virtual void HashKv(int64_t revision, absl::AnyInvocable<void(absl::StatusOr<mvcc::HashResult>)> done) = 0;
  /// Hashes all buckets (docs/internals/etcd/v3-api.md, "Hash").
  virtual void Hash(absl::AnyInvocable<void(absl::StatusOr<uint32_t>)> done) = 0;

  virtual void Read(bool with_v2_keys, absl::AnyInvocable<void(absl::StatusOr<DatabaseView>)> done) = 0;
  /// Copies the current or a later state. `done` is not called if the member stops.
  virtual void CopyState(absl::AnyInvocable<void(StateCopy)> done) = 0;
};

}  // namespace kvorum::member
