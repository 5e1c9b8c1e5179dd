#include "store/backend/memory_backend.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <deque>
#include <iterator>
#include <limits>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/check.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "store/backend/backend_format.h"
#include "store/backend/compressed_record.h"
#include "store/backend/compressor.h"
#include "store/backend/memory_table.h"
#include "store/backend/offered_values.h"

namespace kvorum::backend {
namespace {

/// Views, what was committed and what is current share a table until it is changed.
using Tables = std::array<std::shared_ptr<MemoryTable>, kBucketCount>;
using Done = absl::AnyInvocable<void(absl::Status)>;

Tables NewTables() {
  Tables tables;
  for (std::shared_ptr<MemoryTable>& table : tables) table = std::make_shared<MemoryTable>();
  return tables;
}

MemoryTable& Own(Tables& tables, Bucket bucket) { return Unshare(tables[static_cast<size_t>(bucket)]); }

/// Shared by a backend, its views, and those that are made of it by a crash.
struct Compression {
  static constexpr uint64_t kFirstBytes = 64 << 10;
  Dictionaries dictionaries;
  Compressor compressor{&dictionaries, kFirstBytes};
};

struct MemoryCompression final : RecordCompression {
  explicit MemoryCompression(const Compression* state) : shared(state) {}

  bool is_enabled() const override { return enabled.load(); }
  void SetEnabled(std::optional<bool> is_on) override { enabled.store(is_on == true); }
  NewestDictionary newest_dictionary() const override {
    return shared == nullptr ? NewestDictionary() : shared->dictionaries.newest();
  }
  void Offer(const Bytes& entry, const compression::SharedValues& values) override {
    offered = {.entry = entry, .values = values};
  }

  const Compression* const shared;  // may be null
  std::atomic<bool> enabled{false};
  OfferedValues offered;  // the writer's
};

class MemoryView final : public ReadView {
 public:
  MemoryView(std::shared_ptr<const Tables> tables, std::shared_ptr<const Compression> compression)
      : tables_(std::move(tables)), compression_(std::move(compression)) {}

  absl::StatusOr<std::optional<std::string_view>> Get(Bucket bucket, std::string_view key) override {
    KVORUM_ASSIGN_OR_RETURN(const std::optional<Located> located, Locate(bucket, key));
    if (!located) return std::nullopt;
    if (located->checked) return located->value;
    return Open(bucket, key, located->value);
  }

  absl::StatusOr<std::optional<Located>> Locate(Bucket bucket, std::string_view key) override {
    const Bytes* const value = (*tables_)[static_cast<size_t>(bucket)]->Find(key);
    if (value == nullptr) return std::nullopt;
    return Located{.value = value->view(), .checked = !IsCompressed(bucket, value->view())};
  }

  absl::StatusOr<std::string_view> Decompress(Bucket bucket, std::string_view, std::string_view value,
                                              std::string& buffer) override {
    if (!IsCompressed(bucket, value)) return value;
    return compression_->dictionaries.Decompress(value, buffer);
  }

  size_t PlainSize(std::string_view value) const override {
    return IsCompressed(Bucket::kKey, value) ? CompressedRecord::PlainSize(value) : value.size();
  }

  absl::Status Scan(Bucket bucket, std::string_view from, std::string_view to,
                    absl::FunctionRef<bool(std::string_view, std::string_view)> visit) override {
    absl::StatusOr<std::string_view> value = "";
    (*tables_)[static_cast<size_t>(bucket)]->Scan(from, to, [&](const MemoryTable::Record& record) {
      value = Decompress(bucket, record.key.view(), record.value.view(), scanned_);
      return value.ok() && visit(record.key.view(), *value);
    });
    return value.status();
  }

  absl::Status ScanStored(Bucket bucket, std::string_view from,
                          absl::FunctionRef<bool(std::string_view, std::string_view)> visit) override {
    (*tables_)[static_cast<size_t>(bucket)]->Scan(from, "", [&](const MemoryTable::Record& record) {
      return visit(record.key.view(), record.value.view());
    });
    return absl::OkStatus();
  }

  compression::SharedDictionary dictionary(size_t number) const override {
    return compression_ == nullptr ? nullptr : compression_->dictionaries.at(number);
  }

 private:
  bool IsCompressed(Bucket bucket, std::string_view value) const {
    return compression_ != nullptr && bucket == Bucket::kKey && CompressedRecord::Is(value);
  }

  const std::shared_ptr<const Tables> tables_;
  const std::shared_ptr<const Compression> compression_;  // may be null
  std::string scanned_;
};

/// What a change of an entry that has no end yet took away; null: nothing was there.
struct Undo {
  Bucket bucket;
  Bytes key;
  Bytes value;
};

/// What is to be committed when the log reaches as far.
struct Sealed {
  Tables tables;
  AppliedPosition position;
  std::vector<Done> waiting;
};

class MemoryBackendImpl final : public MemoryBackend {
 public:
  MemoryBackendImpl(Tables tables, AppliedPosition applied, std::shared_ptr<Compression> compression)
      : compression_(std::move(compression)),
        current_(tables),
        committed_(std::move(tables)),
        committed_position_(applied),
        applied_(applied) {
    CountLocked();
  }

