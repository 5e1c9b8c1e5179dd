#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "node/recovery/identity_record.h"
#include "operations/bootstrap/bootstrap.h"

namespace kvorum::bootstrap {

/// The identity file (docs/internals/formats.md, "The identity file"), which is replaced atomically.
/// Thread-safe; all methods may wait for the disk.
class IdentityFile {
 public:
  /// Writes nothing. Side files of release 0.2 take precedence: each Update removes them, so any that exist
  /// are newer. Borrows what `options` borrows.
  static absl::StatusOr<std::shared_ptr<IdentityFile>> Open(const Options& options,
                                                            const std::string& member_dir = "");
  /// `member_dir` is as for LayoutOf.
  IdentityFile(const Options& options, const std::string& member_dir);

  const std::string& path() const { return path_; }
  IdentityRecord Get() const;
  /// Whether the file with the list of peers exists, but is corrupt.
  bool has_lost_peers() const { return has_lost_peers_; }
  /// Also rewrites a corrupt file. After an error, the next Update writes the change.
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

std::string EncodeIdentity(const IdentityRecord& record);
/// Returns nothing if `content` is corrupt.
std::optional<IdentityRecord> DecodeIdentity(std::string_view content);

/// Small files with a checksum, replaced atomically. Errors: NotFound; DataLoss if the checksum does not
/// match.
absl::StatusOr<std::string> ReadSealedFile(Env& env, const std::string& path);
absl::Status WriteSealedFile(Env& env, const std::string& path, std::string_view data);

/// Describes the point that this member was restored from, or at which a forced start has raised the
/// revision. Empty if neither has happened, or the file is corrupt.
absl::StatusOr<std::string> ReadOrigin(Env& env, const std::string& member_dir);
absl::Status WriteOrigin(Env& env, const std::string& member_dir, std::string_view origin);

}  // namespace kvorum::bootstrap
