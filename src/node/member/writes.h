#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/clock.h"
#include "store/apply/control_entry.h"
#include "store/apply/request.h"
#include "store/auth/store.h"
#include "store/v2store/store.h"

namespace kvorum::member {

/// Waits for the result of a request that has timed out, without proposing the request again.
struct LateWait {
  std::chrono::nanoseconds timeout;
  apply::Done done;  ///< may run before the request's own `done`, on another thread
};

struct Proposal {
  apply::RequestId id;
  Bytes entry;             ///< has the same id
  MonotonicTime deadline;  ///< counts up to MemberOptions::request_timeout() from now
  apply::Done done;
  /// A v2 request is refused while some member could not apply it. api/ limits the size.
  bool is_v2 = false;
  std::unique_ptr<LateWait> late = nullptr;  ///< may be null
};

/// The result of a request of the v2 API (docs/internals/etcd/v2-replication.md).
struct V2Outcome {
  /// The error has etcd's internal text. FailedPrecondition names a member that cannot apply v2 requests.
  absl::Status status;
  v2store::Result result;   ///< if the status is OK
  uint64_t raft_index = 0;  ///< the commit index at apply time
  uint64_t raft_term = 0;   ///< of the last entry applied
};
V2Outcome V2OutcomeOf(apply::Result result);

/// Which member must be the leader when an internal request enters the Raft log.
enum class Leader : uint8_t {
  kAny,
  kThisMember,  ///< the request fails, and is not forwarded, if this member no longer leads
};

/// Proposes requests to the Raft log. See Member for threads and callbacks.
class Writes {
 public:
  virtual ~Writes() = default;

  /// Unique among all members and runs (docs/internals/etcd/apply.md, "Request ids and limits").
  virtual apply::RequestId NextRequestId() = 0;
  /// Proposes the requests in order, with one wake-up of the member's threads. Moves from `proposals`. Errors
  /// besides the requests' own: "etcdserver: request is too large", "etcdserver: too many requests",
  /// "etcdserver: request timed out" and its variants (docs/internals/etcd/v3-errors.md, "Time-outs"),
  /// "etcdserver: server stopped".
  virtual void ProposeAll(std::span<Proposal> proposals) = 0;
  /// Returns "etcdserver: no space", and raises the alarm, if a write of `cost_bytes` would cross the quota.
  virtual absl::Status CheckQuota(int64_t cost_bytes) = 0;

  /// Proposes an internal request, as root and exempt from all limits.
  virtual void ProposeOwn(const apply::Request& request, Leader leader, apply::Done done) = 0;
  void ProposeControl(const apply::Control& control, Leader leader, apply::Done done) {
    ProposeOwn({apply::RequestKind::kLeaseCheckpoint, apply::EncodeControl(control)}, leader,
               std::move(done));
  }
  /// Like ProposeOwn, in the form of releases before 3.6 (apply::BuildLegacyPut).
  virtual void ProposeLegacyPut(std::string_view path, std::string_view value, apply::Done done) = 0;
  /// Proposes entries without an effect on any release, and does not wait for them.
  virtual void ProposeNoOps(size_t count) = 0;

  /// `caller` is empty while authentication is off.
  Proposal NewProposal(const apply::Request& request, const auth::Caller& caller, MonotonicTime deadline,
                       apply::Done done);
  void Propose(const apply::Request& request, const auth::Caller& caller, MonotonicTime deadline,
               apply::Done done);
  /// Assigns the request's ID.
  void ProposeV2(v2store::RequestView request, MonotonicTime deadline,
                 absl::AnyInvocable<void(V2Outcome)> done);
};

}  // namespace kvorum::member
