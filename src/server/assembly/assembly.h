#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "node/member/member.h"
#include "operations/archive/recorder.h"
#include "operations/bootstrap/repair.h"
#include "operations/maintenance/maintenance.h"
#include "operations/repair/self_repair.h"
#include "server/assembly/platform.h"

namespace kvorum::server {

/// A member with its storage, maintenance and archive, put together on a Platform. The program and the
/// simulator both run this.
///
/// Call Open, Start, StopServing and Stop, or a prefix of that sequence, from one thread. The platform's
/// threads must have stopped before the assembly is destroyed, even if Open failed.
class Assembly {
 public:
  struct Options {
    member::MemberOptions member;
    maintenance::Options maintenance;
    repair::Options repair;
    size_t keep_segments = 5;  ///< WAL segments; 0 means all
    // See archive::ArchiverOptions.
    std::chrono::nanoseconds archive_base_interval = std::chrono::hours(24);
    std::optional<std::chrono::nanoseconds> archive_keep;  ///< see ArchiverOptions
    uint64_t archive_keep_bytes = 0;
    bool archive_in_zstd = false;
    std::string archive_place{};  ///< in normalized form
  };
  /// The callbacks run on any thread, and must return at once.
  struct Owner {
    Logger* logger = nullptr;
    metrics::Registry* metrics = nullptr;
    std::function<void(absl::Status)> on_fatal;  ///< see member::Ports
    /// The member's data is corrupt or lost, and the next start will do a repair. Unless `can_stop`, the
    /// owner must drop the member as in a crash. A call with `can_stop` may be followed by one without. May
    /// be called from inside Open.
    std::function<void(bool can_stop)> on_corruption;
    std::function<void()> on_removed;                  ///< see member::Ports
    std::function<void(bool serving)> on_serving;      ///< see maintenance::Maintenance::Ports
    std::function<void(int64_t revision)> on_compact;  ///< likewise
    /// Replaces `on_removed` with --join, and is also called for a clone and a forced-out member. The next
    /// start decides what to do. `can_stop` is as for `on_corruption`.
    std::function<void(bool can_stop)> on_displaced = nullptr;
    replication::StageTimes* stage_times = nullptr;  ///< with tracing
  };

  /// Borrows the platform, the logger and the metrics.
  Assembly(Options options, Platform* platform, Owner owner)
      : options_(std::move(options)), platform_(*platform), owner_(std::move(owner)) {}

  /// Builds the member from the data directory that bootstrap::Start has locked.
  absl::Status Open(const bootstrap::Options& bootstrap, bootstrap::Prepared prepared);
  /// `ready` runs on the maintenance thread when clients may be served.
  void Start(absl::AnyInvocable<void()> ready);
  /// Reports that the member no longer serves, and begins no more maintenance. Requests still work.
  void StopServing(absl::AnyInvocable<void()> done);
  /// Transfers leadership, stops the member, and makes the archive thread write the remaining entries.
  void Stop(absl::AnyInvocable<void()> done);

  member::Member& member() { return *member_; }
  maintenance::Maintenance& maintenance() { return *maintenance_; }
  /// The member was removed from its cluster.
  bool removed() const { return removed_.load(); }
  bool has_met_conflict() const { return has_met_conflict_.load(); }
  repair::SelfRepair& self_repair() { return *repair_; }

 private:
  absl::Status OpenParts(bootstrap::Prepared prepared);
  /// The free disk space that the database does not need for a copy. Thread-safe.
  uint64_t FreeWalBytes() const;
  void OnFatal(absl::Status status);
  void OnCorruption(const absl::Status& corruption);
  void OnConflict(member::Conflict conflict);
  void OnForcedOut(MemberId forced, const std::string& url);
  void OnServedBeside(uint64_t forced_history);
  void OnRemoved();
  std::optional<maintenance::JoinHandshakes::Options> HandshakeOptions(const bootstrap::Prepared& prepared);
  absl::Status RecordRemoval();
  void WatchFreeDisk();
  void OpenRecorder(const bootstrap::Prepared& prepared, std::unique_ptr<archive::Target> target,
                    const backend::Backend* backend);

  const Options options_;
  Platform& platform_;
  const Owner owner_;
  std::atomic<bool> removed_{false};
  std::atomic<bool> has_met_conflict_{false};
  /// True until a restored member has served for a while: see recovery::MemberPast.
  std::atomic<bool> was_just_restored_{false};
  // Constant after Open.
  bool bootstraps_alone_ = false;
  bootstrap::Options bootstrap_;
  std::shared_ptr<bootstrap::IdentityFile> record_;

  // Each field uses the fields above.
  std::unique_ptr<archive::Recorder> recorder_;
  std::unique_ptr<member::Member> member_;
  std::unique_ptr<maintenance::Maintenance> maintenance_;
  std::unique_ptr<repair::SelfRepair> repair_;
};

}  // namespace kvorum::server
