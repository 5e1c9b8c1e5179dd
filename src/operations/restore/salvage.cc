#include "operations/restore/salvage.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/escaping.h"
#include "base/await_status.h"
#include "base/status.h"
#include "fmt/format.h"
#include "operations/archive/reader/rebuild.h"
#include "store/apply/entry_view.h"
#include "store/auth/store.h"
#include "store/backend/backend_format.h"
#include "store/mvcc/record_format.h"
#include "store/mvcc/stored_revision.h"

namespace kvorum::restore {
namespace {

using backend::Bucket;
using backend::Hole;

constexpr std::string_view kAfterAllKeys = "\xff";
constexpr std::string_view kAccessMayBeStale =
    "recent changes of users, passwords or roles may be missing, so revoked access may be back: check them "
    "before clients connect";

std::string Quoted(std::string_view bytes) { return '"' + absl::CHexEscape(std::string(bytes)) + '"'; }

int64_t RevisionIn(std::string_view stored_key) {
  return mvcc::ParseRevisionKey(stored_key).value_or(mvcc::ParsedRevision()).revision.main;
}

absl::StatusOr<int64_t> RevisionUnder(backend::ReadView& view, std::string_view name) {
  KVORUM_ASSIGN_OR_RETURN(const auto stored, view.Get(Bucket::kMeta, name));
  return RevisionIn(stored.value_or(""));
}

absl::Status ForEachRecord(backend::ReadView& view, int64_t first,
                           absl::FunctionRef<void(std::string_view stored_key, const mvcc::Record&)> visit) {
  return view.Scan(Bucket::kKey, mvcc::RevisionKey({.main = first}).view(), {},
                   [&](std::string_view stored_key, std::string_view value) {
                     visit(stored_key, mvcc::ParseRecord(value).value_or(mvcc::Record()));
                     return true;
                   });
}

/// Removes the keys with their whole history.
absl::Status Erase(backend::Backend& database, const std::set<std::string>& keys) {
  if (keys.empty()) return absl::OkStatus();
  std::vector<std::string> records;
  KVORUM_RETURN_IF_ERROR(
      ForEachRecord(*database.NewReadView(), 0, [&](std::string_view stored_key, const mvcc::Record& record) {
        if (keys.contains(std::string(record.key))) records.emplace_back(stored_key);
      }));
  for (const std::string& stored_key : records) database.Delete(Bucket::kKey, stored_key);
  // Views see deletions in this table only after a commit.
  return AwaitStatus([&database](auto done) { database.Commit(done); });
}

absl::StatusOr<size_t> CountKeys(backend::ReadView& view) {
  std::set<std::string> keys;
  KVORUM_RETURN_IF_ERROR(ForEachRecord(view, 0, [&keys](std::string_view, const mvcc::Record& record) {
    record.version > 0 ? static_cast<void>(keys.emplace(record.key))
                       : static_cast<void>(keys.erase(std::string(record.key)));
  }));
  return keys.size();
}

/// A stale page can fit into the tree. But a compaction leaves at most one record of each key, and no
/// revision is missing after the compacted one.
absl::StatusOr<bool> HasImpossibleHistory(backend::ReadView& view, int64_t compacted) {
  KVORUM_ASSIGN_OR_RETURN(const int64_t scheduled, RevisionUnder(view, mvcc::kScheduledCompactKey));
  int64_t reached = std::max({compacted, scheduled, int64_t{1}});
  std::set<std::string> compacted_keys;
  bool is_impossible = false;
  KVORUM_RETURN_IF_ERROR(ForEachRecord(view, 0, [&](std::string_view stored_key, const mvcc::Record& record) {
    const int64_t revision = RevisionIn(stored_key);
    // A restore moves the revision with a record that has no key.
    if (!record.key.empty() &&
        (revision > reached + 1 || (revision < compacted && !compacted_keys.emplace(record.key).second)))
      is_impossible = true;
    reached = std::max(reached, revision);
  }));
  return is_impossible;
}

std::string Describe(const Hole& hole) {
  const std::string_view table = backend::BucketName(hole.bucket);
  if (hole.remains == Hole::Remains::kNone) return fmt::format("records of the table \"{}\" are lost", table);
  if (hole.bucket == Bucket::kLease)
    return fmt::format("the lease {:016x} is lost", backend::DecodeBigEndian64(hole.key));
  return fmt::format("the record {} of the table \"{}\" is lost", Quoted(hole.key), table);
}

}  // namespace

absl::StatusOr<Stored> Salvage::Open(const std::string& path, bool has_wal, const Ports& ports) {
  // etcd's databases and snapshots have no checksum for each record.
  std::string head;
  constexpr std::string_view kBboltMagic = "\xed\xda\x0c\xed";
  KVORUM_RETURN_IF_ERROR(ports.env.ReadRange(path, sizeof(uint64_t) * 2, kBboltMagic.size(), &head));
  if (head == kBboltMagic) {
    return absl::InvalidArgumentError(fmt::format(
        "{} is a snapshot or a database of etcd, in which intact values cannot be told from corrupt ones",
        path));
  }
  KVORUM_ASSIGN_OR_RETURN(backend::SalvagedFile file, backend::SalvageFile(path));
  if (file.has_lost_dictionary)
    losses_.others.emplace_back(
        "a dictionary is corrupt, so the values that were compressed with it are lost");
  holes_ = std::move(file.holes);
  corrected_ = std::move(file.corrected);
  KVORUM_ASSIGN_OR_RETURN(Stored stored, StoredOf(std::move(file.view), path, ports));
  if (stored.position.index != 0 || !HasHoleIn(Bucket::kMeta)) return stored;
  if (has_wal) return absl::DataLossError(fmt::format("{}: the position in the WAL is lost", path));
  stored.position = {.index = 1, .term = 1};
  KVORUM_RETURN_IF_ERROR(stored.log->ApplySnapshot(
      {.data = {}, .metadata = {.conf_state = {}, .index = raft::Index(1), .term = raft::Term(1)}}));
  return stored;
}

bool Salvage::HasHoleIn(Bucket bucket) const { return std::ranges::contains(holes_, bucket, &Hole::bucket); }

absl::StatusOr<std::unique_ptr<backend::ReadView>> Salvage::Assess(std::unique_ptr<backend::ReadView> view,
                                                                   std::span<const raft::Entry> entries) {
  KVORUM_RETURN_IF_ERROR(AssessKeys(*view));
  for (const Hole& hole : holes_) {
    if (hole.bucket != Bucket::kKey) losses_.others.push_back(Describe(hole));
  }
  for (const auto& [bucket, key] : corrected_) {
    if (bucket == Bucket::kKey) continue;
    losses_.others.push_back(fmt::format("one flipped bit was corrected in the record {} of the table \"{}\"",
                                         Quoted(key), backend::BucketName(bucket)));
  }
  for (const raft::Entry& entry : entries) AssessEntry(entry);
  if (!HasHoleIn(Bucket::kLease)) return view;
  losses_.others.emplace_back("lost leases that had keys were recreated with a TTL of one hour");
  return archive::RewindToRevision(std::move(view), INT64_MAX - 1);
}

absl::Status Salvage::AssessKeys(backend::ReadView& view) {
  KVORUM_ASSIGN_OR_RETURN(compacted_, RevisionUnder(view, mvcc::kFinishedCompactKey));
  std::vector<Hole> holes;
  std::ranges::copy_if(holes_, std::back_inserter(holes),
                       [](const Hole& hole) { return hole.bucket == Bucket::kKey; });
  KVORUM_ASSIGN_OR_RETURN(const bool has_stale_page, HasImpossibleHistory(view, compacted_));
  if (has_stale_page && holes.empty()) holes.push_back({.bucket = Bucket::kKey});
  auto hole = holes.begin();
  KVORUM_RETURN_IF_ERROR(ForEachRecord(view, 0, [&](std::string_view stored_key, const mvcc::Record& record) {
    for (; hole != holes.end() && !hole->before.empty() && hole->before <= stored_key; ++hole) AddHole(*hole);
    revision_ = RevisionIn(stored_key);
    AddRecord(record.key, {.stored_key = std::string(stored_key),
                           .create_revision = record.create_revision,
                           .version = record.version,
                           .lease = record.lease});
  }));
  for (; hole != holes.end(); ++hole) AddHole(*hole);
  for (const auto& [key, newest] : keys_) {
    if (newest.is_lost) {
      losses_.lost_keys.insert(key);
    } else if (newest.version > 0 && (newest.is_uncertain || newest.stored_key < uncertain_before_)) {
      losses_.uncertain_keys.insert(key);
    }
  }
  losses_.affects_current_keys =
      losses_.affects_current_keys || !losses_.lost_keys.empty() || !losses_.uncertain_keys.empty();
  for (const auto& [bucket, stored_key] : corrected_) {
    if (bucket != Bucket::kKey) continue;
    KVORUM_ASSIGN_OR_RETURN(const auto value, view.Get(bucket, stored_key));
    losses_.corrected_keys.emplace(mvcc::ParseRecord(value.value_or("")).value_or(mvcc::Record()).key);
  }
  return absl::OkStatus();
}

void Salvage::AddRecord(std::string_view key, Newest record) {
  if (key.empty()) return;  // a restore has moved the revision with this record
  Newest& newest = keys_[std::string(key)];
  if (newest.is_lost) {
    complete_from_ = std::max(complete_from_, RevisionIn(record.stored_key));
    losses_.others.push_back(fmt::format("revision {} of the key {} is lost, but was not the current one",
                                         RevisionIn(newest.stored_key), Quoted(key)));
  }
  newest = std::move(record);
}

bool Salvage::Identify(const Hole& hole) {
  const auto at = mvcc::ParseRevisionKey(hole.key);
  const auto record = mvcc::ParseRecord(hole.value);
  if (hole.remains == Hole::Remains::kNone || !at || !record || record->key.empty() || record->version <= 0 ||
      record->mod_revision != at->revision.main || hole.key <= hole.after ||
      (!hole.before.empty() && hole.key >= hole.before))
    return false;
  if (hole.remains == Hole::Remains::kUnchecked) {
    // The name counts only if the record fits into that key's history. If the record replaced nothing that is
    // still in the database, a wrong name exposes no old value.
    const auto found = keys_.find(record->key);
    const bool exists = found != keys_.end() && found->second.version > 0;
    const bool creates = record->version == 1 && record->create_revision == record->mod_revision;
    const bool fits = exists ? found->second.create_revision == record->create_revision &&
                                   found->second.version + 1 == record->version
                             : creates || record->mod_revision <= compacted_;
    if (!fits) return false;
    // Keys that one transaction has created can have the same history.
    for (auto& [key, newest] : keys_) {
      if (exists && newest.create_revision == record->create_revision &&
          newest.version + 1 == record->version)
        newest.is_uncertain = true;
    }
    if (!exists) {
      losses_.others.push_back(
          fmt::format("the name {} comes from a corrupt record, and may be wrong too", Quoted(record->key)));
    }
  }
  AddRecord(record->key, {.stored_key = hole.key,
                          .create_revision = record->create_revision,
                          .version = record->version,
                          .is_lost = true});
  return true;
}

void Salvage::AddHole(const Hole& hole) {
  if (Identify(hole)) return;
  losses_.affects_current_keys = losses_.has_unknown_keys = true;
  const std::string last = hole.before.empty() ? "the last one" : std::to_string(RevisionIn(hole.before));
  std::string note = fmt::format("changes of unknown keys are lost in the revisions from {} to {}",
                                 std::max<int64_t>(RevisionIn(hole.after), 1), last);
  if (losses_.others.empty() || losses_.others.back() != note) losses_.others.push_back(std::move(note));
  // A compaction has removed all that these records replaced.
  if (!hole.before.empty() && RevisionIn(hole.before) <= compacted_) return;
  uncertain_before_ =
      std::max(uncertain_before_, hole.before.empty() ? std::string(kAfterAllKeys) : hole.before);
}

void Salvage::AssessEntry(const raft::Entry& entry) {
  // A write may have been refused because of a lost alarm, lease or permission, or allowed because of one.
  const bool taints_all = std::ranges::any_of(
      std::array{Bucket::kAlarm, Bucket::kAuth, Bucket::kAuthRoles, Bucket::kAuthUsers, Bucket::kLease},
      [this](Bucket bucket) { return HasHoleIn(bucket); });
  if (entry.type != raft::EntryType::kNormal || !(taints_all || losses_.affects_current_keys)) return;
  const apply::EntryView view = apply::ParseEntry(entry.data.view()).value_or(apply::EntryView());
  etcdserverpb::TxnRequest request;
  const auto parse = [&view](google::protobuf::MessageLite* message) {
    return message->ParseFromArray(view.body.data(), static_cast<int>(view.body.size()));
  };
  switch (static_cast<apply::RequestKind>(view.kind)) {
    case apply::RequestKind::kTxn:
      // The comparisons may see other values and revisions than they did.
      if (parse(&request)) Taint(request);
      return;
    case apply::RequestKind::kPut: {
      etcdserverpb::PutRequest& put = *request.add_success()->mutable_request_put();
      if (!parse(&put)) return;
      keys_[put.key()].version = 1;  // a later transaction may delete the key with a range
      if (taints_all || put.ignore_value() || put.ignore_lease()) Taint(request);
      return;
    }
    case apply::RequestKind::kDeleteRange: {
      etcdserverpb::DeleteRangeRequest& deletion = *request.add_success()->mutable_request_delete_range();
      if (!parse(&deletion)) return;
      if (taints_all) return Taint(request);
      for (std::string& key : KeysIn(deletion)) deleted_.insert(std::move(key));
      return;
    }
    case apply::RequestKind::kLeaseRevoke: {
      etcdserverpb::LeaseRevokeRequest revocation;
      if (!taints_all || !parse(&revocation)) return;
      for (const auto& [key, newest] : keys_) {
        if (newest.version > 0 && newest.lease != LeaseId(0) && newest.lease == LeaseId(revocation.id()))
          tainted_.insert(key);
      }
      return;
    }
    case apply::RequestKind::kAuthEnable:
      may_have_enabled_auth_ = taints_all;
      return;
    case apply::RequestKind::kAuthUserDelete:
    case apply::RequestKind::kAuthUserChangePassword:
    case apply::RequestKind::kAuthUserRevokeRole:
    case apply::RequestKind::kAuthRoleDelete:
    case apply::RequestKind::kAuthRoleGrantPermission:  // can replace a wider permission
    case apply::RequestKind::kAuthRoleRevokePermission:
      if (taints_all && !std::ranges::contains(losses_.others, kAccessMayBeStale))
        losses_.others.emplace_back(kAccessMayBeStale);
      return;
    default:
      return;
  }
}

void Salvage::Taint(const etcdserverpb::TxnRequest& request) {
  for (const auto* branch : {&request.success(), &request.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_txn()) Taint(op.request_txn());
      if (op.has_request_put()) tainted_.insert(op.request_put().key());
      if (!op.has_request_delete_range()) continue;
      for (std::string& key : KeysIn(op.request_delete_range())) tainted_.insert(std::move(key));
    }
  }
}

