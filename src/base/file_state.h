#pragma once

#include <cerrno>
#include <cstdint>
#include <utility>

#include "base/status_tag.h"

namespace kvorum {

enum class FileState : uint8_t {
  kSound,
  kAbsent,
  kUnreadable,  ///< which may pass
  kDamaged,
  kForeign,  ///< of another program, or of a later release
  kUnknown,  ///< the process has lacked something: rights, memory, descriptors
};

/// What the result of reading a file says about the file.
inline FileState Classify(const absl::Status& read) {
  if (read.ok()) return FileState::kSound;
  if (HasTag(read, StatusTag::kUnreadable)) return FileState::kUnreadable;
  if (absl::IsNotFound(read)) return FileState::kAbsent;
  if (absl::IsDataLoss(read)) return FileState::kDamaged;
  return absl::IsFailedPrecondition(read) ? FileState::kForeign : FileState::kUnknown;
}

/// Whether another copy of the file would help.
inline bool CallsForRepair(const absl::Status& read) {
  return Classify(read) == FileState::kUnreadable || Classify(read) == FileState::kDamaged;
}

/// For a file that has to be there.
inline absl::Status AbsentIsDamaged(const absl::Status& read) {
  return Classify(read) == FileState::kAbsent ? absl::DataLossError(read.message()) : read;
}

/// `status` is that of a read which has failed with `error`. The last two are how ext4 and XFS report their
/// own damage.
inline absl::Status OfFailedRead(int error, absl::Status status) {
  const bool is_the_disk = error == EIO || error == EBADMSG || error == EUCLEAN;
  return is_the_disk ? Tagged(StatusTag::kUnreadable, std::move(status)) : status;
}

}  // namespace kvorum
