#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "backend/records.h"

namespace kvorum::backend {

// A summary is a large record of Bucket::kKey without the user's value (docs/formats.md, "Database
// directory"). A start builds the index from them, and does not read the values. They are only a shortcut:
// any of them may be missing. `keys` is always the table of Bucket::kKey.

/// Writes the summary of a record that is being put, where it is worth one.
absl::Status PutSummary(const Table& keys, std::string_view key, std::string_view record);
/// Nothing happens where there is none.
absl::Status DeleteSummary(const Table& keys, std::string_view key);
/// Nothing where it is missing or damaged, or was made of a record of another size.
std::optional<std::string_view> FindSummary(const Table& keys, std::string_view key, size_t record_bytes);

/// How many pages the summaries take.
int64_t SummaryPages(MDB_txn* txn);

/// At a page fault the system reads hundreds of kilobytes around the page. A scan of whole records needs
/// that, but a scan of summaries would read the values after all. One file can have stretches of both, so
/// this turns it off and on by what the scan has met lately. It is on again when this is destroyed.
class ReadAround {
 public:
  /// REQUIRES: a read transaction
  explicit ReadAround(const Table& keys);
  ~ReadAround() { Turn(true); }
  ReadAround(const ReadAround&) = delete;
  ReadAround& operator=(const ReadAround&) = delete;

  /// The scan has passed a record, and read so many of its bytes.
  void Count(size_t read_bytes, size_t record_bytes);

 private:
  void Turn(bool on);

  char* const map_;  // null where it is not known
  size_t map_bytes_ = 0;
  bool on_ = true;
  size_t read_bytes_ = 0;
  size_t passed_bytes_ = 0;
};

}  // namespace kvorum::backend
