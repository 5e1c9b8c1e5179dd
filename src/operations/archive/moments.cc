#include "operations/archive/moments.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/status.h"
#include "base/wire.h"
#include "store/apply/find_time.h"

namespace kvorum::archive {
namespace {

constexpr int64_t kSecond = 1000;
constexpr size_t kCrcBytes = 4;

/// Appends one record: its length, its checksum, and the note as a Protocol Buffer.
void AppendNote(std::string& out, const Moments::Note& note) {
  std::string payload;
  wire::AppendUint(payload, 1, note.index);
  wire::AppendUint(payload, 2, static_cast<uint64_t>(note.revision));
  wire::AppendUint(payload, 3, static_cast<uint64_t>(note.unix_ms));
  if (!note.user.empty()) wire::AppendBytes(payload, 4, note.user);
  const uint32_t crc = Crc32c(0, payload);
  wire::AppendVarint(out, payload.size());
  for (size_t i = 0; i < kCrcBytes; ++i) out.push_back(static_cast<char>(crc >> (8 * i)));
  out += payload;
}

/// Parses the valid notes at the start of `content`, and sets `*end` to the offset after the last one.
std::deque<Moments::Note> ParseNotes(std::string_view content, size_t* end) {
  std::deque<Moments::Note> notes;
  *end = 0;
  while (true) {
    size_t at = *end;
    uint64_t size = 0;
    for (int shift = 0; at < content.size() && shift < 28; shift += 7) {
      const auto byte = static_cast<uint8_t>(content[at++]);
      size |= static_cast<uint64_t>(byte & 0x7f) << shift;
      if ((byte & 0x80) == 0) break;
    }
    if (size == 0 || content.size() < at + kCrcBytes + size) return notes;
    uint32_t crc = 0;
    for (size_t i = 0; i < kCrcBytes; ++i)
      crc |= static_cast<uint32_t>(static_cast<uint8_t>(content[at + i])) << (8 * i);
    const std::string_view payload = content.substr(at + kCrcBytes, size);
    if (Crc32c(0, payload) != crc) return notes;
    Moments::Note note;
    wire::Reader reader(payload);
    for (wire::Field field; reader.Next(&field);) {
      if (field.number == 1) note.index = field.varint;
      if (field.number == 2) note.revision = static_cast<int64_t>(field.varint);
      if (field.number == 3) note.unix_ms = static_cast<int64_t>(field.varint);
      if (field.number == 4) note.user = field.bytes;
    }
    notes.push_back(std::move(note));
    *end = at + kCrcBytes + size;
  }
}

}  // namespace

Moments::Moments(Env* env, std::string path, Logger* logger)
    : env_(*env), path_(std::move(path)), logger_(*logger) {
  const absl::StatusOr<std::string> content = env_.ReadFile(path_);
  if (!content.ok()) return;
  size_t end = 0;
  const absl::MutexLock lock(&mutex_);
  notes_ = ParseNotes(*content, &end);
  rewrite_ = end != content->size();
}

void Moments::Add(uint64_t index, int64_t revision, int64_t unix_seconds, std::string_view user) {
  const int64_t unix_ms = unix_seconds * kSecond;
  const absl::MutexLock lock(&mutex_);
  if (!notes_.empty()) {
    const Note& last = notes_.back();
    if (index < last.index || revision < last.revision) return;
    if (unix_ms == last.unix_ms && user == last.user) return;
  }
  notes_.push_back({.index = index, .revision = revision, .unix_ms = unix_ms, .user = std::string(user)});
  AppendNote(unsaved_, notes_.back());
  if (notes_.size() > kMaxNotes) Thin();
}

void Moments::Thin() {
  std::deque<Note> kept;
  const size_t half = notes_.size() / 2;
  for (size_t i = 0; i < notes_.size(); ++i) {
    if (i >= half || i % 2 == 0) {
      kept.push_back(std::move(notes_[i]));
      continue;
    }
    // From now on, the previous note also covers this note's revisions.
    if (kept.back().user != notes_[i].user) kept.back().user.clear();
    if (notes_[i].unix_ms == 0) kept.back().unix_ms = 0;
  }
  notes_ = std::move(kept);
  rewrite_ = true;
}

void Moments::Save() {
  std::string unsaved;
  bool rewrite = false;
  {
    const absl::MutexLock lock(&mutex_);
    rewrite = std::exchange(rewrite_, false);
    unsaved = std::exchange(unsaved_, "");
    if (rewrite) {
      unsaved.clear();
      for (const Note& note : notes_) AppendNote(unsaved, note);
    }
  }
  if (unsaved.empty() && !rewrite) return;
  const auto write = [&]() -> absl::Status {
    if (rewrite) file_.reset();
    if (file_ == nullptr) {
      const auto how = rewrite ? Env::Create::kTruncate : Env::Create::kIfMissing;
      KVORUM_ASSIGN_OR_RETURN(file_, env_.OpenForWriting(path_, how));
      KVORUM_ASSIGN_OR_RETURN(const uint64_t size, file_->Size());
      KVORUM_RETURN_IF_ERROR(file_->Seek(size));
    }
    return file_->Append(unsaved);
  };
  const absl::Status written = write();
  if (written.ok()) return;
  KVORUM_LOG(logger_, kWarn, "failed to save the times and users of revisions", {"path", path_},
             {"error", written});
  file_.reset();
  const absl::MutexLock lock(&mutex_);
  rewrite_ = true;
}

std::optional<Moments::Note> Moments::OfRevision(int64_t revision) const {
  const absl::MutexLock lock(&mutex_);
  const auto later = std::ranges::upper_bound(notes_, revision, {}, &Note::revision);
  return later == notes_.begin() ? std::nullopt : std::optional(*std::prev(later));
}

absl::StatusOr<int64_t> Moments::RevisionAt(int64_t unix_seconds, int64_t now) const {
  std::vector<apply::Stamp> stamps;
  {
    const absl::MutexLock lock(&mutex_);
    for (const Note& note : notes_)
      stamps.push_back({.from = note.revision, .unix_seconds = note.unix_ms / kSecond});
  }
  return apply::RevisionAt(stamps, unix_seconds, now);
}

}  // namespace kvorum::archive
