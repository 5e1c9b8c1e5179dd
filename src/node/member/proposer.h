#pragma once

#include <atomic>
#include <functional>
#include <span>
#include <string_view>

#include "consensus/replication/raft_loop.h"
#include "node/member/member.h"
#include "node/member/member_versions.h"
#include "node/member/pending_requests.h"
#include "node/member/value_compressor.h"
#include "store/apply/request.h"
#include "store/apply/state.h"
#include "store/auth/store.h"

namespace kvorum::member {

/// Implements Writes: gives ids, applies the limits, notes who waits, and hands on to the Raft loop.
class Proposer final : public Writes {
 public:
  /// `check_v2`: why requests of the v2 API may not be proposed now.
  Proposer(const MemberOptions& options, const Ports& ports, apply::State* state, const SharedState* shared,
           PendingRequests* requests, Metrics* metrics, std::function<absl::Status()> check_v2);
  void Connect(replication::RaftLoop* loop) { loop_ = loop; }

  apply::RequestId NextRequestId() override { return apply::RequestId(id_prefix_ | requests_.NextNumber()); }
  void ProposeAll(std::span<Proposal> proposals) override;
  absl::Status CheckQuota(int64_t cost_bytes) override;
  void ProposeOwn(const apply::Request& request, Leader leader, apply::Done done) override;
  void ProposeLegacyPut(std::string_view path, std::string_view value, apply::Done done) override;
  void ProposeNoOps(size_t count) override;

  /// Proposes this member's own name and client URLs, as the body of a kClusterMemberAttrSet or, in the
  /// legacy form, as JSON. A shadow proposes nothing else.
  void ProposeAttributes(MembershipForm form, std::string_view attributes, apply::Done done);
  /// A request of the v2 API that nobody waits for.
  void ProposeOwnV2(v2store::Request request);
  void ProposeConfChange(raft::ConfChange change, MonotonicTime deadline, apply::Done done);
  /// See Membership::ChangeAsLeader.
  void ProposeDecision(raft::ConfChangeType type, cluster::Member member, uint64_t decided_at,
                       apply::Done done);
  /// Answers the request that asked for this member's removal. The others may hang up on it before it has
  /// heard that the entry is committed.
  void OnRemoved();

 private:
  enum class Content : uint8_t { kOwnAttributes, kOther };

  /// Every proposal passes here before it reaches the Raft loop. Returns false if the request must not be
  /// proposed, because this member is a shadow; the request is then answered locally.
  [[nodiscard]] bool Register(PendingRequest request, Content content = Content::kOther);
  auth::Caller OwnCaller() const;
  absl::Status CheckLimits(const Proposal& proposal) const;
  absl::Status CheckBacklog(uint64_t max_lag) const;
  /// Returns false if the entry would be contested (apply/contested.h), and then takes over the proposal.
  /// `is_confirmed`: a linearizable read has been confirmed since the request arrived.
  [[nodiscard]] bool ScreenBesideEtcd(Proposal& proposal, bool is_confirmed);
  void ProposeScreened(std::span<Proposal> proposals, bool is_confirmed);
  /// Says why a request is not proposed.
  void Refuse(absl::Status why, apply::Done done);
  void ProposeEntry(apply::RequestId id, Bytes entry, apply::Done done, Leader leader = Leader::kAny,
                    Content content = Content::kOther);

  const MemberOptions options_;
  const Ports ports_;
  apply::State& state_;
  const SharedState& shared_;
  PendingRequests& requests_;
  Metrics& metrics_;
  const std::function<absl::Status()> check_v2_;
  ValueCompressor compressor_{ports_.backend, ports_.background_executor, options_.first_dictionary_bytes};
  replication::RaftLoop* loop_ = nullptr;
  const uint64_t id_prefix_;
  std::atomic<apply::RequestId> own_removal_{};
};

}  // namespace kvorum::member
