#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "operations/bootstrap/greetings.h"
#include "server/assembly/assembly.h"
#include "sim/disk.h"
#include "sim/executor.h"
#include "sim/net/endpoints.h"
#include "sim/network.h"
#include "sim/node_clock.h"
#include "sim/recording_backend.h"
#include "sim/runtime/fiber.h"
#include "sim/runtime/node_logger.h"
#include "sim/storage/vault.h"

namespace kvorum::sim {

class Wire;

/// One machine: a clock, a disk, and at times a process with a member in it.
class Node final : server::Platform {
 public:
  struct Options {
    std::string name{};
    std::string peer_url{};
    /// As --initial-cluster has them: the first members; or, of one that joins a cluster that runs, all there
    /// are.
    std::map<std::string, std::vector<std::string>> initial_cluster;
    /// Of one that joins: the id it was added under; 0: one of the first.
    MemberId joins_as;
    /// What --join stands for; null without it. With it, the two above do not count.
    std::function<std::vector<std::string>()> join;
    bool is_join_fixed = true;
    Vault* restore = nullptr;  ///< --restore-from; null without it

    member::MemberOptions member;
    maintenance::Options maintenance;
    repair::Options repair{};
    /// Before the member proposes an automatic compaction; may be null.
    std::function<void(Node&, int64_t revision)> on_compact;
    std::function<void(const std::string& line)> on_log;  ///< may be null
    DiskManner disk;
    bool overloaded = false;  ///< see Plan
    Wire* wire = nullptr;     ///< how clients reach its APIs; null: it has none, and they call the member
    Vault* vault = nullptr;   ///< where it keeps an archive; null: nowhere
    std::optional<std::chrono::nanoseconds> archive_keep{};
    /// Stands between the member and its database; null: nothing does. For scripts.
    std::function<std::unique_ptr<backend::Backend>(backend::MemoryBackend*)> wrap_database;
  };

  Node(sim::Network* network, Tap* tap, Options options);
  /// Kills the process.
  ~Node() override;

  /// Starts a process from what the disk has. Errors: why it does not start; FailedPrecondition also where
  /// the member was removed, and where one that joins finds nobody to ask.
  /// A process that waits for others lives on, and this is its next attempt. `done` may run inside the call,
  /// and does not if the process is killed first.
  void Start(absl::AnyInvocable<void(absl::Status)> done);
  /// The same for scripts: time passes until it is done.
  absl::Status Start();
  /// From now on its processes end where they would become members.
  void Rehearse() { rehearses_ = true; }
  /// SIGKILL; or, with `power_cut`, what was not synced is lost as well.
  void Kill(bool power_cut);
  /// SIGTERM. The process has ended() when it is done.
  void Terminate();
  /// SIGSTOP and SIGCONT.
  void Pause();
  void Resume();
  /// A new, empty disk is put in. REQUIRES: !up()
  void Wipe();
  /// The next starts are with --initial-cluster-state=existing. REQUIRES: Wipe
  void JoinAgain();
  /// The whole disk at one moment.
  struct Image {
    Disk::Files files;
    std::unique_ptr<backend::MemoryBackend> database;
    uint64_t last_index = 0;  ///< its log ends here at the latest
  };
  /// REQUIRES: up()
  Image TakeImage();
  /// REQUIRES: !up()
  void PutImage(Image image);
  /// `kvorumctl init`.
  void Init();
  /// The contents of the identity file.
  recovery::IdentityRecord SavedRecord();
  /// The acked index of another member on this one's disk.
  uint64_t SavedAckedIndexOf(MemberId id);
  /// The checksum of a record, if there is one, does not fit from now on.
  void RotRecord();
  /// No task of the apply thread ends. REQUIRES: up()
  void HangApply(bool hangs);
  /// It has damage that it has not repaired yet.
  bool is_sick() const;
  /// The database is this one from the next start on. REQUIRES: !up()
  void PutDatabase(std::unique_ptr<backend::MemoryBackend> database);
  static constexpr size_t kThreads = 8;
  /// One of the process's threads takes up to `lag` longer each time before it gets going.
  void Slow(size_t thread, Instant lag);
  /// The release that the process says it is of, from the next start on.
  void SetRelease(std::string release) { options_.member.release = std::move(release); }
  const std::string& release() const { return options_.member.release; }
  /// --role shadow, from the next start on.
  void MakeShadow() {
    options_.member.profile.is_shadow = options_.member.profile.is_replica = true;
    options_.member.profile.leader_priority = 0;
    options_.member.serves_as_learner = true;
  }
  void SetAbilities(cluster::Abilities abilities) { options_.member.abilities = std::move(abilities); }
  /// Whether the next value that applying an entry reads has a wrong checksum. REQUIRES: up()
  void DamageNextValue(bool damage) { database_->DamageNextValue(damage); }
  /// Where it is to be found from now on.
  void SetPeerUrls(std::vector<std::string> urls);
  /// --archive-keep of the next starts.
  void SetArchiveKeep(std::optional<std::chrono::nanoseconds> keep) { options_.archive_keep = keep; }
  /// --force-new-cluster of the next starts.
  void SetForceNewCluster(bool force) { force_new_cluster_ = force; }
  /// --abandon-revision of the next starts.
  void SetAbandonRevision(int64_t revision) { abandon_revision_ = revision; }
  /// Creates or deletes the file that says that a start has spent --force-new-cluster. REQUIRES: !up()
  void SetFlagSpent(bool is_spent);
  /// A bootstrap no longer looks for an earlier cluster in the archive, as after a start without --archive.
  void BootstrapDespiteArchive() { checks_archive_ = false; }
  /// For others, before it can start.
  bool HasWaitedLong() const {
    return waiting_since_ && scheduler_->now() - *waiting_since_ > 10'000'000'000;
  }
  /// What --initial-cluster says at the next start.
  void SetInitialCluster(std::map<std::string, std::vector<std::string>> cluster) {
    options_.initial_cluster = std::move(cluster);
  }

