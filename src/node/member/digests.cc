#include "node/member/digests.h"

#include <utility>

#include "base/crc32c.h"
#include "base/status.h"
#include "fmt/format.h"
#include "store/auth/records.h"

namespace kvorum::member {
namespace {

using backend::Bucket;

constexpr size_t kKeptDigests = 8;

/// Hashes only what is equal on all intact members. The minimum lease TTL depends on each member's flags,
/// etcd 3.4 salts a password on each member, and etcd's releases order permissions differently.
uint32_t HashOfValue(Bucket bucket, std::string_view value) {
  uint32_t sum = 0;
  if (bucket == Bucket::kAuthUsers) {
    const auth::User user = auth::DecodeUser(value).value_or(auth::User());
    for (const std::string& role : user.roles) sum += Crc32c(0, role);
  } else if (bucket == Bucket::kAuthRoles) {
    const auth::Role role = auth::DecodeRole(value).value_or(auth::Role());
    for (const auth::Permission& permission : role.permissions) sum += Crc32c(0, auth::Encode(permission));
  }
  return sum;
}

absl::StatusOr<uint32_t> HashTables(backend::ReadView& view, uint32_t crc) {
  for (const Bucket bucket : {Bucket::kAuthRoles, Bucket::kAuthUsers, Bucket::kLease}) {
    crc = Crc32c(crc, BucketName(bucket));
    KVORUM_RETURN_IF_ERROR(view.Scan(bucket, {}, {}, [&](std::string_view key, std::string_view value) {
      crc = Crc32c(crc + HashOfValue(bucket, value), key);
      return true;
    }));
  }
  return crc;
}

}  // namespace

void Digests::Take(uint64_t index) {
  mvcc::Store& store = state_.store();
  // A compaction to revision 0 is as good as none.
  const std::string numbers =
      fmt::format("{} {} {}", store.current_revision(), std::max<int64_t>(store.compact_revision(), 0),
                  state_.auth().enabled());
  ++unfinished_;
  background_.Post([this, index, numbers, keys = store.BeginHash(), tables = state_.backend().NewReadView(),
                    v2_keys = state_.v2().store().SaveView()]() mutable {
    const absl::StatusOr<uint32_t> hash = HashTables(*tables, Crc32c(v2_keys->Hash(), numbers));
    apply_.Post([dropped_by_the_writer = std::move(v2_keys)] {});
    if (hash.ok()) return Add({.digest = {index, *hash}, .keys = std::move(keys)});
    --unfinished_;
  });
}

void Digests::Add(Job job) {
  if (jobs_.size() > 1) {
    jobs_.pop_back();
    --unfinished_;
  }
  jobs_.push_back(std::move(job));
  if (jobs_.size() == 1) Step();
}

void Digests::Step() {
  const MonotonicTime began = background_.clock().Now();
  Job& job = jobs_.front();
  const absl::StatusOr<std::optional<uint32_t>> keys = job.keys();
  if (keys.ok() && keys->has_value()) {
    const absl::MutexLock lock(&mutex_);
    if (recent_.size() == kKeptDigests) recent_.erase(recent_.begin());
    recent_.push_back({job.digest.index, job.digest.hash + **keys});
  }
  if (!keys.ok() || keys->has_value()) {
    jobs_.pop_front();
    --unfinished_;
  }
  if (!jobs_.empty()) background_.PostAfter(background_.clock().Now() - began, [this] { Step(); });
}

std::vector<health::Digest> Digests::Recent() const {
  const absl::MutexLock lock(&mutex_);
  return recent_;
}

}  // namespace kvorum::member