std::vector<std::string> Salvage::KeysIn(const etcdserverpb::DeleteRangeRequest& range) const {
  const std::string end = range.range_end().empty() ? range.key() + '\0' : range.range_end();
  const bool is_open = range.range_end() == std::string_view("\0", 1);
  std::vector<std::string> keys;
  for (auto at = keys_.lower_bound(range.key()); at != keys_.end() && (is_open || at->first < end); ++at) {
    if (at->second.version > 0) keys.push_back(at->first);
  }
  return keys;
}

absl::Status Salvage::BeforeReplay(backend::Backend& database) {
  KVORUM_RETURN_IF_ERROR(Erase(database, losses_.lost_keys));
  const std::unique_ptr<backend::ReadView> view = database.NewReadView();
  // Replayed writes must not take the revisions of lost records.
  for (const auto& [key, newest] : keys_) revision_ = std::max(revision_, RevisionIn(newest.stored_key));
  KVORUM_ASSIGN_OR_RETURN(const int64_t left, mvcc::StoredRevision(*view));
  if (left < revision_)
    database.Put(Bucket::kKey, mvcc::RevisionKey({.main = revision_}).view(), Bytes::Copy(""));
  // The restore replaces the members, and an incomplete list would stop the replay.
  if (HasHoleIn(Bucket::kMembers)) {
    KVORUM_RETURN_IF_ERROR(view->Scan(Bucket::kMembers, {}, {}, [&](std::string_view id, std::string_view) {
      database.Delete(Bucket::kMembers, id);
      return true;
    }));
  }
  KVORUM_ASSIGN_OR_RETURN(const auto enabled, view->Get(Bucket::kAuth, auth::kEnabledKey));
  KVORUM_ASSIGN_OR_RETURN(const auto root, view->Get(Bucket::kAuthUsers, auth::kRoot));
  if (HasHoleIn(Bucket::kAuth) && !enabled && (root || HasHoleIn(Bucket::kAuthUsers)))
    may_have_enabled_auth_ = true;
  return absl::OkStatus();
}

