#include "reads/records.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "apply/range_view.h"
#include "base/check.h"
#include "base/prefetch.h"
#include "base/status.h"
#include "base/wire.h"

namespace kvorum::reads {
namespace {

constexpr uint32_t kKvs = 2;

/// How many records ahead to prefetch, and how much of each. After that, the processor has seen that the
/// record is read in order.
constexpr size_t kPrefetchRecords = 2;
constexpr size_t kPrefetchBytes = 2048;

/// Writes the tag and the length that precede a record.
char* PutFrame(char* out, std::string_view record) {
  *out++ = static_cast<char>(wire::Tag(kKvs, wire::Type::kLength));
  return wire::PutVarint(out, record.size());
}

size_t EncodedSize(const RecordPiece& piece) {
  size_t size = 0;
  for (size_t i = 0; i < piece.count; ++i) {
    const size_t bytes = piece.found.SizeOf(i);
    size += 1 + wire::VarintSize(bytes) + bytes;
  }
  return size;
}

}  // namespace

void Records::Add(RecordPiece piece) {
  size_ += EncodedSize(piece);
  checked_ = false;
  pieces_.push_back(std::move(piece));
}

void Records::AddChecked(std::vector<std::string_view> records, bool keys_only) {
  if (keys_only) {
    for (const std::string_view record : records) apply::AppendKvField(keys_, kKvs, record, keys_only);
    size_ = keys_.size();
    return;
  }
  RecordPiece& piece = pieces_.emplace_back();
  piece.count = records.size();
  piece.found.records = std::move(records);
  piece.found.unchecked.resize(piece.count);
  size_ += EncodedSize(piece);
}

void Records::KeepAlive(std::unique_ptr<backend::ReadView> pin) {
  if (!pieces_.empty()) pieces_.emplace_back().found.pin = std::move(pin);
}

absl::Status Records::Check() {
  if (checked_) return absl::OkStatus();
  for (RecordPiece& piece : pieces_) {
    for (size_t i = 0; i < piece.count; ++i) KVORUM_RETURN_IF_ERROR(piece.found.Check(i));
  }
  checked_ = true;
  return absl::OkStatus();
}

char* Records::CopyTo(char* out) const {
  KVORUM_CHECK(checked_);
  out = std::ranges::copy(keys_, out).out;
  for (const RecordPiece& piece : pieces_) {
    for (const std::string_view record : piece.records()) {
      out = PutFrame(out, record);
      std::memcpy(out, record.data(), record.size());
      out += record.size();
    }
  }
  return out;
}

absl::Status Records::Read(char* out, size_t bytes) {
  if (keys_.empty()) return ReadFromPieces(out, bytes);
  KVORUM_CHECK(bytes <= keys_.size() - offset_, "a read past the last key");
  offset_ += keys_.copy(out, bytes, offset_);
  return absl::OkStatus();
}

absl::Status Records::ReadFromPieces(char* out, size_t bytes) {
  while (bytes > 0) {
    KVORUM_CHECK(piece_ < pieces_.size(), "a read past the last record");
    RecordPiece& piece = pieces_[piece_];
    if (record_ == piece.count) {
      piece = {};
      ++piece_;
      record_ = 0;
      continue;
    }
    if (offset_ == 0) {
      if (!checked_ && record_ + kPrefetchRecords < piece.count) {
        const std::string_view later = piece.found.records[record_ + kPrefetchRecords];
        Prefetch(later.data(), std::min(later.size(), kPrefetchBytes));
      }
      KVORUM_ASSIGN_OR_RETURN(current_, piece.found.Read(record_, decompressed_));
    }
    const std::string_view record = current_;
    char buffer[16];
    const std::string_view frame(buffer, PutFrame(buffer, record) - buffer);
    size_t copied = offset_ < frame.size() ? frame.copy(out, bytes, offset_) : 0;
    if (copied < bytes) copied += record.copy(out + copied, bytes - copied, offset_ + copied - frame.size());
    out += copied;
    bytes -= copied;
    offset_ += copied;
    if (offset_ < frame.size() + record.size()) continue;
    offset_ = 0;
    ++record_;
  }
  return absl::OkStatus();
}

}  // namespace kvorum::reads
