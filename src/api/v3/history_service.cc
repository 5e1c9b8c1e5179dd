#include <algorithm>

#include "api/v3/call.h"
#include "api/v3/core.h"
#include "api/v3/errors.h"
#include "fmt/format.h"
#include "proto/history.pb.h"

namespace kvorum::api_v3 {
namespace {

constexpr int64_t kMostChanges = 1000;
/// Of one response; a value that is larger alone is sent all the same.
constexpr size_t kMostBytes = mvcc::Store::kChangesBytes;

void AnswerChanges(Call call, const kvorumpb::ChangesRequest& request) {
  const absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  const int64_t wanted = request.limit() <= 0 ? kMostChanges : std::min(request.limit(), kMostChanges);
  const int64_t before = request.before() <= 0 ? INT64_MAX : request.before();
  member::Member& member = call.member();
  const auto found =
      member.reads().Open(*caller).Changes(request.key(), before, static_cast<size_t>(wanted) + 1);
  if (!found.ok()) return call.Fail(found.status());

  const bool tells_users = call.core().gate().Admit(call.info(), Audience::kAdministrators).ok();
  kvorumpb::ChangesResponse response;
  size_t bytes = 0;
  for (const mvcc::KeyChanges::Change& change : found->changes) {
    bytes += change.record.size();
    if (response.changes_size() == wanted || (bytes > kMostBytes && response.changes_size() > 0)) {
      response.set_more(true);
      break;
    }
    kvorumpb::Change& told = *response.add_changes();
    mvccpb::KeyValue& pair = *told.mutable_event()->mutable_kv();
    if (!Parse(change.record, &pair))
      return call.Fail(absl::DataLossError("a record of the key is malformed"));
    pair.set_mod_revision(change.revision.main);
    if (change.deleted) told.mutable_event()->set_type(mvccpb::Event::DELETE);
    if (member.history() == nullptr) continue;
    const std::optional<member::Moment> moment = member.history()->MomentOf(change.revision.main);
    if (!moment) continue;
    told.set_unix_seconds(std::chrono::floor<std::chrono::seconds>(moment->time.time_since_epoch()).count());
    if (tells_users) told.set_user(moment->user);
  }
  const int64_t revision = found->revision;
  const uint64_t term = member.status().term;
  call.Reply(revision, term, response.SerializeAsString());
}

void Changes(Call call) {
  kvorumpb::ChangesRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  if (request.key().empty())
    return call.FailWith(absl::InvalidArgumentError("etcdserver: key is not provided"));
  if (request.serializable()) return AnswerChanges(std::move(call), request);
  WhenReadConfirmed(std::move(call), [request = std::move(request)](Call confirmed) {
    AnswerChanges(std::move(confirmed), request);
  });
}

void At(Call call) {
  kvorumpb::AtRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  member::Member& member = call.member();
  constexpr int64_t kLastSecond = INT64_MAX / 1'000'000'000 - 1;  // that nanoseconds can count
  const std::chrono::seconds second(std::clamp(request.unix_seconds(), -kLastSecond, kLastSecond));
  const WallTime end_of_second{second + std::chrono::seconds(1) - std::chrono::nanoseconds(1)};
  const std::optional<int64_t> revision =
      member.history() == nullptr ? std::nullopt : member.history()->RevisionAt(end_of_second);
  if (!revision) {
    return call.FailWith(absl::OutOfRangeError("kvorum: this member has no record of that time"));
  }
  kvorumpb::AtResponse response;
  response.set_revision(*revision);
  call.Reply(member.current_revision(), member.status().term, response.SerializeAsString());
}

}  // namespace

void RegisterHistory(Core* core, grpc::Server* server) {
  AddUnary(core, server, "/kvorumpb.History/Changes", &Changes);
  AddUnary(core, server, "/kvorumpb.History/At", &At);
}

}  // namespace kvorum::api_v3
