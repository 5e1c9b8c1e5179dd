#pragma once

#include <cerrno>
#include <cstdint>
#include <utility>

#include "base/status_tag.h"

namespace kvorum {

enum class FileState : uint8_t {
  kIntact,
  kAbsent,
  kUnreadable,  ///< possibly transient
  kCorrupt,
  kForeign,  ///< of another program, or of a later release
  kUnknown,  ///< the process lacked permissions, memory or descriptors
};

/// Derives a file's state from the result of a read.
inline FileState Classify(const absl::Status& read) {
  if (read.ok()) return FileState::kIntact;
  if (HasTag(read, StatusTag::kUnreadable)) return FileState::kUnreadable;
  if (absl::IsNotFound(read)) return FileState::kAbsent;
  if (absl::IsDataLoss(read)) return FileState::kCorrupt;
  return absl::IsFailedPrecondition(read) ? FileState::kForeign : FileState::kUnknown;
}

/// Whether another copy of the file would help.
inline bool CallsForRepair(const absl::Status& read) {
  return Classify(read) == FileState::kUnreadable || Classify(read) == FileState::kCorrupt;
}

/// For a file that must exist.
inline absl::Status AbsentIsCorrupt(const absl::Status& read) {
  return Classify(read) == FileState::kAbsent ? absl::DataLossError(read.message()) : read;
}

/// Tags `status` as kUnreadable if the read's errno, `error`, points to the disk. ext4 and XFS report their
/// own corruption as EBADMSG and EUCLEAN.
inline absl::Status OfFailedRead(int error, absl::Status status) {
  const bool is_the_disk = error == EIO || error == EBADMSG || error == EUCLEAN;
  return is_the_disk ? Tagged(StatusTag::kUnreadable, std::move(status)) : status;
}

}  // namespace kvorum
