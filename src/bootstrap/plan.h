#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "member/greeting.h"
#include "recovery/start.h"

namespace kvorum::bootstrap {

// What a start means: pure functions. docs/architecture.md has the table, and sim/explorer checks them.

using recovery::IdentityRecord;
using recovery::LogEnd;
using recovery::Peers;
using recovery::Repair;

struct LocalState {
  IdentityRecord record{};
  bool has_log = false;
  bool has_database = false;
  bool has_served = false;
  /// Reads the whole WAL. Nothing if that fails. May be null.
  std::function<std::optional<LogEnd>()> read_log = nullptr;
  // For messages.
  std::string record_path{};
  std::string wal_dir{};
};

/// The peer URLs that --join stands for.
struct JoinList {
  std::vector<std::string> fixed{};  ///< as given; empty if one of them is a DNS name without a scheme
  /// Those of `fixed` whose host name gives several addresses, or none yet.
  std::set<std::string> shared{};
  std::vector<std::string> machines{};  ///< with all names that stand for several looked up
  std::vector<std::string> others{};    ///< their addresses of the other family, at which a cluster may run

  std::vector<std::string> all() const;
};

struct Flags {
  bool force_new_cluster = false;
  bool uses_join = false;
  std::vector<std::string> peer_urls{};  ///< --initial-advertise-peer-urls
  // With --join.
  member::Greeting self{};  ///< the part that does not come from the record
  JoinList list{};
  bool may_found = true;
  bool is_told_to_found = false;  ///< by `kvorumctl init`
  MemberId unused_id{};
};

/// What the others have said in one attempt.
struct Heard {
  struct Reply {
    std::string url;
    absl::StatusOr<member::Greeting> greeting;
  };
  std::vector<Reply> replies{};
  std::vector<member::Greeting> calls{};  ///< of members, since the process began
  /// It has been answering for so long that members which the list does not name would have called.
  bool has_listened = true;
  /// The process has waited for so long that machines which were started at the same time would run.
  bool has_waited_long = true;
  /// What was found at the addresses of WhomToProbe (rivals.h), which need not know the join handshake. A
  /// process that is starting gives no ID, and is listed under the ID that the identity file has for it.
  std::vector<member::Greeting> probed{};
  /// Asked only before a founding. May be null.
  std::function<absl::StatusOr<std::optional<ClusterId>>()> find_archived = nullptr;

  /// Among the replies.
  const member::Greeting* Find(absl::FunctionRef<bool(const member::Greeting&)> which) const;
};

struct Plan {
  enum class Action : uint8_t {
    kRestart,
    kForce,
    kFound,
    kJoin,
    kRefill,        ///< runs without its old log, within the bounds of its repair
    kStartByFlags,  ///< one of etcd's ways
    // These are followed by another decision.
    kRenew,  ///< sets the files of a member that is leaving aside, and only then saves the new ID
    kRestore,
    kRepair,
    kNoteDamage,
    kWait,
    // These end the process.
    kRefuse,
    kStayOut,
  };
  Action action = Action::kWait;
  IdentityRecord record{};  ///< to be saved before anything is done or said
  std::string reason{};
  std::string advice{};  ///< what a person can do; every wait that may last has one
};

/// Those who have not been greeted yet, as far as they are known by now.
std::vector<std::string> WhomToGreet(const LocalState& local, const Flags& flags, const Heard& heard);
member::Greeting GreetingOf(const LocalState& local, const Flags& flags, const Heard& heard);
/// Why a member with IdentityRecord::yielded_to does not serve, and what an operator can do.
std::string DescribeYielding(MemberId leader);
Plan Decide(const LocalState& local, const Flags& flags, const Heard& heard);

}  // namespace kvorum::bootstrap
