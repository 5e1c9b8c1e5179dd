// How a call's write gets into the Raft log: the functions Propose and ProposeAs of call.h.

#include <memory>
#include <string>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "api/v3/call.h"
#include "api/v3/inner_calls.h"
#include "api/v3/reserved_source.h"
#include "api/v3/turns.h"

namespace kvorum::api_v3 {
namespace {

using AfterWrite = absl::AnyInvocable<void(Call, apply::Result)>;

/// Batches the writes that arrive in one turn of a loop, so that the first write does not wake the member's
/// threads and start a WAL write alone.
class TurnProposals final : public http::TurnEnd {
 public:
  explicit TurnProposals(member::Member& member) : member_(member) {}

  /// On `loop`.
  static void Add(http::Loop& loop, member::Member& member, member::Proposal proposal) {
    thread_local std::weak_ptr<TurnProposals> newest;  // owned by the loop until the turn ends
    std::shared_ptr<TurnProposals> batch = newest.lock();
    if (batch == nullptr || &batch->member_ != &member) {
      newest = batch = std::make_shared<TurnProposals>(member);
      loop.AtTurnEnd(batch);
    }
    batch->proposals_.push_back(std::move(proposal));
    if (batch->proposals_.size() == kMaxBatchSize) batch->OnTurnEnd();
  }

  void OnTurnEnd() override {
    member_.writes().ProposeAll({proposals_.data(), proposals_.size()});
    proposals_.clear();
  }

 private:
  /// In a long turn, the disk should not stand idle.
  static constexpr size_t kMaxBatchSize = 32;

  member::Member& member_;
  absl::InlinedVector<member::Proposal, kMaxBatchSize> proposals_;
};

/// Forwards the result of a timed-out write. Null unless the call has a LateResult.
std::unique_ptr<member::LateWait> LateWaitOf(const Call& call) {
  const LateResult* const wanted = LateResultOf(call.info());
  if (wanted == nullptr) return nullptr;
  auto forward = [&loop = call.loop(), late = *wanted](apply::Result result) mutable {
    loop.Post([late = std::move(late), result = std::move(result)] {
      if (result.status.ok()) late(result);
    });
  };
  return std::make_unique<member::LateWait>(
      member::LateWait{.timeout = kCleanupTime, .done = std::move(forward)});
}

void ProposeNow(Call call, const auth::Caller& caller, const apply::Request& request, Ticket ticket,
                AfterWrite then) {
  member::Member& member = call.member();
  const MonotonicTime deadline = call.Deadline();
  http::Loop& home = call.loop();
  std::unique_ptr<member::LateWait> late = LateWaitOf(call);
  call.Await(RequestLatency::Awaited::kCommit);
  member::Proposal proposal =
      member.writes().NewProposal(request, caller, deadline,
                                  [call = std::move(call), ticket = std::move(ticket),
                                   then = std::move(then)](apply::Result result) mutable {
                                    call.NoteApplied(result.index);
                                    if (result.is_overdue)
                                      ticket.Abandon();  // the entry may still be in the backlog
                                    http::Loop& loop = call.loop();
                                    loop.Post([call = std::move(call), ticket = std::move(ticket),
                                               then = std::move(then), result = std::move(result)]() mutable {
                                      ticket = {};
                                      if (!result.status.ok()) return call.Fail(result.status);
                                      then(std::move(call), std::move(result));
                                    });
                                  });
  proposal.late = std::move(late);
  TurnProposals::Add(home, member, std::move(proposal));
}

void ReplyWithResult(Call call, apply::Result result) {
  // The values may have grown since the response was measured.
  const bool is_large =
      result.deleted != nullptr || std::ssize(result.body) > admission::ResponseMemory::kUnreservedBytes;
  if (is_large && !call.has_reservation() && call.info().client() != nullptr &&
      call.info().client()->overdrawn()) {
    return call.FailWith(absl::ResourceExhaustedError(
        "etcdserver: the request was applied, but the member has no memory for its response"));
  }
  if (result.deleted == nullptr)
    return call.ReplyWithBody(result.revision, result.term, std::move(result.body));
  std::string fields;
  call.core().header().Append(fields, result.revision, result.term);
  call.Reply(SourceOf(reads::DeletionBody(fields + result.body, std::move(*result.deleted))), /*count=*/0,
             result.revision);
}

}  // namespace

void Propose(Call call, apply::RequestKind kind, std::string_view encoded, const ApplyEstimate& estimate) {
  const int64_t bytes = estimate.reads.memory_bytes + estimate.changes.memory_bytes;
  if (TryReserve(call, bytes)) return Propose(std::move(call), kind, encoded, &ReplyWithResult, estimate);
  if (call.core().gate().closed()) {
    if (const auto caller = call.Identify(); !caller.ok()) return call.Fail(caller.status());
  }
  AwaitMemory(std::move(call), bytes, [kind, copy = std::string(encoded), estimate](Call admitted) {
    Propose(std::move(admitted), kind, copy, &ReplyWithResult, estimate);
  });
}

void Propose(Call call, apply::RequestKind kind, std::string_view encoded, AfterWrite then,
             const ApplyEstimate& estimate) {
  auth::Identity caller;
  if (call.core().gate().closed()) {
    absl::StatusOr<auth::Identity> known = call.Identify();
    if (!known.ok()) return call.Fail(known.status());
    caller = *std::move(known);
  }
  ProposeAs(std::move(call), caller, kind, encoded, std::move(then), estimate);
}

void ProposeAs(Call call, const auth::Caller& caller, apply::RequestKind kind, std::string_view encoded,
               AfterWrite then, const ApplyEstimate& estimate) {
  if (call.client() == nullptr) {
    return ProposeNow(std::move(call), caller, {kind, encoded}, Ticket(), std::move(then));
  }
  const admission::Cost cost = admission::WriteCost(estimate.changes.keys, encoded.size()) +
                               admission::ReadCost(estimate.reads.keys, estimate.reads.bytes);
  admission::Turnstile& writes = call.client()->admission().writes();
  if (std::optional<Ticket> ticket = writes.TryEnter(cost, call.ready())) {
    call.AddWrite(cost, encoded.size());
    return ProposeNow(std::move(call), caller, {kind, encoded}, *std::move(ticket), std::move(then));
  }
  const MonotonicTime deadline = call.Deadline();
  // Usually the call has these bytes already.
  std::optional<std::string> copy;
  if (encoded != call.request()) copy.emplace(encoded);
  AwaitTurn(std::move(call), writes, cost, deadline,
            [user = std::string(caller.user), revision = caller.revision, kind, copy = std::move(copy), cost,
             then = std::move(then)](Call admitted, Ticket ticket) mutable {
              const std::string_view body = copy ? std::string_view(*copy) : admitted.request();
              admitted.AddWrite(cost, body.size());
              ProposeNow(std::move(admitted), {.user = user, .revision = revision}, {kind, body},
                         std::move(ticket), std::move(then));
            });
}

}  // namespace kvorum::api_v3
