#include "store/apply/request_applier.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "base/version.h"
#include "base/wire.h"
#include "proto/membership.pb.h"
#include "proto/rpc.pb.h"
#include "store/apply/control_entry.h"
#include "store/apply/errors.h"
#include "store/cluster/version.h"

namespace kvorum::apply {
namespace {

using cluster::Cluster;

constexpr cluster::Version kFirstWithStorageVersion{.major = 3, .minor = 6};

absl::Status Malformed(const EntryView& entry) { return MalformedError(KindName(entry.kind)); }

absl::Status NewerReleaseError(std::string_view what) {
  return absl::InternalError(
      fmt::format("{}: start a newer release of Kvorum (the data is not corrupt)", what));
}

template <typename Message>
absl::StatusOr<Message> Decode(const EntryView& entry) {
  Message message;
  if (!IsWellFormed(entry) ||
      !message.ParseFromArray(entry.body.data(), static_cast<int>(entry.body.size()))) {
    return Malformed(entry);
  }
  return message;
}

}  // namespace

absl::StatusOr<Result> RequestApplier::Apply(const EntryView& entry, Want want) {
  Result result;
  result.status = CheckAllowed(entry);
  if (result.status.ok()) {
    absl::StatusOr<KvReply> reply = Dispatch(entry, want);
    if (absl::IsDataLoss(reply.status())) {
      return absl::DataLossError(fmt::format("cannot apply log entry {}: {}", Index(), reply.status()));
    }
    if (absl::IsInternal(reply.status())) return reply.status();  // this release is too old
    if (reply.ok()) {
      result.body = std::move(reply->body);
      result.deleted = std::move(reply->deleted);
      result.revision = reply->revision;
      return result;
    }
    result.status = reply.status();
    if (IsMalformed(result.status)) LogSkipped(result.status);
  }
  result.revision = state_.store().current_revision();
  return result;
}

absl::Status RequestApplier::CheckAllowed(const EntryView& entry) const {
  const bool touches_keys = entry.kind >= kRangeKind && entry.kind <= KindNumber(RequestKind::kLeaseRevoke);
  if (touches_keys && state_.alarms().Any(AlarmType::kCorrupt)) return CorruptError();
  return permissions_.CheckKind(entry);
}

absl::StatusOr<KvReply> RequestApplier::Dispatch(const EntryView& entry, Want want) {
  switch (entry.kind) {
    case KindNumber(RequestKind::kPut):
      return Put(entry, want);
    case KindNumber(RequestKind::kDeleteRange):
      return DeleteRange(entry, want);
    case KindNumber(RequestKind::kTxn):
      return Txn(entry, want);
    case KindNumber(RequestKind::kCompaction):
      return Compact(entry);
    case KindNumber(RequestKind::kLeaseGrant):
      return GrantLease(entry);
    case KindNumber(RequestKind::kLeaseRevoke):
      return RevokeLease(entry);
    case KindNumber(RequestKind::kLeaseCheckpoint):
      return CheckpointLeases(entry);
    case KindNumber(RequestKind::kAlarm):
      return ChangeAlarm(entry);
    case KindNumber(RequestKind::kClusterVersionSet):
      return SetClusterVersion(entry);
    case KindNumber(RequestKind::kClusterMemberAttrSet):
      return SetAttributes(entry);
    case KindNumber(RequestKind::kDowngradeInfoSet):
      return SetDowngrade(entry);
    case kRangeKind: {
      if (want == Want::kEffectOnly) return Reply();
      const std::optional<RangeRequestView> request = ParseRangeRequest(entry.body);
      if (!request) return Malformed(entry);
      KVORUM_RETURN_IF_ERROR(permissions_.CheckRange(entry, *request));
      return ReadRange(state_.store(), *request);
    }
    case 0:
      return MalformedError("empty");
    case kDowngradeVersionTest:
      return Reply();
    default:
      return ChangeAuth(entry);
  }
}

absl::StatusOr<KvReply> RequestApplier::ChangeAuth(const EntryView& entry) {
  if (!IsKnownKind(entry.kind)) {
    return NewerReleaseError(
        fmt::format("the log contains a request from a newer release (field {})", entry.kind));
  }
  KVORUM_ASSIGN_OR_RETURN(std::string body, ApplyAuthRequest(state_.auth(), state_.tokens(), entry, Index()));
  state_.observer().OnPermissions();
  return Reply(std::move(body));
}

uint64_t RequestApplier::Index() const { return state_.backend().applied().index + 1; }

void RequestApplier::LogSkipped(const absl::Status& status) const {
  KVORUM_LOG(state_.logger(), kError, "skipped a log entry", {"index", Index()}, {"error", status});
}

KvReply RequestApplier::Reply(std::string body) const {
  return {.body = std::move(body), .revision = state_.store().current_revision()};
}

// ---- Keys.

absl::StatusOr<KvReply> RequestApplier::Put(const EntryView& entry, Want want) {
  const std::optional<PutRequestView> request = ParsePutRequest(entry.body);
  if (!request) return Malformed(entry);
  if (state_.alarms().Any(AlarmType::kNoSpace)) return NoSpaceError();
  KVORUM_RETURN_IF_ERROR(permissions_.CheckPut(entry, *request));
  // A write that exceeds the quota raises the alarm, but is still applied: the outcome must not depend on the
  // size of this member's file.
  state_.quota().Fits(PlainBytes(QuotaCost(*request)));
  return ApplyPut(state_.store(), state_.leases(), *request, want);
}

absl::StatusOr<KvReply> RequestApplier::DeleteRange(const EntryView& entry, Want want) {
  const std::optional<DeleteRangeRequestView> request = ParseDeleteRangeRequest(entry.body);
  if (!request) return Malformed(entry);
  KVORUM_RETURN_IF_ERROR(permissions_.CheckDeleteRange(entry, *request));
  return ApplyDeleteRange(state_.store(), *request, want);
}

absl::StatusOr<KvReply> RequestApplier::Txn(const EntryView& entry, Want want) {
  const std::optional<TxnRequestView> request = ParseTxnRequest(entry.body);
  if (!request) return Malformed(entry);
  const int64_t cost = QuotaCost(*request);
  if (cost > 0 && state_.alarms().Any(AlarmType::kNoSpace)) return NoSpaceError();
  KVORUM_RETURN_IF_ERROR(permissions_.CheckTxn(entry, *request));
  state_.quota().Fits(PlainBytes(cost));
  return ApplyTxn(state_.store(), state_.leases(), *request, want);
}

absl::StatusOr<KvReply> RequestApplier::Compact(const EntryView& entry) {
  KVORUM_ASSIGN_OR_RETURN(const auto request, Decode<etcdserverpb::CompactionRequest>(entry));
  KVORUM_RETURN_IF_ERROR(state_.store().StartCompaction(request.revision()));
  state_.observer().OnCompaction();
  return Reply();
}

// ---- Leases.

absl::StatusOr<KvReply> RequestApplier::GrantLease(const EntryView& entry) {
  KVORUM_ASSIGN_OR_RETURN(const auto request, Decode<etcdserverpb::LeaseGrantRequest>(entry));
  if (state_.alarms().Any(AlarmType::kNoSpace)) return NoSpaceError();
  state_.quota().Fits(PlainBytes(kLeaseGrantQuotaCost));
  KVORUM_ASSIGN_OR_RETURN(const int64_t ttl, state_.lessor().Grant(LeaseId(request.id()), request.ttl()));
  std::string body;
  wire::AppendUint(body, 2, static_cast<uint64_t>(request.id()));
  wire::AppendUint(body, 3, static_cast<uint64_t>(ttl));
  return Reply(std::move(body));
}

absl::StatusOr<KvReply> RequestApplier::RevokeLease(const EntryView& entry) {
  KVORUM_ASSIGN_OR_RETURN(const auto request, Decode<etcdserverpb::LeaseRevokeRequest>(entry));
  const LeaseId id(request.id());
  KVORUM_RETURN_IF_ERROR(permissions_.CheckLease(entry, id));
  KVORUM_ASSIGN_OR_RETURN(std::vector<std::string> keys, state_.lessor().BeginRevoke(id));
  const bool odd = state_.cluster().local().value() % 2 != 0;
  if (IsPlanted(PlantedBug::kRevokeOrder) && odd) std::reverse(keys.begin(), keys.end());
  if (!keys.empty()) {
    std::unique_ptr<mvcc::WriteTxn> txn = state_.store().Begin();
    for (bool has_more = true; has_more;) {
      size_t deleted = 0;
      for (const std::string& key : keys) deleted += txn->DeleteRange({.key = key, .end = {}});
      has_more = deleted == lease::Lessor::kRevokedKeys;
      if (has_more) keys = state_.lessor().BeginRevoke(id).value();
    }
    txn->End();
  }
  const absl::Status removed = state_.lessor().Remove(id);
  KVORUM_CHECK(removed.ok(), "{}", removed.ToString());
  return Reply();
}

absl::StatusOr<KvReply> RequestApplier::CheckpointLeases(const EntryView& entry) {
  const std::optional<std::vector<lease::Checkpoint>> checkpoints = lease::DecodeCheckpoints(entry.body);
  if (!checkpoints) return Malformed(entry);
  for (const lease::Checkpoint& checkpoint : *checkpoints) state_.lessor().Apply(checkpoint);
  KVORUM_RETURN_IF_ERROR(ApplyControl(ParseControl(entry.body)));
  return Reply();
}

absl::Status RequestApplier::ApplyControl(const Control& control) {
  if (const auto* change = std::get_if<settings::Settings>(&control)) state_.ChangeSettings(*change);
  if (const auto* history = std::get_if<identity::HistoryId>(&control);
      history != nullptr && *history != state_.cluster().history()) {
    state_.cluster().SetHistory(*history);
    state_.observer().OnCluster();
  }
  if (std::holds_alternative<DigestRequest>(control)) state_.observer().OnDigestRequest(Index());
  if (const auto* logout = std::get_if<Logout>(&control)) state_.tokens().Forget(logout->token_id);
  if (const auto* hold = std::get_if<Hold>(&control)) {
    state_.holds().Add(hold->revision);
    if (hold->rollback != Hold::Rollback::kNone)
      state_.holds().NoteRollback(hold->revision, hold->rollback == Hold::Rollback::kDone);
  }
  if (const auto* decision = std::get_if<AbilitySwitch>(&control)) {
    const absl::Status known = cluster::CheckKnown(decision->abilities);
    if (!known.ok()) return absl::InternalError(known.message());
    state_.UseAbilities(decision->abilities, decision->found_at);
  }
  return absl::OkStatus();
}

// ---- Alarms.

absl::StatusOr<KvReply> RequestApplier::ChangeAlarm(const EntryView& entry) {
  using etcdserverpb::AlarmRequest;
  KVORUM_ASSIGN_OR_RETURN(const auto request, Decode<AlarmRequest>(entry));
  const Alarm alarm{.member = MemberId(request.memberid()), .type = static_cast<AlarmType>(request.alarm())};
  std::vector<Alarm> reply;
  switch (request.action()) {
    case AlarmRequest::GET:
      reply = state_.alarms().List(alarm.type);
      break;
    case AlarmRequest::ACTIVATE:
      if (alarm.type == AlarmType::kNone) break;
      reply.push_back(alarm);
      if (!state_.alarms().Activate(alarm)) break;
      state_.observer().OnAlarms();
      KVORUM_LOG(state_.logger(), kWarn, "alarm raised", {"alarm", AlarmName(alarm.type)},
                 LogField::Id("from", alarm.member.value()));
      break;
    case AlarmRequest::DEACTIVATE:
      if (!state_.alarms().Deactivate(alarm)) break;
      reply.push_back(alarm);
      state_.observer().OnAlarms();
      KVORUM_LOG(state_.logger(), kWarn, "alarm disarmed", {"alarm", AlarmName(alarm.type)},
                 LogField::Id("from", alarm.member.value()));
      break;
    default:
      break;
  }
  std::string body;
  for (const Alarm& listed : reply) wire::AppendBytes(body, 2, EncodeAlarm(listed));
  return Reply(std::move(body));
}

// ---- Membership.

absl::Status RequestApplier::SetVersion(std::string version) {
  const std::string before = state_.cluster().version();
  const std::optional<cluster::Version> now = cluster::ParseVersion(version);
  if (!now) return MalformedError(fmt::format("version \"{}\"", version));
  if (now->Cluster() > cluster::ParseVersion(kApiVersion)->Cluster()) {
    return NewerReleaseError(
        fmt::format("invalid downgrade; server version is lower than determined cluster version: this is {}, "
                    "the cluster is {}",
                    kApiVersion, version));
  }
  state_.cluster().SetVersion(version, Cluster::Persist::kYes);
  // The storage version follows the cluster's; before 3.6 there was none.
  if (*now >= kFirstWithStorageVersion) {
    state_.backend().Put(backend::Bucket::kMeta, "storageVersion", Bytes::Copy(version));
  } else {
    state_.backend().Delete(backend::Bucket::kMeta, "storageVersion");
  }
  state_.observer().OnCluster();
  const std::string shown = version.substr(0, version.rfind('.'));
  KVORUM_LOG(state_.logger(), kInfo,
             before.empty() ? "set initial cluster version" : "updated cluster version",
             LogField::Id("cluster-id", state_.cluster().id().value()),
             LogField::Id("local-member-id", state_.cluster().local().value()), {"cluster-version", shown});
  KVORUM_LOG(state_.logger(), kInfo, "enabled capabilities for version", {"cluster-version", shown});
  return absl::OkStatus();
}

absl::StatusOr<KvReply> RequestApplier::SetClusterVersion(const EntryView& entry) {
  const std::optional<std::string_view> version = ParseClusterVersion(entry.body);
  if (!version) return Malformed(entry);
  KVORUM_RETURN_IF_ERROR(SetVersion(std::string(*version)));
  return Reply();
}

absl::StatusOr<KvReply> RequestApplier::SetAttributes(const EntryView& entry) {
  std::optional<MemberAttributes> attributes = ParseMemberAttributes(entry.body);
  if (!attributes) return Malformed(entry);
  KVORUM_RETURN_IF_ERROR(UpdateAttributes(*std::move(attributes)));
  return Reply();
}

absl::StatusOr<KvReply> RequestApplier::SetDowngrade(const EntryView& entry) {
  KVORUM_ASSIGN_OR_RETURN(const auto request, Decode<membershippb::DowngradeInfoSetRequest>(entry));
  cluster::Downgrade downgrade;
  if (request.enabled()) {
    downgrade = {.target_version = request.ver(), .enabled = true};
    KVORUM_LOG(state_.logger(), kInfo, "The server is ready to downgrade", {"target-version", request.ver()},
               {"server-version", kApiVersion});
  }
  state_.cluster().SetDowngrade(std::move(downgrade), Cluster::Persist::kYes);
  return Reply();
}

absl::Status RequestApplier::ApplyMembershipPut(const v2store::RequestView& request) {
  const std::optional<V2MembershipPut> put = MembershipPutOf(request);
  if (!put) return absl::OkStatus();
  absl::Status status = put->attributes_of ? SetLegacyAttributes(*put->attributes_of, request.value)
                                           : SetVersion(std::string(request.value));
  if (!IsMalformed(status)) return status;
  LogSkipped(status);
  return absl::OkStatus();
}

absl::Status RequestApplier::SetLegacyAttributes(MemberId id, std::string_view json) {
  absl::StatusOr<cluster::Member> attributes = cluster::AttributesFromJson(json);
  if (!attributes.ok()) return MalformedError("attributes");
  return UpdateAttributes({.id = id,
                           .name = std::move(attributes->name),
                           .client_urls = std::move(attributes->client_urls),
                           .is_kvorum = attributes->is_kvorum,
                           .abilities = std::move(attributes->abilities)});
}

void RequestApplier::ChooseCompression(const MemberAttributes& attributes) {
  const auto has_started = [](const cluster::Member& member) { return !member.client_urls.empty(); };
  if (state_.store().current_revision() > 1 || has_started(*state_.cluster().Find(attributes.id))) return;
  const settings::Settings now = state_.cluster().settings();
  const settings::Value* const value = now.Find(settings::kCompression);
  if (value == nullptr && attributes.wants_compression &&
      std::ranges::none_of(state_.cluster().members(), has_started))
    state_.ChangeSettings(settings::ChangeOf(settings::kCompression, {.number = 1}));
  if (value != nullptr && !value->is_by_command && value->number != 0 && !attributes.wants_compression)
    state_.ChangeSettings(settings::ChangeOf(settings::kCompression, {}));
}

absl::Status RequestApplier::UpdateAttributes(MemberAttributes attributes) {
  if (state_.cluster().IsRemoved(attributes.id)) return absl::OkStatus();
  if (!state_.cluster().Find(attributes.id)) {
    if (state_.refused_learners().SetAttributes(attributes.id, attributes.name, attributes.client_urls))
      return absl::OkStatus();
    return MalformedError(fmt::format("attributes of the unknown member {:x}", attributes.id.value()));
  }
  ChooseCompression(attributes);
  state_.cluster().UpdateAttributes(attributes.id, std::move(attributes.name),
                                    std::move(attributes.client_urls), Cluster::Persist::kYes,
                                    attributes.is_kvorum);
  // This cannot wait for the leader, which may run an earlier release.
  if (!attributes.abilities.contains(cluster::kPeerEncryption) &&
      state_.cluster().settings().Number(settings::kPeerEncryption) != 0)
    state_.ChangeSettings(settings::ChangeOf(settings::kPeerEncryption, {.number = 0, .flag = 0}));
  state_.Announce(attributes.id, std::move(attributes.abilities));
  return absl::OkStatus();
}

}  // namespace kvorum::apply
