#include "node/member/unapplied_changes.h"

#include <optional>

#include "base/wire.h"
#include "store/apply/entry_view.h"

namespace kvorum::member {
namespace {

using apply::RequestKind;

constexpr uint32_t kGrantIdField = 2;
constexpr uint32_t kRevokeIdField = 1;

bool ChangesUsers(RequestKind kind) {
  switch (kind) {
    case RequestKind::kAuthenticate:
    case RequestKind::kAuthStatus:
    case RequestKind::kAuthUserGet:
    case RequestKind::kAuthUserList:
    case RequestKind::kAuthRoleGet:
    case RequestKind::kAuthRoleList:
      return false;
    default:
      return kind >= RequestKind::kAuthEnable && kind < RequestKind::kClusterVersionSet;
  }
}

/// Null if the request cannot be read.
std::optional<LeaseId> LeaseIn(std::string_view request, uint32_t id_field) {
  uint64_t id = 0;
  wire::Reader reader(request);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == id_field) id = field.varint;
  }
  return reader.ok() ? std::optional(LeaseId(static_cast<int64_t>(id))) : std::nullopt;
}

}  // namespace

void UnappliedChanges::Note(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kNormal) return;
  const uint64_t index = entry.index.value();
  if (entry.data.empty()) {
    // The first entry of a term decides which member may renew leases.
    const absl::MutexLock lock(&mutex_);
    all_leases_index_ = index;
    return;
  }
  const std::optional<apply::EntryView> view = apply::ParseEntry(entry.data.view());
  if (!view) return;
  const auto kind = static_cast<RequestKind>(view->kind);
  if (ChangesUsers(kind)) {
    const absl::MutexLock lock(&mutex_);
    users_index_ = index;
  } else if (kind == RequestKind::kLeaseGrant || kind == RequestKind::kLeaseRevoke) {
    const std::optional<LeaseId> id =
        LeaseIn(view->body, kind == RequestKind::kLeaseGrant ? kGrantIdField : kRevokeIdField);
    const absl::MutexLock lock(&mutex_);
    if (id) return NoteLease(*id, index);
    all_leases_index_ = index;
  }
}

void UnappliedChanges::NoteLease(LeaseId id, uint64_t index) {
  const uint64_t applied = applied_.load(std::memory_order_acquire);
  for (; !leases_by_index_.empty() && leases_by_index_.front().first <= applied;
       leases_by_index_.pop_front()) {
    const auto [old_index, old_id] = leases_by_index_.front();
    if (lease_indexes_.at(old_id) == old_index) lease_indexes_.erase(old_id);
  }
  lease_indexes_[id] = index;
  leases_by_index_.emplace_back(index, id);
}

bool UnappliedChanges::AffectLease(LeaseId id) const {
  const absl::ReaderMutexLock lock(&mutex_);
  const uint64_t applied = applied_.load(std::memory_order_acquire);
  const auto found = lease_indexes_.find(id);
  return all_leases_index_ > applied || (found != lease_indexes_.end() && found->second > applied);
}

bool UnappliedChanges::AffectUsers() const {
  const absl::ReaderMutexLock lock(&mutex_);
  return users_index_ > applied_.load(std::memory_order_acquire);
}

}  // namespace kvorum::member
