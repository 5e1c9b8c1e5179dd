#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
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
  /// The first record that was not read to its end.
  struct Cursor {
    std::string key;
    size_t position = 0;
    size_t read_bytes = 0;
  };
  /// Nothing may be read afterwards. Errors: DataLoss. REQUIRES: left() > 0
  absl::StatusOr<Cursor> Stop();

  // For this folder. The records are all whole, or all without values.

  /// REQUIRES: with `keys_only`, the records were checked
  void Add(RecordPiece piece, bool keys_only = false);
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
  size_t finished_ = 0;  // records of all pieces
  std::string_view current_;
  std::string decompressed_;  // too long to move with this
  size_t offset_ = 0;         // in keys_, or in the record with its tag and length
};

/// The records of a filtered or sorted range, in order. Null for a plain range. Shared between the reader and
/// its answer.
using SelectedRevisions = std::shared_ptr<const std::vector<mvcc::Revision>>;

/// What it takes to read the records of an answer again.
struct RangeOrigin {
  mvcc::Store* store = nullptr;
  mvcc::KeyRange range{};  ///< points into the request
  int64_t revision = 0;
  bool keys_only = false;
  SelectedRevisions selected = nullptr;
  /// A very long answer has only its first records at hand. The rest begins at this key, and has this size.
  std::string next_key{};
  size_t rest_bytes = 0;
  std::shared_ptr<const mvcc::HeldRange> held = nullptr;  ///< may be null
};

/// A RangeResponse without its header, or a part of one.
struct RangeAnswer {
  Records records;
  int64_t revision = 0;  ///< the store's, when the read began
  int64_t count = 0;     ///< of all keys in the range
  bool more = false;
  bool last = true;         ///< no part follows
  RangeOrigin origin = {};  ///< of a whole answer

  size_t records_bytes() const { return records.size() + origin.rest_bytes; }
};

}  // namespace kvorum::reads
