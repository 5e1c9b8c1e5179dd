#pragma once

#include <optional>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "api/v3/call.h"
#include "node/health/cluster_health.h"
#include "store/settings/settings.h"

namespace kvorum::api_v3 {

// The steps that all calls share which show or change the cluster settings.

using WithView = absl::AnyInvocable<void(Call, const health::ClusterHealth&)>;

/// Polls the other members, and continues on the call's loop.
inline void WithFreshView(Call call, WithView then) {
  member::Member& member = call.member();
  http::Loop& loop = call.loop();
  member.health().Poll(member.options().election_timeout, std::nullopt,
                       [&member, &loop, call = std::move(call), then = std::move(then)]() mutable {
                         loop.Post([health = member.health().Current(), call = std::move(call),
                                    then = std::move(then)]() mutable { then(std::move(call), health); });
                       });
}

/// Proposes `change`. Fails the call, or continues on the call's loop once this member has applied the
/// change.
inline void ProposeSettings(Call call, const settings::Settings& change,
                            absl::AnyInvocable<void(Call)> then) {
  member::Writes& writes = call.member().writes();
  auto answer = AnswerOnLoop<absl::Status>(
      std::move(call),
      [then = std::move(then)](Call changed, const absl::Status&) mutable { then(std::move(changed)); });
  writes.ProposeControl(
      change, member::Leader::kAny,
      [answer = std::move(answer)](const apply::Result& result) mutable { answer(result.status); });
}

}  // namespace kvorum::api_v3
