#include <algorithm>

#include "base/crc32c.h"
#include "base/status.h"
#include "store/backend/compressed_record.h"
#include "store/mvcc/record_format.h"
#include "store/mvcc/store_impl.h"

namespace kvorum::mvcc {
namespace {

constexpr size_t kHashedPerHold = 2048;
/// A step looks at so many keys of the index, or records of the history; a few milliseconds.
constexpr size_t kKeysPerStep = 16 * kHashedPerHold;
constexpr size_t kRecordsPerStep = 10'000;
constexpr size_t kBytesPerStep = 4 << 20;

/// Extends `*crc` by the key and the plain record.
absl::Status HashRecord(backend::ReadView& view, std::string_view key, std::string_view stored,
                        uint32_t* crc) {
  if (const auto checksum = view.ChecksumOf(stored); checksum && !backend::CompressedRecord::Is(stored)) {
    *crc = CombineCrc32c(*crc, *checksum, key.size() + stored.size());
    return absl::OkStatus();
  }
  *crc = Crc32c(*crc, key);
  const auto compressed = backend::CompressedRecord::Parse(stored);
  if (const std::optional<uint32_t> extended = compressed ? compressed->ExtendCrc(*crc) : std::nullopt) {
    *crc = *extended;
    return absl::OkStatus();
  }
  std::string buffer;
  KVORUM_ASSIGN_OR_RETURN(const std::string_view record,
                          view.Decompress(backend::Bucket::kKey, key, stored, buffer));
  *crc = Crc32c(*crc, record);
  return absl::OkStatus();
}

}  // namespace

/// Finds out which of the records up to the compacted revision are hashed
/// (docs/internals/etcd/backend-schema.md, "Hash"; docs/internals/etcd/v3-api.md, "HashKV").
absl::Status StoreImpl::KeepStep(Hashing* hashing) {
  const ToHash& what = hashing->what;
  bool more = true;
  for (size_t keys = 0; more && keys < kKeysPerStep; keys += kHashedPerHold) {
    absl::ReaderMutexLock lock(&mutex_);
    if (!Stands(what)) return absl::AbortedError("compacted meanwhile");
    std::string from = hashing->cursor;
    more = index_.NewestSome(what.at, kHashedPerHold, &hashing->cursor, [&](KeyHistory::Item item) {
      // A compaction keeps a tombstone at its own revision.
      if (item.tombstone != 0 && what.before_compaction && item.main == what.at) {
        hashing->nothing_lives = false;
      }
      if (item.tombstone != 0) return;
      hashing->nothing_lives = false;
      if (item.main <= what.compacted) hashing->kept.push_back(item.revision());
    });
    if (!hashing->nothing_lives || what.compacted < 0) continue;
    index_.NewestSome(what.compacted, kHashedPerHold, &from, [&](KeyHistory::Item item) {
      if (item.tombstone == 0) hashing->survivors.push_back(item.revision());
    });
  }
  if (more) return absl::OkStatus();
  if (hashing->nothing_lives) hashing->kept = std::move(hashing->survivors);
  std::sort(hashing->kept.begin(), hashing->kept.end());
  hashing->crc = Crc32c(0, backend::BucketName(backend::Bucket::kKey));
  hashing->next_record = RevisionKey({0, 0}).view();
  return absl::OkStatus();
}

absl::StatusOr<bool> StoreImpl::RecordStep(Hashing* hashing) {
  const ToHash& what = hashing->what;
  uint64_t generation = 0;
  // Let go after each step, so that a long hash keeps no old pages in use.
  const std::unique_ptr<backend::ReadView> view = NewView(&generation);
  if (generation != what.generation) return absl::AbortedError("replaced meanwhile");
  const RevisionKey end({what.at + 1, 0});
  absl::Status bad;
  bool more = false;
  size_t seen = 0;
  size_t bytes = 0;
  const auto visit = [&](std::string_view key, std::string_view value) {
    if (key >= end.view()) return false;
    if (seen++ == kRecordsPerStep || std::exchange(bytes, bytes + view->PlainSize(value)) >= kBytesPerStep) {
      hashing->next_record.assign(key);
      more = true;
      return false;
    }
    const std::optional<ParsedRevision> parsed = ParseRevisionKey(key);
    if (!parsed.has_value()) {
      bad = absl::DataLossError("a key in the key bucket is not a revision");
      return false;
    }
    if (parsed->revision.main <= what.compacted) {
      const std::vector<Revision>& kept = hashing->kept;
      size_t& next = hashing->next_kept;
      while (next < kept.size() && kept[next] < parsed->revision) ++next;
      if (parsed->tombstone || next == kept.size() || kept[next] != parsed->revision) return true;
    }
    bad = HashRecord(*view, key, value, &hashing->crc);
    return bad.ok();
  };
  KVORUM_RETURN_IF_ERROR(view->ScanStored(backend::Bucket::kKey, std::string(hashing->next_record), visit));
  KVORUM_RETURN_IF_ERROR(bad);
  if (!Stands(what)) return absl::AbortedError("compacted meanwhile");
  return more;
}

absl::StatusOr<bool> StoreImpl::HashStep(Hashing* hashing) {
  if (!hashing->next_record.empty()) return RecordStep(hashing);
  KVORUM_RETURN_IF_ERROR(KeepStep(hashing));
  return true;
}

std::optional<HashResult> StoreImpl::KeptHash(int64_t revision) const {
  absl::MutexLock lock(&hashes_mutex_);
  const auto kept = std::ranges::find(hashes_, revision, &HashResult::revision);
  if (kept == hashes_.end()) return std::nullopt;
  HashResult result = *kept;
  result.current_revision = current_revision();
  return result;
}

bool StoreImpl::IsBeingKept(int64_t revision) {
  absl::MutexLock hashing(&hashing_mutex_);
  if (hashing_ && hashing_->what.at == revision) return true;
  absl::MutexLock lock(&hashes_mutex_);
  return to_hash_ && to_hash_->at == revision;
}

absl::StatusOr<HashResult> StoreImpl::Hash(int64_t revision) {
  const MonotonicTime start = clock_ == nullptr ? MonotonicTime() : clock_->Now();
  if (revision < 0) {
    // etcd takes it, and finds nothing that old.
    return HashResult{.hash = Crc32c(0, backend::BucketName(backend::Bucket::kKey)),
                      .revision = revision,
                      .compact_revision = compact_revision(),
                      .current_revision = current_revision()};
  }
  while (IsBeingKept(revision)) KVORUM_RETURN_IF_ERROR(HashCompactionStep().status());
  if (const std::optional<HashResult> kept = KeptHash(revision)) return *kept;
  for (;;) {
    HashResult result;
    Hashing hashing;
    {
      absl::ReaderMutexLock lock(&mutex_);
      hashing.what.generation = generation_.load();
      result.current_revision = current_revision();
      result.compact_revision = compact_revision();
      result.revision = revision == 0 ? result.current_revision : revision;
      KVORUM_RETURN_IF_ERROR(CheckReadable(result.revision, result.current_revision));
    }
    hashing.what.at = result.revision;
    hashing.what.compacted = result.compact_revision;
    absl::StatusOr<bool> more = true;
    while (more.ok() && *more) more = HashStep(&hashing);
    if (absl::IsAborted(more.status())) continue;
    KVORUM_RETURN_IF_ERROR(more.status());
    result.hash = hashing.crc;
    if (clock_ != nullptr) metrics_.hash_duration.Observe(clock_->Now() - start);
    return result;
  }
}

Store::HashSteps StoreImpl::BeginHash() {
  const ToHash what{
      .at = current_revision(), .compacted = compact_revision(), .generation = generation_.load()};
  return [this, hashing = Hashing{.what = what}]() mutable -> absl::StatusOr<std::optional<uint32_t>> {
    KVORUM_ASSIGN_OR_RETURN(const bool more, HashStep(&hashing));
    return more ? std::nullopt : std::optional(hashing.crc);
  };
}

absl::StatusOr<bool> StoreImpl::HashCompactionStep() {
  absl::MutexLock hashing(&hashing_mutex_);
  if (!hashing_) {
    absl::MutexLock lock(&hashes_mutex_);
    if (!to_hash_) return false;
    hashing_ = Hashing{.what = *std::exchange(to_hash_, std::nullopt)};
  }
  const absl::StatusOr<bool> more = HashStep(&*hashing_);
  if (more.ok() && *more) return true;
  const ToHash what = hashing_->what;
  const uint32_t crc = hashing_->crc;
  hashing_.reset();
  if (absl::IsAborted(more.status())) return false;  // another database is there
  KVORUM_RETURN_IF_ERROR(more.status());
  absl::MutexLock lock(&hashes_mutex_);
  if (!Stands(what)) return false;
  hashes_.push_front({.hash = crc, .revision = what.at, .compact_revision = what.compacted});
  if (hashes_.size() > kCompactionHashes) hashes_.pop_back();
  KVORUM_LOG(*logger_, kInfo, "storing new hash", {"hash", uint64_t{crc}}, {"revision", what.at},
             {"compact-revision", what.compacted});
  return false;
}

std::vector<HashResult> StoreImpl::compaction_hashes() const {
  absl::MutexLock lock(&hashes_mutex_);
  return {hashes_.begin(), hashes_.end()};
}

}  // namespace kvorum::mvcc