  bool up() const { return member_ != nullptr; }
  bool starting() const { return starter_ != nullptr && !rests_; }
  bool paused() const { return paused_; }
  /// Has published itself.
  bool published() const { return ready_ && up() && !paused_; }
  /// Clients are served: published, and no mere learner, which gives nothing but serializable reads.
  bool ready() const { return published() && member_->serves(); }
  /// The process wants to end: its log failed (`fatal`), it was removed from the cluster, or it has stopped.
  bool ended() const { return !fatal_.ok() || removed_ || terminated_ || dropped_; }
  const absl::Status& fatal() const { return fatal_; }
  bool terminating() const { return terminating_ && up(); }
  /// The process has asked for a repair.
  bool is_damaged() const { return damaged_; }
  bool removed() const { return removed_; }
  uint64_t starts() const { return starts_; }
  /// It has been a member, with the data that it has now.
  bool has_run() const { return has_run_; }
  /// It was added to a cluster that runs, and has not yet started once.
  bool IsJoining() const { return options_.joins_as != MemberId(0) && !has_run_; }

  MemberId id() const { return id_; }
  const health::Profile& profile() const { return options_.member.profile; }
  const std::string& name() const { return options_.name; }
  NodeClock& clock() { return clock_; }
  Host& host() const { return host_; }
  Wire* wire() const { return options_.wire; }
  Disk& disk() { return disk_; }
  /// Commits the database, as its own thread does ever and again; the end of the process where the disk is
  /// full.
  void CommitDatabase();
  /// What is committed of it.
  std::unique_ptr<backend::MemoryBackend> CopyDatabase() { return backend_->Crash(); }
  SimExecutor& raft_executor() { return *threads_[kRaft]; }
  SimExecutor& apply_executor() { return *threads_[kApply]; }
  reads::Threads read_threads() { return {.home = threads_[kIo].get(), .bulk = threads_[kBulk].get()}; }

  /// The member, also while the process is stopped; null where none is up.
  member::Member* running() { return member_; }

