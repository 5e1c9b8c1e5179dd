#include "store/apply/entry_view.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "base/status.h"
#include "base/utf8.h"
#include "base/version.h"
#include "base/wire.h"
#include "consensus/raft/codec.h"
#include "fmt/format.h"
#include "store/apply/control_entry.h"
#include "store/apply/request_view.h"
#include "store/apply/scan.h"
#include "store/cluster/cluster.h"
#include "store/cluster/version.h"

namespace kvorum::apply {
namespace {

using wire::Field;
using wire::Type;

constexpr uint32_t kIdField = 1;

struct NamedKind {
  uint32_t number;
  std::string_view name;
};

/// Every kind of request, in the order in which etcd looks for them in an entry.
constexpr NamedKind kKinds[] = {
    {kV2Kind, "V2"},
    {KindNumber(RequestKind::kClusterVersionSet), "ClusterVersionSet"},
    {KindNumber(RequestKind::kClusterMemberAttrSet), "ClusterMemberAttrSet"},
    {KindNumber(RequestKind::kDowngradeInfoSet), "DowngradeInfoSet"},
    {kDowngradeVersionTest, "DowngradeVersionTest"},
    {kRangeKind, "Range"},
    {KindNumber(RequestKind::kPut), "Put"},
    {KindNumber(RequestKind::kDeleteRange), "DeleteRange"},
    {KindNumber(RequestKind::kTxn), "Txn"},
    {KindNumber(RequestKind::kCompaction), "Compaction"},
    {KindNumber(RequestKind::kLeaseGrant), "LeaseGrant"},
    {KindNumber(RequestKind::kLeaseRevoke), "LeaseRevoke"},
    {KindNumber(RequestKind::kLeaseCheckpoint), "LeaseCheckpoint"},
    {KindNumber(RequestKind::kAlarm), "Alarm"},
    {KindNumber(RequestKind::kAuthenticate), "Authenticate"},
    {KindNumber(RequestKind::kAuthEnable), "AuthEnable"},
    {KindNumber(RequestKind::kAuthDisable), "AuthDisable"},
    {KindNumber(RequestKind::kAuthStatus), "AuthStatus"},
    {KindNumber(RequestKind::kAuthUserAdd), "AuthUserAdd"},
    {KindNumber(RequestKind::kAuthUserDelete), "AuthUserDelete"},
    {KindNumber(RequestKind::kAuthUserChangePassword), "AuthUserChangePassword"},
    {KindNumber(RequestKind::kAuthUserGrantRole), "AuthUserGrantRole"},
    {KindNumber(RequestKind::kAuthUserGet), "AuthUserGet"},
    {KindNumber(RequestKind::kAuthUserRevokeRole), "AuthUserRevokeRole"},
    {KindNumber(RequestKind::kAuthRoleAdd), "AuthRoleAdd"},
    {KindNumber(RequestKind::kAuthRoleGrantPermission), "AuthRoleGrantPermission"},
    {KindNumber(RequestKind::kAuthRoleGet), "AuthRoleGet"},
    {KindNumber(RequestKind::kAuthRoleRevokePermission), "AuthRoleRevokePermission"},
    {KindNumber(RequestKind::kAuthRoleDelete), "AuthRoleDelete"},
    {KindNumber(RequestKind::kAuthUserList), "AuthUserList"},
    {KindNumber(RequestKind::kAuthRoleList), "AuthRoleList"},
};

size_t Rank(uint32_t kind) {
  return std::ranges::find(kKinds, kind, &NamedKind::number) - std::begin(kKinds);
}

bool ParseHeader(std::string_view encoded, EntryView* out) {
  return Scan(encoded, [out](const Field& field) {
    switch (field.number) {
      case 1:
        out->id = RequestId(field.varint);
        return field.type == Type::kVarint;
      case 2:
        out->username = field.bytes;
        return field.type == Type::kLength;
      case 3:
        out->auth_revision = field.varint;
        return field.type == Type::kVarint;
      default:
        return true;
    }
  });
}

absl::Status InvalidProposal(std::string_view description) {
  return absl::InvalidArgumentError(fmt::format("a proposal has {}", description));
}

absl::Status CheckText(std::string_view text, std::string_view description) {
  return IsUtf8(text) ? absl::OkStatus() : InvalidProposal(fmt::format("{} that is not UTF-8", description));
}

/// Checks names and versions. etcd 3.7 exits on a string that is not UTF-8.
absl::Status CheckNotNewer(std::string_view cluster_version) {
  const std::optional<cluster::Version> version = cluster::ParseVersion(cluster_version);
  return version && version->Cluster() > cluster::ParseVersion(kApiVersion).value_or(cluster::Version())
             ? InvalidProposal("the cluster version of a newer release")
             : absl::OkStatus();
}

absl::Status CheckTexts(uint32_t kind, std::string_view body) {
  if (kind == KindNumber(RequestKind::kClusterVersionSet)) {
    const std::optional<std::string_view> version = ParseClusterVersion(body);
    return version ? CheckNotNewer(*version) : InvalidProposal("an invalid cluster version");
  }
  if (kind == KindNumber(RequestKind::kLeaseCheckpoint)) {
    const Control control = ParseControl(body);
    const auto* const decision = std::get_if<AbilitySwitch>(&control);
    if (decision != nullptr && !std::ranges::includes(cluster::KnownAbilities(), decision->abilities))
      return InvalidProposal("a capability of a newer release");
  }
  if (kind == KindNumber(RequestKind::kClusterMemberAttrSet)) {
    absl::Status status;
    Scan(body, [&status](const Field& field) {
      if (field.number != 2) return true;
      return Scan(field.bytes, [&status](const Field& attribute) {
        if (status.ok()) status = CheckText(attribute.bytes, "a member's name or URL");
        return true;
      });
    });
    return status;
  }
  const bool is_auth =
      kind >= KindNumber(RequestKind::kAuthEnable) && kind < KindNumber(RequestKind::kClusterVersionSet);
  if (!is_auth) return absl::OkStatus();
  const std::optional<AuthFields> fields = ParseAuthRequest(body);
  if (!fields) return InvalidProposal("a malformed request");
  // All strings in Auth requests are names, except the keys of a revoked permission.
  const size_t names = kind == KindNumber(RequestKind::kAuthRoleRevokePermission) ? 1 : fields->size() - 1;
  for (size_t i = 1; i <= names; ++i) {
    const bool is_message = (kind == KindNumber(RequestKind::kAuthUserAdd) && i == 3) ||
                            (kind == KindNumber(RequestKind::kAuthRoleGrantPermission) && i == 2);
    const std::optional<std::string_view>& text = (*fields)[i];
    if (text && !is_message) KVORUM_RETURN_IF_ERROR(CheckText(*text, "a user's or role's name"));
  }
  return absl::OkStatus();
}

bool HasEmptyOperation(const TxnRequestView& txn) {
  for (const std::vector<RequestOpView>* branch : {&txn.success, &txn.failure}) {
    for (const RequestOpView& op : *branch) {
      if (op.kind == RequestOpView::Kind::kNone) return true;
      if (op.kind == RequestOpView::Kind::kTxn && HasEmptyOperation(*op.txn)) return true;
    }
  }
  return false;
}

absl::Status CheckConfChange(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kConfChange) {
    return raft::DecodeConfChangeV2(entry.data.view()).status();
  }
  KVORUM_ASSIGN_OR_RETURN(const raft::ConfChange change, raft::DecodeConfChange(entry.data.view()));
  if (change.node_id == raft::kNoNode) return InvalidProposal("a membership change without a member");
  if (change.type == raft::ConfChangeType::kRemoveNode) return absl::OkStatus();
  const absl::StatusOr<cluster::ChangeContext> context =
      cluster::ChangeContextFromJson(change.context.view());
  if (!context.ok()) return InvalidProposal("a membership change without the data of its member");
  return context->member.id.value() == change.node_id.value()
             ? absl::OkStatus()
             : InvalidProposal("a membership change with two different member IDs");
}

}  // namespace

