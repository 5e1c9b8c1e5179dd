#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "base/env.h"
#include "consensus/wal/record_reader.h"

namespace kvorum::wal {

/// The part of a segment file that is in memory while the file is read from front to back: about 1 MiB, or
/// one record if that is larger. Not thread-safe.
class SegmentWindow {
 public:
  static constexpr uint64_t kBytes = uint64_t{1} << 20;

  /// Borrows `env`. `file_bytes` is the size of the file.
  SegmentWindow(Env* env, std::string path, uint64_t file_bytes)
      : env_(*env), path_(std::move(path)), file_bytes_(file_bytes) {}

  /// Whether the window has the frame at `offset` and one sector more, as far as the file goes.
  bool Covers(uint64_t offset) const;
  /// Moves the window forward until Covers(offset).
  absl::Status MoveTo(uint64_t offset);
  /// Reads the file again from `offset`, with all that is needed to tell an incomplete write from corruption.
  /// That is the rest of the file only if something other than zeros follows the frame at `offset`.
  absl::Status Reload(uint64_t offset);

  /// Valid until the window moves. REQUIRES: `offset` is in the window
  RecordReader ReaderAt(uint64_t offset, RecordReader::Place place, uint32_t crc) const {
    return {content_, path_, place, crc, offset, begin_};
  }
  /// Whether the file has only zeros from `offset` on. REQUIRES: `offset` is not before the window
  absl::StatusOr<bool> IsZeroFrom(uint64_t offset) const;
  /// See wal::FindSyncMark. REQUIRES: reaches_end(), or Reload was called
  std::optional<uint64_t> FindSyncMark(uint64_t offset) const;
  bool reaches_end() const { return end() >= file_bytes_; }

 private:
  uint64_t end() const { return begin_ + content_.size(); }
  std::string_view From(uint64_t offset) const;
  absl::Status ReadTo(uint64_t offset);

  Env& env_;
  const std::string path_;
  uint64_t file_bytes_;
  uint64_t begin_ = 0;  // a multiple of the sector size
  std::string content_;
};

/// The offset after the file's last byte that is not zero, or `from` if there is none from there on.
absl::StatusOr<uint64_t> FindUsedEnd(Env& env, const std::string& path, uint64_t from);

}  // namespace kvorum::wal
