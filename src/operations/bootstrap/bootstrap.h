#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/env.h"
#include "base/log.h"
#include "base/metrics.h"
#include "consensus/wal/wal.h"
#include "node/member/member.h"
#include "node/member/ports.h"
#include "operations/archive/target/target.h"
#include "operations/bootstrap/plan.h"
#include "store/backend/backend.h"
#include "store/backend/database_file.h"

namespace kvorum::bootstrap {

/// Where everything of one member lies (design: docs/internals/formats.md).
struct Layout {
  std::string data_dir;
  std::string member_dir;   ///< data_dir/member
  std::string wal_dir;      ///< data_dir/member/wal, or --wal-dir
  std::string snap_dir;     ///< data_dir/member/snap
  std::string backend_dir;  ///< data_dir/member/backend
  std::string spent_flag;   ///< data_dir/member/refused-force: see force_flag.h
  std::string restoring;    ///< data_dir/restoring: a file that is there until a restore is whole
};
/// An empty `wal_dir` or `member_dir` means the default.
Layout LayoutOf(const std::string& data_dir, const std::string& wal_dir, const std::string& member_dir = "");

/// "what: its message".
inline absl::Status Annotated(const absl::Status& status, absl::string_view what) {
  return {status.code(), absl::StrCat(what, ": ", status.message())};
}

/// Errors: Unavailable if another process has the directory.
absl::StatusOr<std::unique_ptr<FileLock>> TakeLock(Env& env, const Layout& layout);

enum class ClusterState : uint8_t { kNew, kExisting };

/// The peer URLs of each member by its name.
using ClusterMap = std::map<std::string, std::vector<std::string>>;

/// How far a member's first start came.
enum class Attempt : uint8_t {
  kFirst,  ///< nothing was done
  kAgain,  ///< it took its place in the cluster, but nothing was agreed on yet
};

/// Where a member that has no log yet belongs.
struct Place {
  MemberId id;
  ClusterId cluster;
  std::vector<cluster::Member> members{};  ///< by ID
  bool founds = false;                     ///< the cluster is new, and these are its voters
  int64_t restore_unix_seconds = 0;  ///< the time that the machines mean by --restore-to; 0 if it is no time
};

class Greetings;
class IdentityFile;

/// What --join needs from outside.
struct JoinOptions {
  member::Greeting self;                 ///< see Flags
  Greetings* greetings = nullptr;        ///< borrowed
  std::function<JoinList()> list;        ///< any thread; must not wait
  std::function<member::Terms()> terms;  ///< a file to restore from may come later
  /// Writes the data and the log of a new cluster's only founder, if `self` has a place to restore from.
  std::function<absl::Status(const Place&)> restore = nullptr;
  bool admits_local_programs = false;  ///< see maintenance::JoinHandshakes::Options
  bool has_root_password = false;
};

struct Options {
  std::string name = "default";
  std::string data_dir;
  std::string wal_dir;
  /// --initial-cluster; where `discover` is set, this member alone.
  ClusterMap initial_cluster;
  std::string initial_cluster_token = "etcd-cluster";
  ClusterState initial_cluster_state = ClusterState::kNew;
  /// Asks a discovery service for the first members of a new cluster, as member `own` of
  /// `initial_cluster_token`; null: initial_cluster has them. Blocks, perhaps without end. Its error is the
  /// start's. A new member alone calls it.
  std::function<absl::StatusOr<ClusterMap>(MemberId own, Attempt attempt)> discover;
  std::optional<JoinOptions> join;  ///< counts instead of the four above
  std::vector<std::string> advertise_peer_urls;
  absl::Status may_bootstrap;  ///< the error of a start that would begin a new cluster
  /// --force-new-cluster: a restart goes on as the only member, whoever else there was. See force_flag.h.
  bool force_new_cluster = false;
  bool is_reopened = false;  ///< this process has started the member before, and so never forces
  FindArchived find_archived = nullptr;
  /// For the Witness; null without --archive.
  std::function<absl::StatusOr<std::unique_ptr<archive::Target>>()> open_archive = nullptr;
  std::string archive_place;  ///< for messages
  int64_t abandon_revision = 0;
  std::vector<std::string> advertise_client_urls;
  bool is_shadow = false;  ///< --role shadow
  size_t max_learners = 1;
  std::function<uint64_t()> entropy;  ///< for IDs. REQUIRES: not null with `join` or `force_new_cluster`
  /// How other members are asked; borrowed. May be null where there are none.
  member::PeerCalls* calls = nullptr;
  /// The member may become a voter and has no quota of its own, so the member joins only an etcd whose quota
  /// is known.
  bool needs_etcd_quota = false;
  /// Lets the simulator's time pass until the condition holds or the process ends; null: the thread blocks.
  std::function<void(absl::FunctionRef<bool()> condition)> wait;
  /// How long a running cluster may take to answer a member that joins it,
  std::chrono::nanoseconds fetch_timeout = std::chrono::seconds(10);
  /// and the others of a new one to say whether this member ran before.
  std::chrono::nanoseconds ask_timeout = std::chrono::seconds(1);
  /// The address of a host name, for comparing URLs that differ in it alone; null: names stand for
  /// themselves.
  std::function<absl::StatusOr<std::string>(const std::string& host)> resolve;
  std::chrono::nanoseconds election_timeout = std::chrono::seconds(1);
  /// Called with the record when it was read, and when it changes. Any thread; may be null.
  std::function<void(const IdentityRecord&)> on_record;
  /// What to tell members that ask, while this one waits for its repair. May be null.
  std::function<void(const health::Report&)> on_waiting;
  /// Of the data directory's disk; null: there is always room.
  std::function<uint64_t()> free_bytes;
  /// Of the log's disk; nothing if that is the same one. REQUIRES: not null unless `free_bytes` is
  std::function<std::optional<uint64_t>()> free_log_bytes;
  size_t keep_segments = 0;  ///< --max-wals, for the room that a new WAL needs
  /// See backend::VerifyDatabaseFile.
  std::function<absl::StatusOr<uint64_t>(const std::string& path)> verify_database =
      &backend::VerifyDatabaseFile;
  /// env (borrowed, REQUIRES: not null), logger, metrics and segment size of the log.
  wal::Options wal;
};

/// A data directory that is ours, and what a member goes on from.
struct Prepared {
  Layout layout;
  std::unique_ptr<FileLock> lock;  ///< held as long as the member runs
  bool initialized = false;        ///< the directory held a member already: a restart
  std::shared_ptr<IdentityFile> record;
  std::optional<member::Greeting> greeting;  ///< with --join
  bool forces = false;                       ///< Options::force_new_cluster is set, and takes effect
  bool abandons_writes = false;              ///< the forced start gives up writes that the archive has
  int64_t archived_revision = 0;             ///< see Raise::archived
  bool is_being_repaired = false;
  bool compressed_before = false;  ///< that repair
  bool wal_is_compressed = false;  ///< the WAL has a compressed entry
  std::string origin;              ///< see ReadOrigin
  member::StartState start;
  std::unique_ptr<wal::Wal> wal;  ///< null until Finish where there was none
};

/// Is told what a start waits for, and lets so much time pass. False gives the start up.
using Rest = absl::FunctionRef<bool(const absl::Status& waiting, std::chrono::nanoseconds span)>;

/// First half of a start, before the database is opened: inspects the directory, greets the others, decides
/// (plan.h) and executes, until the member has its log or is refused. Blocks, perhaps without end. Without
/// --join, a first start that fails leaves nothing behind. Errors: InvalidArgument for a bad configuration;
/// Unavailable where another process has the directory; apply::RemovedError; FailedPrecondition, with advice.
absl::StatusOr<Prepared> Start(const Options& options, Rest rest);

/// The same for tools, without --join: it repairs nothing, and takes a removed member like any other. Only a
/// torn end of the log is changed. Errors besides: DataLoss.
absl::StatusOr<Prepared> Prepare(const Options& options);

/// Reads the log and its snapshot as Prepare does, and checks that they fit a database that has `applied` so
/// much.
absl::Status VerifyLog(const Options& options, const IdentityRecord& record, uint64_t applied);

/// Second half, with the database at `layout.backend_dir` open: takes a database over that etcd, or a crash,
/// left beside it (import.h), makes the log of a new member, and of a forced one a cluster of its own.
/// The record then says that it is a member.
/// Errors: FailedPrecondition where the database has a past that the log lacks.
absl::Status Finish(const Options& options, backend::Backend& backend, Prepared& prepared);

/// "name=url,name=url", sorted, as etcd prints --initial-cluster.
std::string InitialClusterText(const ClusterMap& cluster);

}  // namespace kvorum::bootstrap
