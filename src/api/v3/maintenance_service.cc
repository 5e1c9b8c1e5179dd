#include <utility>

#include "api/v3/call.h"
#include "api/v3/core.h"
#include "api/v3/errors.h"
#include "base/version.h"
#include "node/health/verdicts.h"
#include "proto/rpc.pb.h"
#include "store/cluster/version.h"

namespace kvorum::api_v3 {
namespace {

void ReplyNow(Call call, uint64_t term, const google::protobuf::MessageLite& body) {
  const int64_t revision = call.member().current_revision();
  call.Reply(revision, term, body.SerializeAsString());
}

/// An alarm as Status lists it among the errors (docs/internals/etcd/v3-api.md, "Maintenance").
std::string AlarmText(const apply::Alarm& alarm) {
  std::string text;
  if (alarm.member != MemberId(0)) text += fmt::format("memberID:{} ", alarm.member);
  if (alarm.type != apply::AlarmType::kNone) text += fmt::format("alarm:{} ", apply::AlarmName(alarm.type));
  return text;
}

void Status(Call call) {
  member::Member& member = call.member();
  const member::MemberStatus status = member.status();
  const backend::Sizes sizes = member.database().sizes();
  etcdserverpb::StatusResponse response;
  response.set_version(std::string(kApiVersion));
  response.set_dbsize(sizes.total_bytes);
  response.set_leader(status.leader.value());
  response.set_raftindex(status.committed_index);
  response.set_raftterm(status.term);
  response.set_raftappliedindex(status.applied_index);
  if (status.leader == MemberId(0)) response.add_errors("etcdserver: no leader");
  for (const apply::Alarm& alarm : member.alarms()) response.add_errors(AlarmText(alarm));
  if (const std::string why = health::WhyNoHealthyEndpoint(member.health().Current()); !why.empty())
    response.add_errors(why);
  response.set_dbsizeinuse(sizes.in_use_bytes);
  response.set_islearner(status.role == cluster::Role::kLearner);
  response.set_storageversion(cluster::StorageVersionOf(member.cluster().version()));
  response.set_dbsizequota(member.database().quota_bytes());
  const cluster::Downgrade downgrade = member.cluster().downgrade();
  response.mutable_downgradeinfo()->set_enabled(downgrade.enabled);
  response.mutable_downgradeinfo()->set_targetversion(downgrade.target_version);
  ReplyNow(std::move(call), status.term, response);
}

/// A shadow lists the alarms without an entry. The access rule has confirmed a linearizable read.
void ListAlarmsLocally(Call call, etcdserverpb::AlarmType type) {
  etcdserverpb::AlarmResponse response;
  for (const apply::Alarm& alarm : call.member().alarms()) {
    const auto raised = static_cast<etcdserverpb::AlarmType>(alarm.type);
    if (type != etcdserverpb::NONE && type != raised) continue;
    etcdserverpb::AlarmMember& listed = *response.add_alarms();
    listed.set_memberid(alarm.member.value());
    listed.set_alarm(raised);
  }
  const uint64_t term = call.member().status().term;
  ReplyNow(std::move(call), term, response);
}

void Alarm(Call call) {
  etcdserverpb::AlarmRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  if (request.action() != etcdserverpb::AlarmRequest::GET) {
    const absl::Status admitted = call.core().gate().Admit(call.info(), Audience::kAdministrators);
    if (!admitted.ok()) return call.Fail(admitted);
  } else if (const std::string why = health::WhyNoHealthyEndpoint(call.member().health().Current());
             !why.empty()) {
    // This call is how `endpoint health` finds out whether a member can write.
    return call.FailWith(absl::FailedPreconditionError(why));
  } else if (!call.member().profile().affects_cluster()) {
    return ListAlarmsLocally(std::move(call), request.alarm());
  }
  request.DiscardUnknownFields();
  const std::string encoded = request.SerializeAsString();
  Propose(std::move(call), apply::RequestKind::kAlarm, encoded);
}

void Defragment(Call call) {
  member::Member& member = call.member();
  const auto& tell = call.core().options().on_defragmentation;
  if (tell) tell(true);
  auto answer = AnswerOnLoop<absl::Status>(std::move(call), [](Call answered, const absl::Status&) {
    answered.Reply(0, answered.member().status().term, "");
  });
  member.database().Defragment([&tell, answer = std::move(answer)](absl::Status status) mutable {
    if (tell) tell(false);
    answer(std::move(status));
  });
}

void Hash(Call call) {
  member::Member& member = call.member();
  member.database().Hash(AnswerOnLoop<absl::StatusOr<uint32_t>>(
      std::move(call), [](Call answered, const absl::StatusOr<uint32_t>& hash) {
        etcdserverpb::HashResponse response;
        response.set_hash(*hash);
        const uint64_t term = answered.member().status().term;
        ReplyNow(std::move(answered), term, response);
      }));
}

void HashKv(Call call) {
  etcdserverpb::HashKVRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  member::Member& member = call.member();
  member.database().HashKv(
      request.revision(),
      AnswerOnLoop<absl::StatusOr<mvcc::HashResult>>(
          std::move(call), [](Call answered, const absl::StatusOr<mvcc::HashResult>& hash) {
            etcdserverpb::HashKVResponse response;
            response.set_hash(hash->hash);
            response.set_compact_revision(hash->compact_revision);
            response.set_hash_revision(hash->revision);
            const uint64_t term = answered.member().status().term;
            answered.Reply(hash->current_revision, term, response.SerializeAsString());
          }));
}

void MoveLeader(Call call) {
  etcdserverpb::MoveLeaderRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  member::Member& member = call.member();
  const MonotonicTime deadline = call.Deadline();
  member.membership().MoveLeader(
      MemberId(request.targetid()), deadline,
      AnswerOnLoop<absl::Status>(std::move(call), [](Call answered, const absl::Status&) {
        answered.Reply(0, answered.member().status().term, "");
      }));
}

/// "3.7.0" to "3.7".
std::string MajorMinor(const std::string& version) { return version.substr(0, version.rfind('.')); }

void Downgrade(Call call) {
  using etcdserverpb::DowngradeRequest;
  using Action = member::DowngradeAction;
  DowngradeRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  Action action = Action::kValidate;
  switch (request.action()) {
    case DowngradeRequest::VALIDATE:
      break;
    case DowngradeRequest::ENABLE:
      action = Action::kEnable;
      break;
    case DowngradeRequest::CANCEL:
      action = Action::kCancel;
      break;
    default:
      return call.FailWith(absl::UnknownError("etcdserver: unknown method"));
  }
  member::Member& member = call.member();
  const MonotonicTime deadline = call.Deadline();
  member.membership().ChangeDowngrade(
      action, request.version(), deadline,
      AnswerOnLoop<absl::StatusOr<std::string>>(
          std::move(call), [](Call answered, const absl::StatusOr<std::string>& version) {
            etcdserverpb::DowngradeResponse response;
            response.set_version(MajorMinor(*version));
            const uint64_t term = answered.member().status().term;
            ReplyNow(std::move(answered), term, response);
          }));
}

}  // namespace

void RegisterMaintenance(Core* core, grpc::Server* server) {
  AddUnary(core, server, "/etcdserverpb.Maintenance/Status", &Status);
  AddUnary(core, server, "/etcdserverpb.Maintenance/Alarm", &Alarm);
  AddUnary(core, server, "/etcdserverpb.Maintenance/Defragment", &Defragment);
  AddUnary(core, server, "/etcdserverpb.Maintenance/Hash", &Hash);
  AddUnary(core, server, "/etcdserverpb.Maintenance/HashKV", &HashKv);
  AddUnary(core, server, "/etcdserverpb.Maintenance/MoveLeader", &MoveLeader);
  AddUnary(core, server, "/etcdserverpb.Maintenance/Downgrade", &Downgrade);
}

}  // namespace kvorum::api_v3
