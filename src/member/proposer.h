#pragma once

#include <functional>
#include <span>
#include <string_view>

#include "apply/request.h"
#include "apply/state.h"
#include "auth/store.h"
#include "member/member.h"
#include "member/pending_requests.h"
#include "replication/raft_loop.h"

namespace kvorum::member {

/// The member's gate for proposals: gives ids, applies the limits, notes who waits, hands on to the raft
/// loop. Thread-safe.
class Proposer {
 public:
  /// `check_v2`: why requests of the v2 API may not be proposed now.
  Proposer(const MemberOptions& options, const Ports& ports, const apply::State* state,
           const SharedState* shared, PendingRequests* requests, Metrics* metrics,
           std::function<absl::Status()> check_v2);
  void Connect(replication::RaftLoop* loop) { loop_ = loop; }

  /// Unique among all members and runs (docs/reference/apply.md, "Request ids and limits").
  apply::RequestId NextId() { return apply::RequestId(id_prefix_ | requests_.NextNumber()); }

  /// See Member::ProposeAll.
  void Propose(std::span<Member::Proposal> proposals);

  // Requests of the member itself, which the limits do not hold back. It makes them as root.

  enum class Only : uint8_t {
    kAgreed,    ///< whoever leads
    kAsLeader,  ///< what only a leader may decide: fails where this member leads no more when the request
                ///< comes to consensus, and is never handed on to the one that does
  };
  void ProposeOwn(const apply::Request& request, apply::Done done, Only only = Only::kAgreed);
  /// In the form of releases before 3.6 (BuildLegacyPut).
  void ProposeLegacyPut(std::string_view path, std::string_view value, apply::Done done);
  /// A request of the v2 API that nobody waits for.
  void ProposeOwnV2(v2store::Request request);
  void ProposeConfChange(raft::ConfChange change, MonotonicTime deadline, apply::Done done);

 private:
  absl::Status CheckLimits(const Member::Proposal& proposal) const;
  absl::Status CheckBacklog(uint64_t max_lag) const;
  /// Says why a request is not proposed.
  void Refuse(absl::Status why, apply::Done done);
  void ProposeEntry(apply::RequestId id, Bytes entry, apply::Done done, Only only = Only::kAgreed);

  const MemberOptions options_;
  const Ports ports_;
  const auth::Store& auth_;
  const SharedState& shared_;
  PendingRequests& requests_;
  Metrics& metrics_;
  const std::function<absl::Status()> check_v2_;
  replication::RaftLoop* loop_ = nullptr;
  const uint64_t id_prefix_;
};

}  // namespace kvorum::member
