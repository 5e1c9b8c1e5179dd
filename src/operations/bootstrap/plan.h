#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "node/member/greeting.h"
#include "node/recovery/start.h"

namespace kvorum::bootstrap {

// The startup decision, as pure functions. plan.cc has the table, and sim/explorer checks the decisions.

using recovery::IdentityRecord;
using recovery::LogEnd;
using recovery::Peers;
using recovery::Repair;

struct LocalState {
  IdentityRecord record{};
  bool has_log = false;
  bool has_database = false;
  bool has_served = false;
  /// Reads the whole WAL. Nothing if that fails.
  std::function<std::optional<LogEnd>()> read_log = [] { return std::optional<LogEnd>(); };
  // For messages.
  std::string record_path{};
  std::string spent_flag_path{};
  std::string wal_dir{};
};

/// The peer URLs that --join stands for.
struct JoinList {
  std::vector<std::string> fixed{};  ///< as given; empty if one of them is a DNS name without a scheme
  /// The URLs of `fixed` whose host name resolves to several addresses, or to none yet.
  std::set<std::string> shared{};
  std::vector<std::string> machines{};  ///< one URL for each machine, with shared names resolved
  std::vector<std::string> others{};    ///< addresses in the other IP family, where a cluster may run

  std::vector<std::string> all() const;
};

struct Flags {
  bool force_new_cluster = false;
  bool uses_join = false;
  std::vector<std::string> peer_urls{};  ///< --initial-advertise-peer-urls
  /// The other members of --initial-cluster, if --initial-cluster-state is "existing".
  std::vector<std::vector<std::string>> existing_peers{};
  // With --join.
  member::Greeting self{};  ///< the fields that do not come from the identity file
  JoinList list{};
  bool may_bootstrap = true;
  bool is_init_requested = false;  ///< by `kvorumctl init`
  MemberId unused_id{};
};

/// Returns the newest cluster in the member's own archive, unless the member restores that cluster from
/// there. Called only before a bootstrap. May be null.
using FindArchived = std::function<absl::StatusOr<std::optional<ClusterId>>()>;

/// What one iteration of the startup loop has learned about the other machines.
struct Heard {
  struct Reply {
    std::string url;
    absl::StatusOr<member::Greeting> greeting;
  };
  struct Process : member::Greeting {
    bool reports_conflict = false;      ///< see maintenance::ConflictReporter
    std::vector<uint64_t> ancestors{};  ///< see IdentityRecord::ancestors
  };
  std::vector<Reply> replies{};
  std::vector<member::Greeting> calls{};  ///< received from members since the process started
  /// The process has been reachable for long enough that unlisted members would have made contact.
  bool has_listened = true;
  /// The process has waited for long enough that machines started at the same time would be running.
  bool has_waited_long = true;
  /// The processes at the addresses of ProbeTargets (rivals.h), which need not support the join handshake. A
  /// starting process reports no ID, and is listed under the ID from this member's identity file.
  std::vector<Process> probed{};
  FindArchived find_archived = nullptr;

  /// The first matching reply, or null.
  const member::Greeting* Find(absl::FunctionRef<bool(const member::Greeting&)> which) const;
};

struct Plan {
  enum class Action : uint8_t {
    kRestart,
    kForce,
    kBootstrap,
    kJoin,
    kResync,        ///< runs without the old WAL, within the bounds of the repair
    kStartByFlags,  ///< a static list, DNS or a discovery service, as in etcd
    // These are followed by another decision.
    kTakeNewId,  ///< sets the files of the earlier member aside, and only then saves the new record
    kRestore,
    kRepair,
    kRecordDataLoss,
    kWait,
    // These end the process.
    kRefuse,
    kStayOut,
  };
  Action action = Action::kWait;
  IdentityRecord record{};  ///< must be saved before the action, and before the next handshake
  std::string reason{};
  std::string advice{};  ///< for the operator; set for every wait that may last
};

/// The known peer URLs that have not been sent a handshake in this iteration.
std::vector<std::string> HandshakeTargets(const LocalState& local, const Flags& flags, const Heard& heard);
member::Greeting GreetingOf(const LocalState& local, const Flags& flags, const Heard& heard);
/// A member whose Raft log has its own removal cannot be forced.
inline constexpr std::string_view kAdviceOnRemoval =
    "If no other member is left, `kvorumutl restore DATA_DIR --data-dir NEW_DIR`, with the member's name and "
    "URLs, creates a new cluster from this data";
/// Why a member with IdentityRecord::yielded_to does not serve, and what an operator can do.
std::string DescribeYielding(MemberId leader);
/// The same for IdentityRecord::is_forced_out, without --join.
std::string DescribeForcedOut(const IdentityRecord& record);
/// The rule for every bootstrap. Returns what to wait for, with advice, if the archive may hold newer data
/// than the new cluster would begin with.
std::optional<Plan> AwaitArchivedCluster(const FindArchived& find_archived);
Plan Decide(const LocalState& local, const Flags& flags, const Heard& heard);

}  // namespace kvorum::bootstrap
