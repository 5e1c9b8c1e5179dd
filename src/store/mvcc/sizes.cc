// The sizes of live keys: the part of StoreImpl that prefix quotas need.

#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "store/mvcc/record_lookup.h"
#include "store/mvcc/store_impl.h"

namespace kvorum::mvcc {
namespace {

// The limits of one MeasureSizesStep, which keep the writer waiting for at most about 100 µs.
constexpr size_t kSizedKeysPerStep = 256;
constexpr size_t kSizedNameBytesPerStep = size_t{256} << 10;

struct SizedKey {
  std::string key;
  Revision revision;
  size_t size = 0;
};

/// Appends one step's live keys, beginning at `from`. Returns the next key, if there is one.
std::optional<std::string> ListUnsized(const KeyIndex& index, std::string_view from, int64_t at,
                                       std::vector<SizedKey>& keys) {
  std::optional<std::string> next;
  size_t name_bytes = 0;
  index.ForEach({.key = from, .end = std::string_view("\0", 1)}, at,
                [&](const IndexedKey& key, Revision revision) {
                  if (keys.size() == kSizedKeysPerStep || name_bytes >= kSizedNameBytesPerStep) {
                    next = key.view();
                    return false;
                  }
                  name_bytes += key.size;
                  keys.push_back({.key = std::string(key.view()), .revision = revision});
                  return true;
                });
  return next;
}

}  // namespace

void StoreImpl::TrackSizes(bool is_wanted) {
  KVORUM_CHECK(!in_txn_ || abandoned_);
  if (std::exchange(tracks_sizes_, is_wanted) == is_wanted) return;
  const absl::MutexLock lock(&mutex_);
  if (!is_wanted) index_.ForgetSizes();
  RestartSizing();
}

void StoreImpl::RestartSizing() {
  ++sizing_.round;
  sizing_.from = tracks_sizes_ ? std::optional(std::string()) : std::nullopt;
  // After a reload, any key may be new. MeasureSizesStep adds the bytes.
  AddGrowth({.keys = key_count()});
}

absl::StatusOr<bool> StoreImpl::MeasureSizesStep() {
  Sizing begun;
  uint64_t listed_generation = 0;
  std::vector<SizedKey> keys;
  std::optional<std::string> next;
  {
    const absl::ReaderMutexLock lock(&mutex_);
    begun = sizing_;
    if (!begun.from) return false;
    listed_generation = generation_.load(std::memory_order_acquire);
    next = ListUnsized(index_, *begun.from, current_revision(), keys);
  }
  uint64_t generation = 0;
  const std::unique_ptr<backend::ReadView> view = NewView(&generation);
  if (generation != listed_generation) return true;
  KVORUM_RETURN_IF_ERROR(LocateRecords(
      *view, keys.size(), [&keys](size_t at) { return PutAt(keys[at].revision); },
      [&](size_t at, const std::optional<backend::Located>& record) {
        // A record that was compacted meanwhile has a successor, which the writer has given a size.
        if (record) keys[at].size = PlainSizeOf(*view, *record);
      }));
  const absl::MutexLock lock(&mutex_);
  // Another thread has done this step, or the index has lost its sizes again.
  if (sizing_ != begun) return true;
  for (const SizedKey& key : keys) {
    index_.SetSize(key.key, key.revision, key.size);
    AddGrowth({.bytes = static_cast<int64_t>(key.size)});
  }
  sizing_.from = std::move(next);
  return sizing_.from.has_value();
}

bool StoreImpl::lacks_sizes() const {
  const absl::ReaderMutexLock lock(&mutex_);
  return sizing_.from.has_value();
}

Usage StoreImpl::UsageOf(const KeyRange& range) {
  const absl::ReaderMutexLock lock(&mutex_);
  return {.keys = index_.Count(range, INT64_MAX), .bytes = index_.SumSizes(range)};
}

}  // namespace kvorum::mvcc
