#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "reads/record_piece.h"

namespace kvorum::reads {

/// The records of a range, encoded as the field RangeResponse.kvs. No byte of a record comes out before its
/// checksum was checked. They keep pages of the database in use, so they should not be kept for long. Not
/// thread-safe; may move between threads.
class Records {
 public:
  /// In bytes.
  size_t size() const { return size_; }
  size_t left() const { return size_ - read_; }
  size_t count() const { return count_; }
  /// About how much memory they take, without the database's pages.
  size_t held_bytes() const;
  /// Whether all were checked already, which is so for short answers.
  bool checked() const { return checked_; }
  /// Copies all of them, and returns the byte after them. REQUIRES: checked()
  char* CopyTo(char* out) const;
  /// Copies the next `bytes`. Checks and decompresses each record just before, so that it passes through the
  /// processor once, and releases what was copied. Skips them if `out` is null. Errors: DataLoss. REQUIRES:
  /// so many are left
  absl::Status Read(char* out, size_t bytes);
  /// Visits the keys of the records that were not read to their end, until `visit` returns false. Returns how
  /// many bytes of the first one were read. Nothing may be read afterwards. Errors: DataLoss.
  absl::StatusOr<size_t> VisitKeysLeft(absl::FunctionRef<bool(std::string_view key)> visit);

  // For this folder. The records are all whole, or all without values.

  void Add(RecordPiece piece);
  /// Records that were checked. Whole ones are not copied: see KeepAlive.
  void AddChecked(std::vector<std::string_view> records, bool keys_only);
  /// Keeps `pin` until the records that were added before have been read.
  void KeepAlive(std::unique_ptr<backend::ReadView> pin);
  /// Errors: DataLoss.
  absl::Status Check();

 private:
  absl::Status ReadFromPieces(char* out, size_t bytes);

  std::string keys_;  // encoded records without values
  absl::InlinedVector<RecordPiece, 1> pieces_;
  size_t size_ = 0;
  size_t count_ = 0;
  size_t read_ = 0;
  bool checked_ = true;
  // Where Read goes on.
  size_t piece_ = 0;
  size_t record_ = 0;
  std::string_view current_;
  std::string decompressed_;  // too long to move with this
  size_t offset_ = 0;         // in keys_, or in the record with its tag and length
};

/// What it takes to read the records of an answer again.
struct RangeOrigin {
  mvcc::Store* store = nullptr;
  std::string_view range_end;  ///< points into the request
  int64_t revision = 0;
  bool keys_only = false;
  bool plain = false;  ///< as RangeReader::plain
};

/// A RangeResponse without its header, or a part of one.
struct RangeAnswer {
  Records records;
  int64_t revision = 0;  ///< the store's, when the read began
  int64_t count = 0;     ///< of all keys in the range
  bool more = false;
  bool last = true;         ///< no part follows
  RangeOrigin origin = {};  ///< of a whole answer
};

}  // namespace kvorum::reads