  void BeginEntry() override {
    absl::MutexLock lock(&mutex_);
    KVORUM_CHECK(!in_entry_, "an entry inside an entry");
    in_entry_ = true;
  }

  void EndEntry(AppliedPosition position) override {
    std::vector<Done> done;
    {
      absl::MutexLock lock(&mutex_);
      KVORUM_CHECK(in_entry_, "the end of no entry");
      KVORUM_CHECK(position.index >= applied_.index, "applied {} after {}", position.index, applied_.index);
      in_entry_ = false;
      control_.offered = {};
      applied_ = position;
      applied_more_ = true;
      undo_.clear();
      if (!waiting_.empty()) done = CommitLocked(std::exchange(waiting_, {}));
    }
    for (Done& d : done) d(absl::OkStatus());
  }

  RecordCompression& compression() const override { return control_; }

  void Put(Bucket bucket, std::string_view key, Bytes value) override {
    absl::MutexLock lock(&mutex_);
    ChangeLocked(bucket, Bytes::Copy(key),
                 value.is_null() ? Bytes::Copy("") : Stored(bucket, std::move(value)));
  }

  void Delete(Bucket bucket, std::string_view key) override {
    absl::MutexLock lock(&mutex_);
    ChangeLocked(bucket, Bytes::Copy(key), Bytes());
  }

  std::unique_ptr<ReadView> NewReadView() override {
    absl::MutexLock lock(&mutex_);
    if (shown_ == nullptr) shown_ = std::make_shared<const Tables>(current_);
    return std::make_unique<MemoryView>(shown_, compression_);
  }

  void LogReaches(uint64_t index) override {
    std::vector<Done> done;
    {
      absl::MutexLock lock(&mutex_);
      log_end_ = index;
      while (!sealed_.empty() && sealed_.front().position.index <= log_end_) {
        Sealed sealed = std::move(sealed_.front());
        sealed_.pop_front();
        committed_ = std::move(sealed.tables);
        committed_position_ = sealed.position;
        std::move(sealed.waiting.begin(), sealed.waiting.end(), std::back_inserter(done));
      }
    }
    for (Done& d : done) d(absl::OkStatus());
  }

  AppliedPosition applied() const override {
    absl::MutexLock lock(&mutex_);
    return applied_;
  }

  AppliedPosition committed() const override {
    absl::MutexLock lock(&mutex_);
    return committed_position_;
  }

  void Commit(Done done) override {
    std::vector<Done> waiting;
    waiting.push_back(std::move(done));
    {
      absl::MutexLock lock(&mutex_);
      if (in_entry_) {
        waiting_.push_back(std::move(waiting[0]));
        return;
      }
      waiting = CommitLocked(std::move(waiting));
    }
    for (Done& d : waiting) d(absl::OkStatus());
  }

  Sizes sizes() const override {
    absl::MutexLock lock(&mutex_);
    return {
        .total_bytes = total_, .in_use_bytes = in_use_, .file_bytes = total_, .free_bytes = total_ - in_use_};
  }

  void Replace(std::unique_ptr<ReadView> content, AppliedPosition position, Done done) override {
    Tables tables = NewTables();
    absl::Status status;
    for (size_t i = 0; i < kBucketCount && status.ok(); ++i) {
      status =
          content->Scan(static_cast<Bucket>(i), "", "", [&](std::string_view key, std::string_view value) {
            tables[i]->Put(Bytes::Copy(key), Stored(static_cast<Bucket>(i), Bytes::Copy(value)));
            return true;
          });
    }
    content.reset();
    std::vector<Done> waiting;
    if (status.ok()) waiting = TakeReplacement(std::move(tables), position);
    for (Done& d : waiting) d(absl::OkStatus());
    done(status);
  }
  void Defragment(Done done) override {
    {
      absl::MutexLock lock(&mutex_);
      total_ = in_use_;
    }
    done(absl::OkStatus());
  }

  absl::Status Close() override {
    CommitNow();
    return absl::OkStatus();
  }

  void CommitNow() override {
    absl::MutexLock lock(&mutex_);
    CommitLocked({});
  }

  std::unique_ptr<MemoryBackend> Crash() override {
    absl::MutexLock lock(&mutex_);
    return std::make_unique<MemoryBackendImpl>(committed_, committed_position_, compression_);
  }

 private:
  Bytes Stored(Bucket bucket, Bytes value) {
    if (compression_ == nullptr || bucket != Bucket::kKey) return value;
    const auto offered = control_.offered.values == nullptr ? nullptr : control_.offered.Find(value.view());
    const std::string_view stored = compression_->compressor.Compress(value.view(), offered.get());
    return stored.data() == value.data() ? std::move(value) : Bytes::Copy(stored);
  }

