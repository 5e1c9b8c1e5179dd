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
  count_ += piece.count;
  checked_ = false;
  pieces_.push_back(std::move(piece));
}

void Records::AddChecked(std::vector<std::string_view> records, bool keys_only) {
  count_ += records.size();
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

absl::StatusOr<size_t> Records::VisitKeysLeft(absl::FunctionRef<bool(std::string_view key)> visit) {
  size_t read_of_first = offset_;
  wire::Reader keys(keys_);
  size_t begin = 0;
  for (wire::Field field; keys.Next(&field);) {
    const auto end = static_cast<size_t>(field.bytes.data() - keys_.data()) + field.bytes.size();
    if (begin <= offset_) read_of_first = offset_ - begin;
    if (end > offset_ && !visit(apply::ParseRecord(field.bytes).key)) break;
    begin = end;
  }
  for (; piece_ < pieces_.size(); ++piece_, record_ = 0) {
    for (const RecordPiece& piece = pieces_[piece_]; record_ < piece.count; ++record_) {
      KVORUM_ASSIGN_OR_RETURN(const std::string_view record, piece.found.Read(record_, decompressed_));
      if (!visit(apply::ParseRecord(record).key)) return read_of_first;
    }
  }
  return read_of_first;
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
    char buffer[16];
    const std::string_view frame(buffer, PutFrame(buffer, record) - buffer);
    const size_t copied = std::min(bytes, frame.size() + record.size() - offset_);
    if (out != nullptr) {
      const size_t head = offset_ < frame.size() ? frame.copy(out, copied, offset_) : 0;
      if (head < copied) record.copy(out + head, copied - head, offset_ + head - frame.size());
      out += copied;
    }
    bytes -= copied;
    offset_ += copied;
    if (offset_ < frame.size() + record.size()) continue;
    offset_ = 0;
    ++record_;
  }
  return absl::OkStatus();
}

}  // namespace kvorum::reads
