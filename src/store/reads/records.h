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
#include "store/reads/record_piece.h"

namespace kvorum::reads {

inline constexpr uint32_t kRangeKvsField = 2;  // of RangeResponse

/// The records of a range, encoded as a repeated field. A record's checksum is verified before any byte is
/// returned. Pins database pages, and so should be short-lived. Not thread-safe; may move between threads.
class Records {
 public:
  Records() = default;
  /// REQUIRES: field < 16
  explicit Records(uint32_t field) : field_(field) {}

  /// In bytes.
  size_t size() const { return size_; }
  size_t left() const { return size_ - read_; }
  size_t count() const { return count_; }
  /// The approximate memory in use, without the database's pages.
  size_t held_bytes() const;
  /// Whether all records are already verified, as in short responses.
  bool checked() const { return checked_; }
  /// Copies all records, and returns the end of the output. REQUIRES: checked()
  char* CopyTo(char* out) const;
  /// Copies the next `bytes`, or skips them if `out` is null, and releases finished pieces. Verifies and
  /// decompresses each record just before the copy, for cache locality. Errors:
  /// DataLoss. REQUIRES: bytes <= left()
  absl::Status Read(char* out, size_t bytes);
  /// The first record that has not been read completely.
  struct Cursor {
    std::string key;
    size_t position = 0;
    size_t read_bytes = 0;
  };
  /// Nothing may be read afterwards. Errors: DataLoss. REQUIRES: left() > 0
  absl::StatusOr<Cursor> Stop();

  // Internal to reads/. All calls of Add must pass the same `keys_only`.

  /// REQUIRES: with `keys_only`, the records were checked
  void Add(RecordPiece piece, bool keys_only = false);
  /// Errors: DataLoss.
  absl::Status Check();

 private:
  absl::Status ReadFromPieces(char* out, size_t bytes);

  uint32_t field_ = kRangeKvsField;
  std::string keys_;  // encoded records without values
  absl::InlinedVector<RecordPiece, 1> pieces_;
  size_t size_ = 0;
  size_t count_ = 0;
  size_t read_ = 0;
  bool checked_ = true;
  // The position of Read.
  size_t piece_ = 0;
  size_t record_ = 0;
  size_t finished_ = 0;  // records of all pieces
  std::string_view current_;
  std::string decompressed_;  // always on the heap, so `current_` survives a move
  size_t offset_ = 0;         // in keys_, or in the record with its tag and length
};

/// The records of a filtered or sorted range, in order; else null. Shared by the reader and the response.
using SelectedRevisions = std::shared_ptr<const std::vector<mvcc::Revision>>;

/// The parameters for reading the records of a response again.
struct RangeOrigin {
  mvcc::Store* store = nullptr;
  mvcc::KeyRange range{};  ///< points into the request
  int64_t revision = 0;
  bool keys_only = false;
  SelectedRevisions selected = nullptr;
  /// A very long response holds only the first records. The rest begins at this key, and has this size.
  std::string next_key{};
  size_t rest_bytes = 0;
  std::shared_ptr<const mvcc::HeldRange> held = nullptr;  ///< may be null
};

/// A RangeResponse without its header, or a part of one.
struct RangeAnswer {
  Records records;
  int64_t revision = 0;  ///< the store's revision when the read began
  int64_t count = 0;     ///< of all keys in the range
  bool more = false;
  bool last = true;         ///< no part follows
  RangeOrigin origin = {};  ///< not set for chunks

  size_t records_bytes() const { return records.size() + origin.rest_bytes; }
};

}  // namespace kvorum::reads