bool IsKnownKind(uint32_t kind) {
  const bool common = kind >= kV2Kind && kind <= KindNumber(RequestKind::kLeaseCheckpoint);
  return common || Rank(kind) < std::size(kKinds);
}

std::optional<EntryView> ParseEntry(std::string_view data) {
  EntryView view;
  uint32_t unknown_kind = 0;
  const bool ok = Scan(data, [&](const Field& field) {
    if (field.number == kIdField) {
      if (field.varint != 0) view.id = RequestId(field.varint);
      return field.type == Type::kVarint;
    }
    if (field.number == kHeaderField) return field.type == Type::kLength && ParseHeader(field.bytes, &view);
    if (!IsKnownKind(field.number)) {
      if (field.type == Type::kLength) unknown_kind = field.number;
      return true;
    }
    if (field.type != Type::kLength) return false;
    // A bare v2 request uses this field for the HTTP method.
    if (field.number == kV2Kind && !v2store::ParseRequest(field.bytes)) return false;
    if (view.kind != 0 && Rank(view.kind) < Rank(field.number)) return true;
    view.kind = field.number;
    view.body = field.bytes;
    return true;
  });
  if (!ok) return std::nullopt;
  // Every real request has an ID, unlike bytes that merely parse as a field.
  if (view.kind == 0 && view.id != RequestId(0)) view.kind = unknown_kind;
  return view;
}