absl::Status Salvage::RepairAuthentication(backend::Backend& database) {
  auth::Store store(&database, &NullLogger());
  KVORUM_RETURN_IF_ERROR(store.Load());
  if (!store.enabled() && !may_have_enabled_auth_) return absl::OkStatus();
  if (!store.FindUser(auth::kRoot)) {
    // No password has this hash.
    KVORUM_RETURN_IF_ERROR(
        store.AddUser(auth::kRoot, {.clear = "", .hash_base64 = "Kg=="}, /*no_password=*/false));
    losses_.others.emplace_back(
        "the user root is recreated without a password: set one by starting the member with "
        "--root-password-file");
  }
  KVORUM_RETURN_IF_ERROR(store.GrantRole(auth::kRoot, auth::kRoot));
  if (store.enabled()) return absl::OkStatus();
  losses_.others.emplace_back("authentication is turned on, because it may have been on before");
  return store.Enable();
}

absl::StatusOr<Losses> Salvage::AfterReplay(backend::Backend& database, Uncertain uncertain) {
  // The WAL may have a newer value for a key, or its deletion.
  KVORUM_RETURN_IF_ERROR(ForEachRecord(*database.NewReadView(), revision_ + 1,
                                       [this](std::string_view, const mvcc::Record& record) {
                                         losses_.lost_keys.erase(std::string(record.key));
                                         losses_.uncertain_keys.erase(std::string(record.key));
                                       }));
  for (const std::string& key : deleted_) losses_.lost_keys.erase(key);
  KVORUM_RETURN_IF_ERROR(RepairAuthentication(database));
  losses_.affects_access_or_leases = HasHoleIn(Bucket::kLease) || HasHoleIn(Bucket::kAuth) ||
                                     HasHoleIn(Bucket::kAuthUsers) || HasHoleIn(Bucket::kAuthRoles) ||
                                     std::ranges::contains(losses_.others, kAccessMayBeStale);
  for (const std::string& key : tainted_) {
    if (!losses_.lost_keys.contains(key)) losses_.uncertain_keys.insert(key);
  }
  losses_.affects_current_keys = losses_.affects_current_keys || !losses_.uncertain_keys.empty();
  if (uncertain == Uncertain::kLeaveOut) KVORUM_RETURN_IF_ERROR(Erase(database, losses_.uncertain_keys));
  KVORUM_ASSIGN_OR_RETURN(losses_.copied_keys, CountKeys(*database.NewReadView()));
  if (losses_.copied_keys == 0 && losses_.affects_current_keys) {
    return absl::FailedPreconditionError(
        losses_.uncertain_keys.empty()
            ? "no key is intact"
            : fmt::format(
                  "no key is certain to be current; to copy the {} uncertain keys, add --keep-uncertain",
                  losses_.uncertain_keys.size()));
  }
  KVORUM_ASSIGN_OR_RETURN(const int64_t scheduled,
                          RevisionUnder(*database.NewReadView(), mvcc::kScheduledCompactKey));
  if (complete_from_ > scheduled && !losses_.affects_current_keys) {
    database.Put(Bucket::kMeta, mvcc::kScheduledCompactKey,
                 Bytes::Copy(mvcc::RevisionKey({.main = complete_from_}).view()));
    losses_.others.push_back(fmt::format("the history is compacted up to revision {}", complete_from_));
  }
  return std::move(losses_);
}

}  // namespace kvorum::restore
