#pragma once

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/executor.h"
#include "store/cluster/cluster.h"

namespace kvorum::health {

/// The response of each other member, or the error of the request.
template <typename T>
using Answers = std::map<MemberId, absl::StatusOr<T>>;

/// Calls `ask(member, answered)` for each of `others`; `answered` takes a StatusOr<T>, on any thread. `done`
/// runs on `executor`, never inside the call.
template <typename T, typename Query>
void QueryMembers(const std::vector<cluster::Member>& others, Executor* executor, Query ask,
                  absl::AnyInvocable<void(Answers<T>)> done) {
  struct Round {  // on the executor
    Answers<T> answers;
    size_t missing = 0;
    absl::AnyInvocable<void(Answers<T>)> done;
  };
  auto round = std::make_shared<Round>();  // shared by the requests
  round->missing = others.size();
  round->done = std::move(done);
  if (others.empty()) return executor->Post([round] { round->done({}); });
  for (const cluster::Member& member : others) {
    ask(member, [round, id = member.id, executor](absl::StatusOr<T> answer) {
      executor->Post([round, id, answer = std::move(answer)]() mutable {
        round->answers.emplace(id, std::move(answer));
        if (--round->missing == 0) round->done(std::move(round->answers));
      });
    });
  }
}

}  // namespace kvorum::health
