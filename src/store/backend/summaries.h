#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "store/backend/records.h"

namespace kvorum::backend {

// A summary is a large record of Bucket::kKey without the user's value (docs/internals/formats.md, "Database
// directory"). Startup builds the index from the summaries, without reading the values. Any summary may be
// missing. `keys` is always the table of Bucket::kKey.

/// Writes the summary of a record that is being put, if a summary is worthwhile.
absl::Status PutSummary(const Table& keys, std::string_view key, std::string_view record);
/// A missing summary is not an error.
absl::Status DeleteSummary(const Table& keys, std::string_view key);
/// Returns nullopt if the summary is missing, corrupt, or for a record of another size.
std::optional<std::string_view> FindSummary(const Table& keys, std::string_view key, size_t record_bytes);

/// Switches the kernel's read-around, which loads hundreds of kilobytes at each page fault. Read-around helps
/// a scan of whole records, but makes a scan of summaries read the values. One file can have runs of both, so
/// the setting follows the recently scanned records. The destructor enables read-around again.
class ReadAround {
 public:
  /// REQUIRES: a read transaction
  explicit ReadAround(const Table& keys);
  ~ReadAround() { SetEnabled(true); }
  ReadAround(const ReadAround&) = delete;
  ReadAround& operator=(const ReadAround&) = delete;

  /// Notes that the scan has read `read_bytes` of a record.
  void Count(size_t read_bytes, size_t record_bytes);

 private:
  void SetEnabled(bool on);

  char* const map_;  // null if unknown
  size_t map_bytes_ = 0;
  bool on_ = true;
  size_t read_bytes_ = 0;
  size_t passed_bytes_ = 0;
};

}  // namespace kvorum::backend