  static int64_t RecordSize(std::string_view key, const Bytes& value) {
    return static_cast<int64_t>(key.size() + value.size());
  }

  /// Committed when this returns; before, nothing of it is. Gives those who waited for a commit of what was
  /// there.
  std::vector<Done> TakeReplacement(Tables tables, AppliedPosition position) {
    absl::MutexLock lock(&mutex_);
    KVORUM_CHECK(!in_entry_, "an entry while the database is replaced");
    shown_.reset();
    current_ = std::move(tables);
    applied_ = position;
    total_ = 0;
    CountLocked();
    applied_more_ = true;
    std::vector<Done> waiting;
    for (Sealed& sealed : std::exchange(sealed_, {})) {
      std::move(sealed.waiting.begin(), sealed.waiting.end(), std::back_inserter(waiting));
    }
    log_end_ = std::max(log_end_, position.index);  // the log begins there
    return CommitLocked(std::move(waiting));
  }

  void CountLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    in_use_ = 0;
    for (const std::shared_ptr<MemoryTable>& table : current_) {
      table->Scan("", "", [this](const MemoryTable::Record& record) ABSL_NO_THREAD_SAFETY_ANALYSIS {
        in_use_ += RecordSize(record.key.view(), record.value);
        return true;
      });
    }
    total_ = std::max(total_, in_use_);
  }

  /// A null value deletes.
  void ChangeLocked(Bucket bucket, Bytes key, Bytes value) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    shown_.reset();
    MemoryTable& table = Own(current_, bucket);
    if (!value.is_null()) in_use_ += RecordSize(key.view(), value);
    Bytes before = value.is_null() ? table.Remove(key.view()) : table.Put(key, std::move(value));
    if (!before.is_null()) in_use_ -= RecordSize(key.view(), before);
    total_ = std::max(total_, in_use_);
    if (in_entry_) undo_.push_back({bucket, std::move(key), std::move(before)});
  }

  /// Everything but what belongs to an entry that has no end yet. Gives `waiting` back, or keeps them where
  /// the log does not reach as far yet.
  std::vector<Done> CommitLocked(std::vector<Done> waiting) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    AppliedPosition position = committed_position_;
    if (!sealed_.empty()) position = sealed_.back().position;
    if (std::exchange(applied_more_, false)) {
      if (!IsPlanted(PlantedBug::kPositionNotCommitted)) position = applied_;
      ChangeLocked(Bucket::kMeta, Bytes::Copy(kConsistentIndexKey), BigEndian64(applied_.index));
      ChangeLocked(Bucket::kMeta, Bytes::Copy(kTermKey), BigEndian64(applied_.term));
      if (in_entry_) undo_.resize(undo_.size() - 2);
    }
    Tables tables = current_;
    for (auto undo = undo_.rbegin(); undo != undo_.rend(); ++undo) {
      MemoryTable& table = Own(tables, undo->bucket);
      undo->value.is_null() ? table.Remove(undo->key.view()) : table.Put(undo->key, undo->value);
    }
    if (position.index > log_end_ && !IsPlanted(PlantedBug::kDatabaseAheadOfLog)) {
      sealed_.push_back({std::move(tables), position, std::move(waiting)});
      return {};
    }
    committed_ = std::move(tables);
    committed_position_ = position;
    return waiting;
  }

  const std::shared_ptr<Compression> compression_;  // may be null
  mutable MemoryCompression control_{compression_.get()};
  mutable absl::Mutex mutex_;
  Tables current_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const Tables> shown_ ABSL_GUARDED_BY(mutex_);  ///< current_, for views; null: none had it
  Tables committed_ ABSL_GUARDED_BY(mutex_);
  AppliedPosition committed_position_ ABSL_GUARDED_BY(mutex_);
  AppliedPosition applied_ ABSL_GUARDED_BY(mutex_);
  uint64_t log_end_ ABSL_GUARDED_BY(mutex_) = std::numeric_limits<uint64_t>::max();
  std::deque<Sealed> sealed_ ABSL_GUARDED_BY(mutex_);
  bool applied_more_ ABSL_GUARDED_BY(mutex_) = false;  ///< than was sealed or committed
  bool in_entry_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Undo> undo_ ABSL_GUARDED_BY(mutex_);     ///< of the open entry
  std::vector<Done> waiting_ ABSL_GUARDED_BY(mutex_);  ///< for the end of the entry
  int64_t in_use_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t total_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace

std::unique_ptr<MemoryBackend> MemoryBackend::Create() {
  return std::make_unique<MemoryBackendImpl>(NewTables(), AppliedPosition{}, nullptr);
}

std::unique_ptr<MemoryBackend> MemoryBackend::CreateCompressing() {
  return std::make_unique<MemoryBackendImpl>(NewTables(), AppliedPosition{}, std::make_shared<Compression>());
}

}  // namespace kvorum::backend
