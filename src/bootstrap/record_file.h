#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "bootstrap/bootstrap.h"
#include "recovery/identity_record.h"

namespace kvorum::bootstrap {

/// The record in its file (docs/formats.md, "The identity file"), which is replaced as a whole. Thread-safe;
/// all methods may wait for the disk.
class RecordFile {
 public:
  /// Writes nothing. The side files of release 0.2 are newer than the record, because each write removes
  /// them. Borrows what `options` borrows.
  static absl::StatusOr<std::shared_ptr<RecordFile>> Open(const Options& options);
  explicit RecordFile(const Options& options);

  const std::string& path() const { return path_; }
  IdentityRecord Get() const;
  /// It was there, but what it said of the peers cannot be read.
  bool has_lost_peers() const { return has_lost_peers_; }
  /// Also mends a damaged file. After an error, the change is written with the next one.
  absl::Status Update(absl::FunctionRef<void(IdentityRecord&)> change);

 private:
  absl::Status Load();
  absl::Status LoadSideFiles(IdentityRecord& record) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Env& env_;
  const Layout layout_;
  const std::string path_;
  const std::function<void(const IdentityRecord&)> on_change_;
  bool has_lost_peers_ = false;  // constant once open

  mutable absl::Mutex mutex_;
  IdentityRecord record_ ABSL_GUARDED_BY(mutex_);
  bool is_saved_ ABSL_GUARDED_BY(mutex_) = true;
  bool has_side_files_ ABSL_GUARDED_BY(mutex_) = false;
};

std::string EncodeRecord(const IdentityRecord& record);
/// Nothing if it is damaged.
std::optional<IdentityRecord> DecodeRecord(std::string_view content);

/// The point that a restore has made this member from, in words; empty if there was none, or the file is
/// damaged.
absl::StatusOr<std::string> ReadOrigin(Env& env, const std::string& member_dir);
absl::Status WriteOrigin(Env& env, const std::string& member_dir, std::string_view origin);

}  // namespace kvorum::bootstrap
