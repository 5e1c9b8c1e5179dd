#include "node/member/proposer.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "base/status.h"
#include "base/wire.h"
#include "node/member/errors.h"
#include "store/apply/entry_view.h"
#include "store/apply/errors.h"

namespace kvorum::member {
namespace {

constexpr uint64_t kMaxApplyLag = 5000;
constexpr uint64_t kMaxPriorityApplyLag = 10'000;
/// Requests that come together and take no memory of their own on their way.
constexpr size_t kUsualBatch = 64;

/// REQUIRES: an entry of BuildEntry, whose request comes first
bool IsLeaseRevocation(const Bytes& entry) {
  constexpr auto kField = static_cast<uint32_t>(apply::RequestKind::kLeaseRevoke);
  return entry.data()[0] == static_cast<char>(wire::Tag(kField, wire::Type::kLength));
}

/// Saving a snapshot may need one.
bool IsLogin(const Proposal& proposal) {
  const std::optional<apply::EntryView> entry =
      proposal.is_v2 ? std::nullopt : apply::ParseEntry(proposal.entry.view());
  return entry && entry->kind == static_cast<uint32_t>(apply::RequestKind::kAuthenticate);
}

}  // namespace

Proposer::Proposer(const MemberOptions& options, const Ports& ports, apply::State* state,
                   const SharedState* shared, PendingRequests* requests, Metrics* metrics,
                   std::function<absl::Status()> check_v2)
    : options_(options),
      ports_(ports),
      state_(*state),
      shared_(*shared),
      requests_(*requests),
      metrics_(*metrics),
      check_v2_(std::move(check_v2)),
      id_prefix_(state->cluster().local().value() << 48) {}

absl::Status Proposer::CheckBacklog(uint64_t max_lag) const {
  const uint64_t committed = shared_.committed.load(std::memory_order_acquire);
  const uint64_t applied = shared_.applied.load(std::memory_order_acquire);
  const bool behind = committed > applied + max_lag;
  const int64_t waiting = shared_.pending_bytes.load(std::memory_order_relaxed);
  if (behind || waiting > options_.max_pending_bytes.signed_value()) {
    return TooManyRequestsError();
  }
  return absl::OkStatus();
}

absl::Status Proposer::CheckLimits(const Proposal& proposal) const {
  if (shared_.integrity.load(std::memory_order_relaxed).is_doomed && !IsLogin(proposal))
    return apply::CorruptError();
  if (proposal.is_v2) {
    KVORUM_RETURN_IF_ERROR(check_v2_());
    return CheckBacklog(kMaxApplyLag);
  }
  if (proposal.entry.size() > options_.max_request_bytes) return RequestTooLargeError();
  const bool priority = options_.priority_requests && IsLeaseRevocation(proposal.entry);
  return CheckBacklog(priority ? kMaxPriorityApplyLag : kMaxApplyLag);
}

void Proposer::ProposeAll(std::span<Proposal> proposals) {
  const MonotonicTime now = ports_.clock->Now();
  const MonotonicTime latest = now + options_.request_timeout();
  absl::InlinedVector<replication::Proposal, kUsualBatch> entries;
  for (Proposal& proposal : proposals) {
    if (absl::Status limits = CheckLimits(proposal); !limits.ok()) {
      Refuse(std::move(limits), std::move(proposal.done));
      continue;
    }
    const MonotonicTime deadline = std::min(proposal.deadline, latest);
    requests_.Add({.id = proposal.id,
                   .start = now,
                   .deadline = deadline,
                   .bytes = proposal.entry.size(),
                   .entry = proposal.entry,
                   .done = std::move(proposal.done),
                   .late = std::move(proposal.late)});
    compression::SharedValues compressed =
        proposal.is_v2 ? nullptr : compressor_.Compress(proposal.entry.view());
    entries.push_back({.id = replication::ProposalId(proposal.id.value()),
                       .entry = std::move(proposal.entry),
                       .deadline = deadline,
                       .attachment = std::move(compressed)});
  }
  if (!entries.empty()) loop_->Propose(std::span(entries.data(), entries.size()));
}

absl::Status Proposer::CheckQuota(int64_t cost_bytes) {
  return state_.quota().Fits(PlainBytes(cost_bytes)) ? absl::OkStatus() : apply::NoSpaceError();
}

void Proposer::Refuse(absl::Status why, apply::Done done) {
  metrics_.proposals_failed.Add();
  ports_.maintenance_executor->Post(
      [why = std::move(why), done = std::move(done)]() mutable { done({.status = std::move(why)}); });
}

void Proposer::ProposeOwn(const apply::Request& request, Leader leader, apply::Done done) {
  const apply::RequestId id = NextRequestId();
  auth::Caller caller;
  if (state_.auth().enabled()) caller = {.user = auth::kRoot, .revision = state_.auth().revision()};
  ProposeEntry(id, apply::BuildEntry(request.kind, request.body, id, caller), std::move(done), leader);
}

void Proposer::ProposeLegacyPut(std::string_view path, std::string_view value, apply::Done done) {
  const apply::RequestId id = NextRequestId();
  ProposeEntry(id, apply::BuildLegacyPut(path, value, id), std::move(done));
}

void Proposer::ProposeOwnV2(v2store::Request request) {
  const apply::RequestId id = NextRequestId();
  request.id = id.value();
  ProposeEntry(id, v2store::Encode(request), [](const apply::Result&) {});
}

void Proposer::ProposeEntry(apply::RequestId id, Bytes entry, apply::Done done, Leader leader) {
  const MonotonicTime now = ports_.clock->Now();
  const MonotonicTime deadline = now + options_.request_timeout();
  requests_.Add({.id = id,
                 .start = now,
                 .deadline = deadline,
                 .entry = leader == Leader::kThisMember ? Bytes() : entry,
                 .is_own = true,
                 .done = std::move(done)});
  replication::Proposal proposal{
      .id = replication::ProposalId(id.value()), .entry = std::move(entry), .deadline = deadline};
  // Not the core's term: the applier, which has decided this, may be elections behind it.
  if (leader == Leader::kThisMember) proposal.as_leader_of = raft::Term(shared_.applied_leader_term.load());
  loop_->Propose(std::span(&proposal, 1));
}

void Proposer::ProposeConfChange(raft::ConfChange change, MonotonicTime deadline, apply::Done done) {
  const apply::RequestId id = NextRequestId();
  change.id = id.value();
  requests_.Add({.id = id, .start = ports_.clock->Now(), .deadline = deadline, .done = std::move(done)});
  if (change.type == raft::ConfChangeType::kRemoveNode &&
      change.node_id.value() == state_.cluster().local().value())
    own_removal_.store(id);
  loop_->ProposeConfChange(change, deadline);
}

void Proposer::OnRemoved() {
  ports_.apply_executor->Post([this] {
    if (PendingRequest request = requests_.Take(own_removal_.load()); request.done) request.done({});
  });
}

void Proposer::ProposeDecision(raft::ConfChangeType type, cluster::Member member, uint64_t decided_at,
                               apply::Done done) {
  const apply::RequestId id = NextRequestId();
  const MonotonicTime now = ports_.clock->Now();
  const MonotonicTime deadline = now + options_.request_timeout();
  requests_.Add({.id = id, .start = now, .deadline = deadline, .done = std::move(done)});
  // The first form of a change cannot demote, limits the learners, and refuses a URL that another member had.
  raft::ConfChangeV2 change{.changes = {{.type = type, .node_id = raft::NodeId(member.id.value())}}};
  change.context = Bytes::Copy(
      cluster::ToJson(cluster::ChangeContext{.member = std::move(member), .request = id.value()}));
  loop_->ProposeConfChange(change, deadline,
                           {.id = replication::ProposalId(id.value()), .at = raft::Index(decided_at)});
}

}  // namespace kvorum::member
