#include "store/backend/lmdb_view.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "base/status.h"
#include "store/backend/backend_format.h"
#include "store/backend/compressed_record.h"
#include "store/backend/records.h"
#include "store/backend/summaries.h"
#include "store/backend/tree_pages.h"

namespace kvorum::backend {

LmdbView::LmdbView(ViewOwner& owner, std::shared_ptr<const DatabaseState> state, absl::StatusOr<MDB_txn*> txn,
                   uint64_t sequence)
    : owner_(owner),
      state_(std::move(state)),
      txn_(std::move(txn)),
      sequence_(sequence),
      appended_to_last_(state_->buffers.back()->appended()) {}

LmdbView::~LmdbView() {
  key_cursor_.reset();
  if (txn_.ok()) state_->env->EndRead(*txn_);
  const DatabaseState* state = state_.get();
  state_.reset();
  owner_.ViewClosed(state);
}

size_t LmdbView::AppendedTo(size_t i) const {
  return i + 1 == state_->buffers.size() ? appended_to_last_ : state_->buffers[i]->appended();
}

std::string_view LmdbView::FirstAppended() const {
  for (size_t i = 0; i < state_->buffers.size(); ++i) {
    if (AppendedTo(i) > 0) return state_->buffers[i]->append_log().at(0).key.view();
  }
  return {};
}

absl::StatusOr<std::optional<std::string_view>> LmdbView::Get(Bucket bucket, std::string_view key) {
  KVORUM_ASSIGN_OR_RETURN(const std::optional<Located> located, Locate(bucket, key));
  if (!located) return std::nullopt;
  if (located->checked) return located->value;
  return Open(bucket, key, located->value);
}

absl::StatusOr<std::optional<Located>> LmdbView::Locate(Bucket bucket, std::string_view key) {
  if (!txn_.ok()) return Noted(txn_.status());
  for (size_t i = state_->buffers.size(); i-- > 0;) {
    const Finding finding = state_->buffers[i]->Find(bucket, key, sequence_, AppendedTo(i));
    if (finding.kind == Finding::Kind::kDeleted) return std::nullopt;
    if (finding.kind == Finding::Kind::kPresent) return Located{.value = finding.value};
    if (finding.kind != Finding::Kind::kMaybePacked) continue;
    std::optional<Located> packed;
    state_->buffers[i]->append_log().ForEach(key, AppendedTo(i),
                                             [&](std::string_view next, std::string_view value) {
                                               if (next == key)
                                                 packed = Located{.value = Keep(std::string(value))};
                                               return false;
                                             });
    return packed;
  }
  absl::StatusOr<std::optional<Located>> located = LocateStored(bucket, key);
  if (!located.ok()) return Noted(located.status());
  return located;
}

bool LmdbView::MayBeBuffered(std::string_view key) const {
  for (size_t i = 0; i < state_->buffers.size(); ++i) {
    if (state_->buffers[i]->Find(Bucket::kKey, key, sequence_, AppendedTo(i)).kind != Finding::Kind::kUnknown)
      return true;
  }
  return false;
}

absl::Status LmdbView::LocateScattered(std::span<const std::string_view> keys,
                                       std::span<std::optional<Located>> records) {
  if (!txn_.ok()) return Noted(txn_.status());
  SearchTogether(state_->env->TableOf(*txn_, Bucket::kKey), keys, records);
  for (size_t i = 0; i < keys.size(); ++i) {
    if (records[i] && !MayBeBuffered(keys[i])) continue;
    KVORUM_ASSIGN_OR_RETURN(records[i], Locate(Bucket::kKey, keys[i]));
  }
  return absl::OkStatus();
}

absl::Status LmdbView::Noted(absl::Status status) {
  if (absl::IsDataLoss(status)) owner_.ReportCorruption(status);
  return status;
}

absl::StatusOr<std::optional<Located>> LmdbView::LocateStored(Bucket bucket, std::string_view key) {
  const Table table = state_->env->TableOf(*txn_, bucket);
  // A long range asks for many revisions, most of them written close together.
  if (bucket == Bucket::kKey && std::exchange(reads_keys_, true)) {
    if (!key_cursor_) key_cursor_.emplace(table);
    return key_cursor_->Locate(key);
  }
  return LocateRecord(table, key);
}

absl::Status LmdbView::Check(Bucket bucket, std::string_view key, std::string_view value) {
  absl::Status status = CheckRecord(state_->env->TableOf(*txn_, bucket), key, value);
  return status.ok() ? status : Noted(std::move(status));
}

absl::StatusOr<std::string_view> LmdbView::Decompress(Bucket bucket, std::string_view key,
                                                      std::string_view value, std::string& buffer) {
  if (!CompressedRecord::Is(value)) return value;
  absl::StatusOr<std::string_view> record =
      DecompressRecord(state_->env->TableOf(*txn_, bucket), key, value, buffer);
  if (!record.ok()) return Noted(record.status());
  return record;
}

size_t LmdbView::PlainSize(std::string_view value) const {
  return state_->env->compression().is_used() ? CompressedRecord::PlainSize(value) : value.size();
}

std::optional<std::string_view> LmdbView::SummaryOf(std::string_view key, std::string_view value) {
  // Verifying a shorter record takes less time than finding its summary.
  if (value.size() < 2 * kSummarizedBytes) return std::nullopt;
  return FindSummary(state_->env->TableOf(*txn_, Bucket::kKey), key, value.size());
}

std::optional<uint32_t> LmdbView::ChecksumOf(std::string_view value) const {
  if (value.data() != scanned_from_file_) return std::nullopt;
  return StoredChecksum(value);
}

ColdValues LmdbView::FindCold(std::span<const std::string_view> values) {
  return state_->env->FindCold(values);
}

absl::Status LmdbView::Scan(Bucket bucket, std::string_view from, std::string_view to, Visit visit) {
  return ScanAs(Values::kWhole, bucket, from, to, visit);
}

absl::Status LmdbView::ScanStored(Bucket bucket, std::string_view from, Visit visit) {
  return ScanAs(Values::kStored, bucket, from, "", visit);
}

absl::Status LmdbView::ScanAs(Values values, Bucket bucket, std::string_view from, std::string_view to,
                              Visit visit) {
  if (!txn_.ok()) return Noted(txn_.status());
  if (!to.empty() && from >= to) return absl::OkStatus();
  if (bucket == Bucket::kKey && from.empty()) {
    KVORUM_RETURN_IF_ERROR(
        Noted(state_->env->compression().CheckDictionaries(state_->env->TableOf(*txn_, bucket))));
  }
  const bool only_appended =
      bucket == Bucket::kKey && std::all_of(state_->buffers.begin(), state_->buffers.end(),
                                            [](const auto& b) { return b->ordered(Bucket::kKey).empty(); });
  // No page is read then, and checking pages takes far longer than a short scan.
  if (const std::string_view appended = FirstAppended();
      only_appended && !appended.empty() && from >= appended)
    return Noted(ScanAppended(values, from, to, visit));
  std::string_view last = to;
  const auto visit_and_note = [&](std::string_view key, std::string_view value) {
    const bool more = visit(key, value);
    if (!more) last = key;
    return more;
  };
  const std::string first(from);  // `visit` may change what `from` shows
  KVORUM_RETURN_IF_ERROR(Noted(only_appended ? ScanAppended(values, from, to, visit_and_note)
                                             : ScanMerged(values, bucket, from, to, visit_and_note)));
  return Noted(CheckPages(bucket, first, last));
}

absl::Status LmdbView::CheckPages(Bucket bucket, std::string_view first, std::string_view last) {
  LivePages pages = state_->env->PagesOf(*txn_);
  KVORUM_RETURN_IF_ERROR(state_->env->CheckRoots(pages));
  return pages.CheckRange(bucket, first, last);
}

absl::Status LmdbView::ScanSummaries(std::string_view from, Visit visit) {
  if (!txn_.ok()) return txn_.status();
  for (size_t i = 0; i < state_->buffers.size(); ++i) {
    const bool has_keys = AppendedTo(i) > 0 || !state_->buffers[i]->ordered(Bucket::kKey).empty();
    if (has_keys) return Scan(Bucket::kKey, from, "", visit);
  }
  return Noted(ScanStoredSummaries(from, visit));
}

/// Needs no check of the pages: it follows that of the whole file.
absl::Status LmdbView::ScanStoredSummaries(std::string_view from, Visit visit) {
  const Table keys = state_->env->TableOf(*txn_, Bucket::kKey);
  ReadAround read_around(keys);
  RecordCursor cursor(keys, Values::kSummaries);
  KVORUM_RETURN_IF_ERROR(cursor.Seek(from));
  while (cursor.valid() && visit(cursor.key(), cursor.value())) {
    read_around.Count(cursor.value().size(), cursor.record_bytes());
    KVORUM_RETURN_IF_ERROR(cursor.Next());
  }
  return absl::OkStatus();
}

absl::Status LmdbView::ScanAppended(Values values, std::string_view from, std::string_view to, Visit visit) {
  // Appended records are above everything older. LMDB may have some of them by now: the buffers give them.
  const std::string_view appended = FirstAppended();
  const std::string_view stored_end = to.empty() || (!appended.empty() && appended < to) ? appended : to;
  if (stored_end.empty() || from < stored_end) {
    RecordCursor cursor(state_->env->TableOf(*txn_, Bucket::kKey), values);
    KVORUM_RETURN_IF_ERROR(cursor.Seek(from));
    while (cursor.valid() && (stored_end.empty() || cursor.key() < stored_end)) {
      if (values == Values::kStored && cursor.key().size() <= kMaxPlainKeyBytes)
        scanned_from_file_ = cursor.value().data();
      if (!visit(cursor.key(), cursor.value())) return absl::OkStatus();
      KVORUM_RETURN_IF_ERROR(cursor.Next());
    }
  }
  for (size_t i = 0; i < state_->buffers.size(); ++i) {
    const auto visit_in_range = [&](std::string_view key, std::string_view value) {
      return (to.empty() || key < to) && visit(key, value);
    };
    if (!state_->buffers[i]->append_log().ForEach(from, AppendedTo(i), visit_in_range)) break;
  }
  return absl::OkStatus();
}

absl::Status LmdbView::ScanMerged(Values values, Bucket bucket, std::string_view from, std::string_view to,
                                  Visit visit) {
  std::map<std::string_view, Finding> overlay;
  for (size_t i = 0; i < state_->buffers.size(); ++i) {
    const WriteBuffer& buffer = *state_->buffers[i];
    if (bucket == Bucket::kKey) {
      buffer.append_log().ForEach(from, AppendedTo(i), [&](std::string_view key, std::string_view value) {
        if (!to.empty() && key >= to) return false;
        overlay.insert_or_assign(key,
                                 Finding{.kind = Finding::Kind::kPresent, .value = Keep(std::string(value))});
        return true;
      });
    }
    buffer.ordered(bucket).Overlay(from, to, sequence_, overlay);
  }
  RecordCursor cursor(state_->env->TableOf(*txn_, bucket), values);
  KVORUM_RETURN_IF_ERROR(cursor.Seek(from));
  auto buffered = overlay.begin();
  while (cursor.valid() || buffered != overlay.end()) {
    const bool stored_first = cursor.valid() && (buffered == overlay.end() || cursor.key() < buffered->first);
    if (stored_first) {
      if (!to.empty() && cursor.key() >= to) return absl::OkStatus();
      if (!visit(cursor.key(), cursor.value())) return absl::OkStatus();
      KVORUM_RETURN_IF_ERROR(cursor.Next());
      continue;
    }
    if (cursor.valid() && cursor.key() == buffered->first) KVORUM_RETURN_IF_ERROR(cursor.Next());
    if (buffered->second.kind == Finding::Kind::kPresent && !visit(buffered->first, buffered->second.value)) {
      return absl::OkStatus();
    }
    ++buffered;
  }
  return absl::OkStatus();
}

}  // namespace kvorum::backend
