#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "consensus/raft/types.h"
#include "operations/restore/source.h"
#include "proto/rpc.pb.h"
#include "store/backend/salvaged_file.h"

namespace kvorum::restore {

/// What to do with a key whose newest intact value may have been overwritten by a lost record.
enum class Uncertain : uint8_t { kLeaveOut, kKeep };

/// The data that a salvage could not copy.
struct Losses {
  std::set<std::string> lost_keys;       ///< their current values are corrupt
  std::set<std::string> uncertain_keys;  ///< see Uncertain
  std::set<std::string> corrected_keys;  ///< one flipped bit was corrected in some revision of each
  std::vector<std::string> others;       ///< a sentence about each other loss
  /// A current key is lost or uncertain, or an unknown key may be lost.
  bool affects_current_keys = false;
  bool has_unknown_keys = false;          ///< records are lost whose keys are unknown
  bool affects_access_or_leases = false;  ///< a user, role or lease is lost or may be stale
  size_t copied_keys = 0;
};

/// Takes a corrupt database through a restore, so that no old value appears as the current one. Call the
/// methods in order.
class Salvage {
 public:
  /// Like OpenFile, but the view has only the intact records. With `has_wal`, the position in the Raft log
  /// must be intact.
  absl::StatusOr<Stored> Open(const std::string& path, bool has_wal, const Ports& ports);
  /// Works out which keys the lost records affect, also through the WAL `entries` that will be replayed.
  /// Returns the view to copy.
  absl::StatusOr<std::unique_ptr<backend::ReadView>> Assess(std::unique_ptr<backend::ReadView> view,
                                                            std::span<const raft::Entry> entries);
  absl::Status BeforeReplay(backend::Backend& database);
  absl::StatusOr<Losses> AfterReplay(backend::Backend& database, Uncertain uncertain);

 private:
  /// The newest known record of a key.
  struct Newest {
    std::string stored_key;
    int64_t create_revision = 0;
    int64_t version = 0;  ///< 0 if the record is a deletion
    LeaseId lease{};
    bool is_lost = false;
    bool is_uncertain = false;  ///< a lost record with a corrupt name may belong to this key
  };

  absl::Status AssessKeys(backend::ReadView& view);
  void AddRecord(std::string_view key, Newest record);
  void AddHole(const backend::Hole& hole);
  /// If the remains of `hole` identify the lost record's key, adds the record and returns true.
  bool Identify(const backend::Hole& hole);
  void AssessEntry(const raft::Entry& entry);
  /// Marks all keys that the request may write as uncertain.
  void Taint(const etcdserverpb::TxnRequest& request);
  std::vector<std::string> KeysIn(const etcdserverpb::DeleteRangeRequest& range) const;
  /// Keeps authentication on if it may have been on, with a root user who can administer the cluster.
  absl::Status RepairAuthentication(backend::Backend& database);
  bool HasHoleIn(backend::Bucket bucket) const;

  std::vector<backend::Hole> holes_;
  std::vector<std::pair<backend::Bucket, std::string>> corrected_;
  std::map<std::string, Newest, std::less<>> keys_;
  int64_t revision_ = 0;           ///< of the last intact record
  int64_t compacted_ = 0;          ///< each key has at most one record up to this revision
  int64_t complete_from_ = 0;      ///< the history has no hole from this revision on
  std::string uncertain_before_;   ///< records before this stored key may have been overwritten by lost ones
  std::set<std::string> tainted_;  ///< replayed writes may have had another effect on these keys
  std::set<std::string> deleted_;  ///< by unconditional requests in the WAL
  bool may_have_enabled_auth_ = false;
  Losses losses_;
};

}  // namespace kvorum::restore
