#include "node/member/writes.h"

#include <utility>

#include "base/check.h"

namespace kvorum::member {

Proposal Writes::NewProposal(const apply::Request& request, const auth::Caller& caller,
                             MonotonicTime deadline, apply::Done done) {
  const apply::RequestId id = NextRequestId();
  return {.id = id,
          .entry = apply::BuildEntry(request.kind, request.body, id, caller),
          .deadline = deadline,
          .done = std::move(done)};
}

void Writes::Propose(const apply::Request& request, const auth::Caller& caller, MonotonicTime deadline,
                     apply::Done done) {
  Proposal proposal = NewProposal(request, caller, deadline, std::move(done));
  ProposeAll(std::span(&proposal, 1));
}

V2Outcome V2OutcomeOf(apply::Result result) {
  if (!result.status.ok()) return {.status = std::move(result.status), .result = {}};
  KVORUM_CHECK(result.v2 != nullptr);
  return {.status = absl::OkStatus(),
          .result = std::move(result.v2->result),
          .raft_index = result.v2->raft_index,
          .raft_term = result.v2->raft_term};
}

void Writes::ProposeV2(v2store::RequestView request, MonotonicTime deadline,
                       absl::AnyInvocable<void(V2Outcome)> done) {
  const apply::RequestId id = NextRequestId();
  request.id = id.value();
  Proposal proposal{.id = id,
                    .entry = v2store::Encode(request),
                    .deadline = deadline,
                    .done = [done = std::move(done)](
                                apply::Result result) mutable { done(V2OutcomeOf(std::move(result))); },
                    .is_v2 = true};
  ProposeAll(std::span(&proposal, 1));
}

}  // namespace kvorum::member