bool IsWellFormed(const EntryView& entry) {
  const std::string_view body = entry.body;
  const auto numbers = [body](uint32_t last) {
    return Scan(body,
                [last](const Field& field) { return field.number > last || field.type == Type::kVarint; });
  };
  switch (entry.kind) {
    case kRangeKind:
      return ParseRangeRequest(body).has_value();
    case KindNumber(RequestKind::kPut):
      return ParsePutRequest(body).has_value();
    case KindNumber(RequestKind::kDeleteRange):
      return ParseDeleteRangeRequest(body).has_value();
    case KindNumber(RequestKind::kTxn):
      return ParseTxnRequest(body).has_value();
    case KindNumber(RequestKind::kCompaction):
    case KindNumber(RequestKind::kLeaseGrant):
      return numbers(2);
    case KindNumber(RequestKind::kLeaseRevoke):
      return numbers(1);
    case KindNumber(RequestKind::kAlarm):
      return numbers(3);
    default:
      return Scan(body, [](const Field&) { return true; });
  }
}

std::optional<v2store::RequestView> V2RequestOf(std::string_view data, const std::optional<EntryView>& view) {
  if (!view) return v2store::ParseRequest(data);
  return view->kind == kV2Kind ? v2store::ParseRequest(view->body) : std::nullopt;
}

std::optional<std::string_view> ParseClusterVersion(std::string_view body) {
  std::string_view version;
  const bool ok = Scan(body, [&version](const Field& field) {
    if (field.number == 1) version = field.bytes;
    return field.number != 1 || field.type == Type::kLength;
  });
  return ok && cluster::ParseVersion(version) ? std::optional(version) : std::nullopt;
}

std::vector<std::string_view> ValueFields(std::string_view data) {
  constexpr uint32_t kValue = 2;    // of PutRequest
  constexpr uint32_t kSuccess = 2;  // of TxnRequest
  constexpr uint32_t kFailure = 3;
  constexpr uint32_t kOpPut = 2;  // of RequestOp
  constexpr uint32_t kOpTxn = 4;
  enum class Kind : uint8_t { kEntry, kPut, kTxn, kOp };
  std::vector<std::string_view> fields;
  absl::InlinedVector<std::pair<Kind, std::string_view>, 4> open = {{Kind::kEntry, data}};
  while (!open.empty()) {
    auto& [kind, rest] = open.back();
    const std::string_view before = rest;
    wire::Reader reader(rest);
    Field field;
    if (!reader.Next(&field)) {
      open.pop_back();
      continue;
    }
    rest = reader.rest();
    if (field.type != Type::kLength) continue;
    const auto is = [&field, kind = kind](Kind in, uint32_t number) {
      return kind == in && field.number == number;
    };
    if (is(Kind::kPut, kValue)) {
      fields.push_back(before.substr(0, before.size() - rest.size()));
    } else if (is(Kind::kEntry, KindNumber(RequestKind::kPut)) || is(Kind::kOp, kOpPut)) {
      open.emplace_back(Kind::kPut, field.bytes);
    } else if (is(Kind::kEntry, KindNumber(RequestKind::kTxn)) || is(Kind::kOp, kOpTxn)) {
      open.emplace_back(Kind::kTxn, field.bytes);
    } else if (is(Kind::kTxn, kSuccess) || is(Kind::kTxn, kFailure)) {
      open.emplace_back(Kind::kOp, field.bytes);
    }
  }
  return fields;
}

