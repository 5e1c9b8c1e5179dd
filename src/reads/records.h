#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "reads/record_piece.h"

namespace kvorum::reads {

/// The records of a range, encoded as the field RangeResponse.kvs. No byte of a record comes out before its
/// checksum was checked. They keep pages of the database in use, so they should not be kept for long. Not
/// thread-safe; may move between threads.
class Records {
 public:
  /// In bytes.
  size_t size() const { return size_; }
  /// Whether all were checked already, which is so for short answers.
  bool checked() const { return checked_; }
  /// Copies all of them, and returns the byte after them. REQUIRES: checked()
  char* CopyTo(char* out) const;
  /// Copies the next `bytes`. Checks and decompresses each record just before, so that it passes through the
  /// processor once, and releases what was copied. Errors: DataLoss. REQUIRES: so many are left
  absl::Status Read(char* out, size_t bytes);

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
  bool checked_ = true;
  // Where Read goes on.
  size_t piece_ = 0;
  size_t record_ = 0;
  std::string_view current_;
  std::string decompressed_;  // too long to move with this
  size_t offset_ = 0;         // in keys_, or in the record with its tag and length
};

/// A RangeResponse without its header, or a part of one.
struct RangeAnswer {
  Records records;
  int64_t revision = 0;  ///< the store's, when the read began
  int64_t count = 0;     ///< of all keys in the range
  bool more = false;
  bool last = true;  ///< no part follows
};

}  // namespace kvorum::reads