  /// The same, but null while it is stopped.
  member::Member* member() { return paused_ ? nullptr : member_; }
  /// When that was last not null.
  std::optional<Instant> ran_at() const;
  const std::vector<std::string>& peer_urls() const { return peer_urls_; }

 private:
  enum Thread : uint8_t { kRaft, kApply, kBackground, kIo, kBulk, kMaintenance, kArchive, kSnapshots };

  void BeginProcess();
  bootstrap::Options BootstrapOptions();
  bootstrap::JoinOptions JoinOptions();
  absl::Status Restore(const bootstrap::Place& place);
  // These block, in the starter.
  void Wait(absl::FunctionRef<bool()> condition);
  bool Rest(const absl::Status& waiting);
  void ResumeStart();
  absl::Status Open(bootstrap::Prepared prepared);
  void Reopen(bool can_stop);
  void EmptyDatabase();
  absl::Status FinishInstall(const member::StartState& start);
  void CheckState();

  // server::Platform
  Threads threads() override;
  Env& env() override { return disk_.env(); }
  Random& raft_random() override { return *random_; }
  void Hold(std::unique_ptr<FileLock> lock) override { lock_ = std::move(lock); }
  absl::StatusOr<backend::Backend*> OpenBackend(const bootstrap::Prepared& prepared,
                                                BackendHooks hooks) override;
  absl::StatusOr<std::unique_ptr<archive::Target>> OpenArchive() override;
  wal::LogStorage* OpenLog(bootstrap::Prepared& prepared, size_t keep_segments) override;
  member::SnapshotStorage* OpenSnapshots(const bootstrap::Prepared&) override { return &disk_; }
  Platform::Network OpenNetwork(const bootstrap::Prepared& prepared) override;

  Scheduler* const scheduler_;
  Host& host_;
  Tap& tap_;
  Options options_;
  std::vector<std::string> peer_urls_;
  MemberId id_;
  NodeClock clock_;
  NodeLogger logger_{options_.on_log};
  Disk disk_;
  std::unique_ptr<backend::MemoryBackend> backend_;
  uint64_t starts_ = 0;
  uint64_t apply_tasks_ = 0;
  bool has_run_ = false;
  bool force_new_cluster_ = false;
  bool checks_archive_ = true;
  int64_t abandon_revision_ = 0;
  bool rehearses_ = false;
  std::string rotten_;                    // see RecordingBackend
  std::optional<Instant> waiting_since_;  // for others, before a repair
  uint64_t durable_ = 0;                  // the database had everything up to this index on its disk

  // Of the process.
  std::optional<bootstrap::Options> bootstrap_;
  std::unique_ptr<Fiber> starter_;  // until it has started or is refused
  bool rests_ = false;              // between two attempts
  std::optional<absl::FunctionRef<bool()>> starter_awaits_;
  std::optional<absl::StatusOr<bootstrap::Prepared>> prepared_;
  absl::AnyInvocable<void(absl::Status)> on_started_;  // null once it is being killed
  std::unique_ptr<bootstrap::Greetings> greetings_;
  std::unique_ptr<FileLock> lock_;
  std::array<std::unique_ptr<SimExecutor>, kThreads> threads_;
  std::unique_ptr<Random> random_;
  std::unique_ptr<metrics::Registry> metrics_;
  std::unique_ptr<Endpoints> endpoints_;  // null where no process runs
  std::unique_ptr<backend::Backend> wrapped_;
  std::unique_ptr<RecordingBackend> database_;  // as the member sees it
  uint64_t applied_at_start_ = 0;
  bool terminating_ = false;
  bool terminated_ = false;
  bool damaged_ = false;
  bool dropped_ = false;  // for its damage
  bool apply_hangs_ = false;
  bool paused_ = false;
  std::optional<Instant> halted_at_;
  bool ready_ = false;
  bool removed_ = false;
  absl::Status fatal_;
  std::unique_ptr<server::Assembly> assembly_;
  member::Member* member_ = nullptr;  // the assembly's, once it is open
};

}  // namespace kvorum::sim
