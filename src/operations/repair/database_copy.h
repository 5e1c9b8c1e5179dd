#pragma once

#include <memory>
#include <string>

#include "operations/repair/parts.h"
#include "store/bbolt/bbolt.h"

namespace kvorum::repair {

/// Writes the member's database to a file in etcd's format, in small steps on the background executor.
class DatabaseCopy {
 public:
  using Done = absl::AnyInvocable<void(const absl::Status&)>;

  explicit DatabaseCopy(const Parts& parts) : parts_(parts) {}

  /// The file appears complete or not at all, and an existing file counts as the copy. Fails if the copy
  /// would take disk space that the member needs. REQUIRES: on the background executor; no other copy is
  /// under way
  void Write(std::string path, Done done);
  /// The same, but an existing file stays only until the new one is complete.
  void Replace(std::string path, Done done);

 private:
  absl::Status Begin(absl::StatusOr<member::DatabaseView> database);
  /// Returns whether the copy is complete.
  absl::StatusOr<bool> WriteChunk();
  void Continue(const absl::StatusOr<bool>& is_complete);
  std::string temporary_path() const { return path_ + ".tmp"; }

  const Parts parts_;
  std::string path_;
  Done done_;
  std::unique_ptr<bbolt::FileStream> stream_;
  std::unique_ptr<WritableFile> file_;
};

}  // namespace kvorum::repair
