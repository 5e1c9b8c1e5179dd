#pragma once

#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/ids.h"
#include "base/thread_executor.h"
#include "operations/archive/target/target.h"
#include "proto/history.pb.h"

namespace kvorum::server {

/// Reads the cluster's archive for an administrator's tool. Objects of other clusters at the same location,
/// and other files, are out of reach. Has its own thread and Target, so that it delays neither the archiver
/// nor a snapshot. Thread-safe.
class ArchiveRelay {
 public:
  /// `key_file` is empty unless `target` decrypts.
  ArchiveRelay(std::unique_ptr<archive::Target> target, ClusterId cluster, const std::string& key_file);

  /// `done` gets an encoded kvorumpb.ArchiveResponse. Errors: NotFound, DataLoss, and FailedPrecondition for
  /// everything else, so that clients do not mistake a storage error for the member's.
  void Read(const kvorumpb::ArchiveRequest& request, bool may_decrypt,
            absl::AnyInvocable<void(absl::StatusOr<std::string>)> done);
  /// Interrupts the storage, and joins the thread.
  void Stop();

 private:
  absl::StatusOr<kvorumpb::ArchiveResponse> List(const std::string& prefix);
  absl::StatusOr<kvorumpb::ArchiveResponse> ReadObject(const std::string& name, bool may_decrypt);

  const std::unique_ptr<archive::Target> target_;
  const std::string folder_;
  const std::string key_file_;  // absolute, or empty
  ThreadExecutor thread_{"archive-relay"};
};

}  // namespace kvorum::server
