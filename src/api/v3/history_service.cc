#include <algorithm>

#include "api/v3/call.h"
#include "api/v3/core.h"
#include "api/v3/errors.h"
#include "api/v3/long_read.h"
#include "api/v3/undo_calls.h"
#include "api/v3/v2_authentication.h"
#include "fmt/format.h"
#include "proto/history.pb.h"
#include "store/apply/control_entry.h"

namespace kvorum::api_v3 {
namespace {

constexpr int64_t kMaxChanges = 1000;
/// Per response. A single larger value is still sent.
constexpr size_t kMaxChangesBytes = mvcc::Store::kChangesBytes;

void AnswerChanges(Call call, const kvorumpb::ChangesRequest& request) {
  const absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  const int64_t wanted = request.limit() <= 0 ? kMaxChanges : std::min(request.limit(), kMaxChanges);
  const int64_t before = request.before() <= 0 ? INT64_MAX : request.before();
  member::Member& member = call.member();
  const auto found =
      member.reads().Open(*caller).Changes(request.key(), before, static_cast<size_t>(wanted) + 1);
  if (!found.ok()) return call.Fail(found.status());

  const bool show_users = call.core().gate().Admit(call.info(), Audience::kAdministrators).ok();
  kvorumpb::ChangesResponse response;
  size_t bytes = 0;
  for (const mvcc::KeyChanges::Change& change : found->changes) {
    bytes += change.record.size();
    if (response.changes_size() == wanted || (bytes > kMaxChangesBytes && response.changes_size() > 0)) {
      response.set_more(true);
      break;
    }
    kvorumpb::Change& out = *response.add_changes();
    mvccpb::KeyValue& pair = *out.mutable_event()->mutable_kv();
    if (!Parse(change.record, &pair))
      return call.Fail(absl::DataLossError("a record of the key is malformed"));
    pair.set_mod_revision(change.revision.main);
    if (change.deleted) out.mutable_event()->set_type(mvccpb::Event::DELETE);
    if (member.history() == nullptr) continue;
    const std::optional<member::Moment> moment = member.history()->MomentOf(change.revision.main);
    if (!moment) continue;
    out.set_unix_seconds(std::chrono::floor<std::chrono::seconds>(moment->time.time_since_epoch()).count());
    if (show_users) out.set_user(moment->user);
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

void AnswerAt(Call call, int64_t unix_seconds) {
  member::Member& member = call.member();
  if (member.history() == nullptr)
    return call.FailWith(
        absl::UnimplementedError("kvorum: this server does not record the times of revisions"));
  const int64_t now = member.current_revision();
  const absl::StatusOr<int64_t> revision =
      member.history()->RevisionAt(unix_seconds, member.cluster().members().size() == 1);
  if (!revision.ok())
    return call.FailWith(absl::OutOfRangeError("kvorum: " + std::string(revision.status().message())));
  kvorumpb::AtResponse response;
  response.set_revision(*revision);
  call.Reply(now, member.status().term, response.SerializeAsString());
}

void At(Call call) {
  kvorumpb::AtRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  if (request.serializable()) return AnswerAt(std::move(call), request.unix_seconds());
  WhenReadConfirmed(std::move(call), [seconds = request.unix_seconds()](Call confirmed) {
    AnswerAt(std::move(confirmed), seconds);
  });
}

kvorumpb::HoldResponse TermsOfHold(member::Member& member) {
  kvorumpb::HoldResponse response;
  bool do_all_stretch = true;
  for (const health::MemberHealth& peer : member.health().Current().members) {
    if (peer.profile().is_reported || !(peer.answers || peer.is_healthy())) continue;
    if (peer.votes()) response.set_may_be_ignored(true);
    do_all_stretch = do_all_stretch && peer.profile().maintains_space;
  }
  response.set_database_bytes_in_use(member.database().sizes().in_use_bytes);
  response.set_room_bytes(member.database().Room(do_all_stretch));
  return response;
}

void Hold(Call call) {
  kvorumpb::HoldRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  member::Member& member = call.member();
  const absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  if (const auto permit = member.auth().PermitRead(*caller, request.key(), request.range_end()); !permit.ok())
    return call.Fail(permit.status());
  if (request.revision() < std::max<int64_t>(member.database().compact_revision(), 1))
    return call.Fail(mvcc::CompactedError());
  auto answer = AnswerOnLoop<absl::Status>(std::move(call), [](Call held, const absl::Status&) {
    const std::string response = TermsOfHold(held.member()).SerializeAsString();
    held.Reply(held.member().current_revision(), held.member().status().term, response);
  });
  member.writes().ProposeControl(
      apply::Hold{request.revision(), static_cast<apply::Hold::Rollback>(request.rollback())},
      member::Leader::kAny,
      [answer = std::move(answer)](const apply::Result& result) mutable { answer(result.status); });
}

void AnswerLog(Call call, const reads::KeyTree::LogPage& page) {
  member::Member& member = call.member();
  const auto moment_of = [history = member.history()](int64_t revision) {
    return history == nullptr ? member::Moment() : history->MomentOf(revision).value_or(member::Moment());
  };
  const auto seconds_of = [](const member::Moment& moment) {
    return std::chrono::floor<std::chrono::seconds>(moment.time.time_since_epoch()).count();
  };
  const bool show_users = call.core().gate().Admit(call.info(), Audience::kAdministrators).ok();
  kvorumpb::LogResponse response;
  for (const reads::KeyTree::Change& change : page.changes) {
    kvorumpb::LoggedChange& out = *response.add_changes();
    out.set_key(change.key);
    out.set_revision(change.revision);
    out.set_created(change.created);
    out.set_deleted(change.deleted);
    out.set_value_bytes(static_cast<int64_t>(change.value_bytes));
    out.set_value(change.value);
    if (change.previous) {
      SetPair(*change.previous, *out.mutable_previous());
      out.set_has_lease_ended(HasLeaseEnded(member, *change.previous));
    }
    const member::Moment moment = moment_of(change.revision);
    out.set_unix_seconds(seconds_of(moment));
    if (show_users) out.set_user(moment.user);
  }
  response.set_next_revision(page.next.main);
  response.set_next_position(page.next.sub);
  response.set_compact_revision(page.compact_revision);
  response.set_compact_unix_seconds(seconds_of(moment_of(page.compact_revision)));
  call.Reply(member.current_revision(), member.status().term, response.SerializeAsString());
}

void Log(Call call) {
  kvorumpb::LogRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  const absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  absl::StatusOr<reads::KeyTree> tree = call.member().reads().Open(*caller).Tree();
  if (!tree.ok()) return call.Fail(tree.status());
  reads::KeyTree::LogQuery query{
      .prefix = request.prefix(),
      .value_prefix = request.value_prefix(),
      .from = {request.from_revision(), std::max<int64_t>(request.from_position(), 0)},
      .to = request.to_revision(),
      .detail = request.detail() == kvorumpb::LogRequest::VALUE   ? undo::Detail::kValue
                : request.detail() == kvorumpb::LogRequest::LEASE ? undo::Detail::kLease
                                                                  : undo::Detail::kNone,
      .detail_to = request.detail_to_revision() > 0 ? request.detail_to_revision() : INT64_MAX};
  ReadOffLoop(
      std::move(call), kTypicalLongReadCost,
      [tree = *std::move(tree), query = std::move(query)](const std::atomic<bool>&) {
        return tree.Log(query);
      },
      &AnswerLog);
}

/// Without authentication everybody counts as root, but the archive also has the values that were deleted.
absl::Status CheckCallerWithoutLogin(const Call& call) {
  const std::string_view remote = call.info().remote;
  const bool is_local = remote == "@" || remote.starts_with("127.") || remote.starts_with("[::1]:");
  const bool has_certificate = call.core().options().verifies_certificates &&
                               call.info().request != nullptr && call.info().request->secure;
  if (!is_local && !has_certificate) {
    return absl::FailedPreconditionError(
        "kvorum: while authentication is off, the archive needs a client certificate, or a connection to the "
        "member's loopback address");
  }
  if (!HasV2Authentication(call.member().v2_store())) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "kvorum: the archive contains protected v2 keys, so enable the authentication of the v3 API");
}

void Archive(Call call) {
  kvorumpb::ArchiveRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  const auto& read = call.core().options().read_archive;
  if (!read) return call.FailWith(absl::FailedPreconditionError("kvorum: this member has no archive"));
  const bool has_login = call.core().gate().closed();
  const absl::Status allowed = has_login ? call.core().gate().Admit(call.info(), Audience::kAdministrators)
                                         : CheckCallerWithoutLogin(call);
  if (!allowed.ok()) return has_login ? call.Fail(allowed) : call.FailWith(allowed);
  read(
      request, /*may_decrypt=*/has_login, [call = std::move(call)](absl::StatusOr<std::string> body) mutable {
        http::Loop& loop = call.loop();
        loop.Post([call = std::move(call), body = std::move(body)]() mutable {
          if (!body.ok()) return call.FailWith(body.status());
          if (!TryReserve(call, std::ssize(*body))) return call.Refuse();
          call.ReplyWithBody(call.member().current_revision(), call.member().status().term, *std::move(body));
        });
      });
}

}  // namespace

void RegisterHistory(Core* core, grpc::Server* server) {
  AddUnary(core, server, "/kvorumpb.History/Changes", &Changes);
  AddUnary(core, server, "/kvorumpb.History/At", &At);
  AddUnary(core, server, "/kvorumpb.History/Hold", &Hold);
  AddUnary(core, server, "/kvorumpb.History/Log", &Log);
  AddUnary(core, server, "/kvorumpb.History/Deletions", &FindDeletions);
  AddUnary(core, server, "/kvorumpb.History/PlanUndo", &PlanUndo);
  AddUnary(core, server, "/kvorumpb.History/Archive", &Archive);
}

}  // namespace kvorum::api_v3