std::optional<MemberAttributes> ParseMemberAttributes(std::string_view body) {
  MemberAttributes out{.abilities = ParseAbilities(body)};
  const bool ok = Scan(body, [&out](const Field& field) {
    if (field.number == 1) {
      out.id = MemberId(field.varint);
      return field.type == Type::kVarint;
    }
    if (field.number == kSaysKvorumField) out.is_kvorum = field.varint != 0;
    if (field.number == kWantsCompressionField) out.wants_compression = field.varint != 0;
    if (field.number != 2) return true;
    return field.type == Type::kLength && Scan(field.bytes, [&out](const Field& attribute) {
             if (attribute.number == 1) out.name = ToUtf8(attribute.bytes);
             if (attribute.number == 2) out.client_urls.push_back(ToUtf8(attribute.bytes));
             return attribute.number > 2 || attribute.type == Type::kLength;
           });
  });
  return ok ? std::optional(std::move(out)) : std::nullopt;
}

std::optional<AuthFields> ParseAuthRequest(std::string_view body) {
  AuthFields fields;
  const bool ok = Scan(body, [&fields](const Field& field) {
    if (field.number >= fields.size()) return true;
    fields[field.number] = field.bytes;
    return field.type == Type::kLength;
  });
  return ok ? std::optional(fields) : std::nullopt;
}

std::string_view KindName(uint32_t kind) {
  return IsKnownKind(kind) ? std::span(kKinds)[Rank(kind)].name : "unknown";
}

absl::Status CheckKnown(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kNormal || entry.data.empty()) return absl::OkStatus();
  const std::optional<EntryView> view = ParseEntry(entry.data.view());
  if (!view || view->kind == 0 || IsKnownKind(view->kind)) return absl::OkStatus();
  return absl::FailedPreconditionError(fmt::format(
      "log entry {} contains a request from a newer release (field {})", entry.index, view->kind));
}

absl::Status CheckProposal(const raft::Entry& entry,
                           absl::FunctionRef<absl::Status(const v2store::RequestView&)> check_v2) {
  if (entry.type != raft::EntryType::kNormal) return CheckConfChange(entry);
  if (entry.data.empty()) return absl::OkStatus();
  const std::optional<EntryView> view = ParseEntry(entry.data.view());
  if (!view || view->kind == kV2Kind) {
    const std::optional<v2store::RequestView> request = V2RequestOf(entry.data.view(), view);
    if (request && request->path == kLegacyVersionPath) KVORUM_RETURN_IF_ERROR(CheckNotNewer(request->value));
    return request ? check_v2(*request) : InvalidProposal("no request");
  }
  if (!IsKnownKind(view->kind))
    return InvalidProposal(fmt::format("a request from a newer release (field {})", view->kind));
  if (!IsWellFormed(*view)) {
    return InvalidProposal(fmt::format("a malformed {} request", KindName(view->kind)));
  }
  // etcd exits on an empty operation.
  const bool is_txn = view->kind == KindNumber(RequestKind::kTxn);
  if (is_txn && HasEmptyOperation(*ParseTxnRequest(view->body)))
    return InvalidProposal("a transaction with an empty operation");
  KVORUM_RETURN_IF_ERROR(CheckText(view->username, "a user's name"));
  return CheckTexts(view->kind, view->body);
}

}  // namespace kvorum::apply
