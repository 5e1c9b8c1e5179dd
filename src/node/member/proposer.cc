#include "node/member/proposer.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "base/wire.h"
#include "node/member/errors.h"
#include "node/member/v2_space.h"
#include "store/apply/auth_requests.h"
#include "store/apply/contested.h"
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

/// A shadow's answer to a request. Logins and queries of users and roles change no replicated state, and
/// their methods have confirmed a linearizable read, so they need no entry. REQUIRES: on the apply executor
absl::StatusOr<std::string> AnswerWithoutLog(apply::State& state, const Bytes& data) {
  using enum apply::RequestKind;
  const std::optional<apply::EntryView> entry =
      data.is_null() ? std::nullopt : apply::ParseEntry(data.view());
  const auto is_kind = [&entry](apply::RequestKind kind) {
    return entry && entry->kind == apply::KindNumber(kind);
  };
  if (!entry ||
      std::ranges::none_of(
          std::array{kAuthenticate, kAuthUserGet, kAuthUserList, kAuthRoleGet, kAuthRoleList}, is_kind))
    return ShadowError();
  KVORUM_RETURN_IF_ERROR(apply::WritePermissions(state.auth(), state.lessor()).CheckKind(*entry));
  return apply::ApplyAuthRequest(state.auth(), state.tokens(), *entry, state.backend().applied().index);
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
  if (shared_.beside_etcd.hold.is_refusing()) return OutvotedError();
  if (shared_.integrity.load(std::memory_order_relaxed).is_doomed && !IsLogin(proposal))
    return apply::CorruptError();
  if (proposal.is_v2) {
    KVORUM_RETURN_IF_ERROR(check_v2_());
    KVORUM_RETURN_IF_ERROR(CheckV2Space(state_, options_.memory, proposal.entry.view()));
    return CheckBacklog(kMaxApplyLag);
  }
  if (proposal.entry.size() > options_.max_request_bytes) return RequestTooLargeError();
  const bool priority = options_.priority_requests && IsLeaseRevocation(proposal.entry);
  return CheckBacklog(priority ? kMaxPriorityApplyLag : kMaxApplyLag);
}

bool Proposer::Register(PendingRequest request, Content content) {
  if (options_.profile.affects_cluster() || content == Content::kOwnAttributes ||
      IsPlanted(PlantedBug::kShadowProposes)) {
    requests_.Add(std::move(request));
    return true;
  }
  const apply::RequestId id = request.id;
  // A pending entry would be proposed again after a change of leader.
  Bytes entry = std::exchange(request.entry, Bytes());
  requests_.Add(std::move(request));
  ports_.apply_executor->Post([this, id, entry = std::move(entry)] {
    PendingRequest pending = requests_.Take(id);
    if (!pending.done) return;
    const absl::StatusOr<std::string> body = AnswerWithoutLog(state_, entry);
    pending.done({.status = body.status(),
                  .revision = state_.store().current_revision(),
                  .term = shared_.term.load(std::memory_order_acquire),
                  .body = body.value_or(""),
                  .index = body.ok() ? state_.backend().applied().index : 0});
  });
  return false;
}

bool Proposer::ScreenBesideEtcd(Proposal& proposal, bool is_confirmed) {
  const std::optional<apply::EntryView> entry =
      proposal.is_v2 ? std::nullopt : apply::ParseEntry(proposal.entry.view());
  if (!entry) return true;
  absl::Status refusal = apply::ForeseeContestedRefusal(state_, *entry);
  if (refusal.ok()) {
    if (std::optional<Bytes> renewed = apply::WithCurrentAuthRevision(state_, *entry))
      proposal.entry = *std::move(renewed);
    return true;
  }
  if (is_confirmed || shared_.ReadsAreConfirmed()) {
    Refuse(std::move(refusal), std::move(proposal.done));
    return false;
  }
  // This member may not have applied the entry that allows the request.
  proposal.deadline = std::min(proposal.deadline, ports_.clock->Now() + options_.request_timeout());
  const MonotonicTime deadline = proposal.deadline;
  loop_->ConfirmRead(deadline, [this, waiting = std::move(proposal)](absl::Status read) mutable {
    if (!read.ok()) return waiting.done({.status = std::move(read)});
    ports_.apply_executor->Post([this, waiting = std::move(waiting)]() mutable {
      ProposeScreened(std::span(&waiting, 1), /*is_confirmed=*/true);
    });
  });
  return false;
}

void Proposer::ProposeAll(std::span<Proposal> proposals) {
  ProposeScreened(proposals, /*is_confirmed=*/false);
}

