#include "store/reads/records.h"

#include <algorithm>
#include <cstring>
#include <span>
#include <utility>

#include "base/check.h"
#include "base/prefetch.h"
#include "base/status.h"
#include "base/wire.h"
#include "store/apply/range_view.h"
#include "store/mvcc/keys_only.h"

namespace kvorum::reads {
namespace {

/// How many records ahead to prefetch, and how much of each. After that, the processor has seen that the
/// record is read in order.
constexpr size_t kPrefetchRecords = 2;
constexpr size_t kPrefetchBytes = 2048;
constexpr size_t kPrefetchKeys = 8;

/// Writes the tag and the length that precede a record.
char* PutFrame(char* out, uint32_t field, std::string_view record) {
  *out++ = static_cast<char>(wire::Tag(field, wire::Type::kLength));
  return wire::PutVarint(out, record.size());
}

void CopyFramed(uint32_t field, std::string_view record, char* out) {
  std::memcpy(PutFrame(out, field, record), record.data(), record.size());
}

/// Fills `out` from `offset` on, which counts the tag and the length too.
void CopyPartOfFramed(uint32_t field, std::string_view record, size_t offset, std::span<char> out) {
  char buffer[16];
  const std::string_view frame(buffer, PutFrame(buffer, field, record) - buffer);
  const size_t head = offset < frame.size() ? frame.copy(out.data(), out.size(), offset) : 0;
  if (head < out.size()) record.copy(&out[head], out.size() - head, offset + head - frame.size());
}

}  // namespace

void Records::Add(RecordPiece piece, bool keys_only) {
  count_ += piece.count;
  if (keys_only) {
    for (size_t i = 0; i < piece.count; ++i) {
      if (i + kPrefetchKeys < piece.count) Prefetch(piece.found.records[i + kPrefetchKeys].data(), 1);
      apply::AppendKvField(keys_, field_, piece.found.records[i], keys_only);
    }
    size_ = keys_.size();
    return;
  }
  size_ += apply::KvFieldsSize(piece.found, piece.count, keys_only).value();
  checked_ = false;
  pieces_.push_back(std::move(piece));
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
      out = PutFrame(out, field_, record);
      std::memcpy(out, record.data(), record.size());
      out += record.size();
    }
  }
  return out;
}

absl::Status Records::Read(char* out, size_t bytes) {
  KVORUM_CHECK(bytes <= left(), "a read past the last record");
  read_ += bytes;
  if (keys_.empty()) return ReadFromPieces(out, bytes);
  if (out != nullptr) keys_.copy(out, bytes, offset_);
  offset_ += bytes;
  return absl::OkStatus();
}

size_t Records::held_bytes() const {
  // Checked records may be decompressed copies.
  if (checked_) return size_ + count_ * sizeof(std::string_view);
  return count_ * (sizeof(std::string_view) + sizeof(mvcc::Revision)) + decompressed_.capacity();
}

absl::StatusOr<Records::Cursor> Records::Stop() {
  Cursor cursor{.key = {}, .position = finished_, .read_bytes = offset_};
  wire::Reader keys(keys_);
  for (wire::Field field; keys.Next(&field); ++cursor.position) {
    const size_t end = keys_.size() - keys.rest().size();
    if (end > offset_) {
      cursor.key = apply::ParseRecord(field.bytes).key;
      return cursor;
    }
    cursor.read_bytes = offset_ - end;
  }
  for (; record_ == pieces_[piece_].count; record_ = 0) ++piece_;
  mvcc::RangeResult& found = pieces_[piece_].found;
  KVORUM_RETURN_IF_ERROR(mvcc::CheckWithoutValue(found, record_));
  cursor.key = apply::ParseRecord(found.records[record_]).key;
  return cursor;
}

absl::Status Records::ReadFromPieces(char* out, size_t bytes) {
  while (bytes > 0) {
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
    const size_t framed_bytes = 1 + wire::VarintSize(record.size()) + record.size();
    const size_t copied = std::min(bytes, framed_bytes - offset_);
    if (out != nullptr) {
      copied == framed_bytes ? CopyFramed(field_, record, out)
                             : CopyPartOfFramed(field_, record, offset_, {out, copied});
      out += copied;
    }
    bytes -= copied;
    offset_ += copied;
    if (offset_ < framed_bytes) continue;
    offset_ = 0;
    ++record_;
    ++finished_;
  }
  return absl::OkStatus();
}

}  // namespace kvorum::reads
