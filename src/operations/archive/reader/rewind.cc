#include <map>
#include <set>
#include <utility>

#include "base/status.h"
#include "fmt/format.h"
#include "operations/archive/reader/rebuild.h"
#include "proto/lease.pb.h"
#include "store/backend/backend_format.h"
#include "store/mvcc/record_format.h"

namespace kvorum::archive {
namespace {

using backend::Bucket;

constexpr int64_t kRevivedLeaseSeconds = 3600;

/// A view of a database that hides all changes after a revision.
class RewoundView final : public backend::ReadView {
 public:
  RewoundView(std::unique_ptr<ReadView> view, int64_t revision)
      : view_(std::move(view)), end_(mvcc::RevisionKey({.main = revision + 1}).view()) {}

  /// Determines which leases must be recreated.
  absl::Status Prepare() {
    std::set<int64_t> used;
    bool parsed = true;
    KVORUM_RETURN_IF_ERROR(view_->Scan(Bucket::kKey, {}, end_, [&](std::string_view, std::string_view value) {
      const std::optional<mvcc::Record> record = mvcc::ParseRecord(value);
      parsed = record.has_value();
      if (parsed && record->lease != LeaseId(0)) used.insert(static_cast<int64_t>(record->lease.value()));
      return parsed;
    }));
    if (!parsed) return absl::DataLossError("a key-value record in the database is malformed");
    for (const int64_t id : used) {
      const std::string key(backend::BigEndian64(static_cast<uint64_t>(id)).view());
      KVORUM_ASSIGN_OR_RETURN(const auto stored, view_->Get(Bucket::kLease, key));
      if (stored) continue;
      leasepb::Lease lease;
      lease.set_id(id);
      lease.set_ttl(kRevivedLeaseSeconds);
      revived_.emplace(key, lease.SerializeAsString());
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::optional<std::string_view>> Get(Bucket bucket, std::string_view key) override {
    if (bucket == Bucket::kKey && key >= end_) return std::nullopt;
    if (const auto revived = revived_.find(key); bucket == Bucket::kLease && revived != revived_.end()) {
      return revived->second;
    }
    return view_->Get(bucket, key);
  }

  absl::Status Scan(Bucket bucket, std::string_view from, std::string_view to,
                    absl::FunctionRef<bool(std::string_view, std::string_view)> visit) override {
    if (bucket == Bucket::kKey) return view_->Scan(bucket, from, to.empty() || to > end_ ? end_ : to, visit);
    if (bucket != Bucket::kLease || revived_.empty()) return view_->Scan(bucket, from, to, visit);
    auto revived = revived_.lower_bound(from);
    bool wants_more = true;
    const auto visit_revived = [&](std::string_view before) {
      for (; wants_more && revived != revived_.end() && (before.empty() || revived->first < before);
           ++revived) {
        wants_more = visit(revived->first, revived->second);
      }
    };
    KVORUM_RETURN_IF_ERROR(view_->Scan(bucket, from, to, [&](std::string_view key, std::string_view value) {
      visit_revived(key);
      wants_more = wants_more && visit(key, value);
      return wants_more;
    }));
    visit_revived(to);
    return absl::OkStatus();
  }

 private:
  const std::unique_ptr<ReadView> view_;
  const std::string end_;
  std::map<std::string, std::string, std::less<>> revived_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<backend::ReadView>> RewindToRevision(std::unique_ptr<backend::ReadView> view,
                                                                    int64_t revision) {
  KVORUM_ASSIGN_OR_RETURN(const auto compacted, view->Get(Bucket::kMeta, mvcc::kScheduledCompactKey));
  if (compacted) {
    const std::optional<mvcc::ParsedRevision> at = mvcc::ParseRevisionKey(*compacted);
    if (at && at->revision.main > revision) {
      return absl::OutOfRangeError(
          fmt::format("revision {} was compacted: the history in this database begins at revision {}; an "
                      "archive may reach further back",
                      revision, at->revision.main));
    }
  }
  auto cut = std::make_unique<RewoundView>(std::move(view), revision);
  KVORUM_RETURN_IF_ERROR(cut->Prepare());
  return std::unique_ptr<backend::ReadView>(std::move(cut));
}

}  // namespace kvorum::archive