void Proposer::ProposeScreened(std::span<Proposal> proposals, bool is_confirmed) {
  const bool is_beside_etcd = shared_.beside_etcd.is_active.load(std::memory_order_relaxed);
  const MonotonicTime now = ports_.clock->Now();
  const MonotonicTime latest = now + options_.request_timeout();
  // The constructor sets the size, and the spare room is never read.
  __attribute__((uninitialized)) absl::InlinedVector<replication::Proposal, kUsualBatch> entries;
  for (Proposal& proposal : proposals) {
    if (absl::Status limits = CheckLimits(proposal); !limits.ok()) {
      Refuse(std::move(limits), std::move(proposal.done));
      continue;
    }
    if (is_beside_etcd && !ScreenBesideEtcd(proposal, is_confirmed)) continue;
    const MonotonicTime deadline = std::min(proposal.deadline, latest);
    if (!Register({.id = proposal.id,
                   .start = now,
                   .deadline = deadline,
                   .bytes = proposal.entry.size(),
                   .entry = proposal.entry,
                   .done = std::move(proposal.done),
                   .late = std::move(proposal.late)}))
      continue;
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

auth::Caller Proposer::OwnCaller() const {
  if (!state_.auth().enabled()) return {};
  return {.user = auth::kRoot, .revision = state_.auth().revision()};
}

void Proposer::ProposeOwn(const apply::Request& request, Leader leader, apply::Done done) {
  const apply::RequestId id = NextRequestId();
  ProposeEntry(id, apply::BuildEntry(request.kind, request.body, id, OwnCaller()), std::move(done), leader);
}

void Proposer::ProposeAttributes(MembershipForm form, std::string_view attributes, apply::Done done) {
  const apply::RequestId id = NextRequestId();
  Bytes entry =
      form == MembershipForm::kLegacy
          ? apply::BuildLegacyPut(apply::LegacyAttributesPath(state_.cluster().local()), attributes, id)
          : apply::BuildEntry(apply::RequestKind::kClusterMemberAttrSet, attributes, id, OwnCaller());
  ProposeEntry(id, std::move(entry), std::move(done), Leader::kAny, Content::kOwnAttributes);
}

void Proposer::ProposeLegacyPut(std::string_view path, std::string_view value, apply::Done done) {
  const apply::RequestId id = NextRequestId();
  ProposeEntry(id, apply::BuildLegacyPut(path, value, id), std::move(done));
}

void Proposer::ProposeNoOps(size_t count) {
  KVORUM_CHECK(options_.profile.affects_cluster());
  const MonotonicTime deadline = ports_.clock->Now() + options_.election_timeout;
  std::vector<replication::Proposal> entries;
  entries.reserve(count);
  while (entries.size() < count) {
    const apply::RequestId id = NextRequestId();
    entries.push_back({.id = replication::ProposalId(id.value()),
                       .entry = apply::BuildEntry(apply::RequestKind::kLeaseCheckpoint, "", id, {}),
                       .deadline = deadline});
  }
  loop_->Propose(entries);
}

void Proposer::ProposeOwnV2(v2store::Request request) {
  const apply::RequestId id = NextRequestId();
  request.id = id.value();
  ProposeEntry(id, v2store::Encode(request), [](const apply::Result&) {});
}

void Proposer::ProposeEntry(apply::RequestId id, Bytes entry, apply::Done done, Leader leader,
                            Content content) {
  const MonotonicTime now = ports_.clock->Now();
  const MonotonicTime deadline = now + options_.request_timeout();
  if (!Register({.id = id,
                 .start = now,
                 .deadline = deadline,
                 .entry = leader == Leader::kThisMember ? Bytes() : entry,
                 .is_own = true,
                 .done = std::move(done)},
                content))
    return;
  replication::Proposal proposal{
      .id = replication::ProposalId(id.value()), .entry = std::move(entry), .deadline = deadline};
  // Not the core's term: the applier, which has decided this, may be elections behind it.
  if (leader == Leader::kThisMember) proposal.as_leader_of = raft::Term(shared_.applied_leader_term.load());
  loop_->Propose(std::span(&proposal, 1));
}

void Proposer::ProposeConfChange(raft::ConfChange change, MonotonicTime deadline, apply::Done done) {
  const apply::RequestId id = NextRequestId();
  change.id = id.value();
  if (!Register({.id = id, .start = ports_.clock->Now(), .deadline = deadline, .done = std::move(done)}))
    return;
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
  if (!Register({.id = id, .start = now, .deadline = deadline, .done = std::move(done)})) return;
  // The first form of a change cannot demote, limits the learners, and refuses a URL that another member had.
  raft::ConfChangeV2 change{.changes = {{.type = type, .node_id = raft::NodeId(member.id.value())}}};
  change.context = Bytes::Copy(
      cluster::ToJson(cluster::ChangeContext{.member = std::move(member), .request = id.value()}));
  loop_->ProposeConfChange(change, deadline,
                           {.id = replication::ProposalId(id.value()), .at = raft::Index(decided_at)});
}

}  // namespace kvorum::member
