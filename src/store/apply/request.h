#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/strong_int.h"
#include "store/auth/store.h"
#include "store/v2store/store.h"

namespace kvorum::mvcc {
struct RangeResult;
}  // namespace kvorum::mvcc

namespace kvorum::apply {

using RequestId = StrongInt<struct RequestIdTag, uint64_t>;

/// The field of etcdserverpb.InternalRaftRequest with the header, which says who asks.
inline constexpr uint32_t kHeaderField = 100;

/// The field of etcdserverpb.InternalRaftRequest that a request goes into (docs/internals/etcd/apply.md,
/// "Requests").
enum class RequestKind : uint32_t {
  kPut = 4,
  kDeleteRange = 5,
  kTxn = 6,
  kCompaction = 7,
  kLeaseGrant = 8,
  kLeaseRevoke = 9,
  kAlarm = 10,
  kLeaseCheckpoint = 11,
  kAuthEnable = 1000,
  kAuthDisable = 1011,
  kAuthenticate = 1012,
  kAuthStatus = 1013,
  kAuthUserAdd = 1100,
  kAuthUserDelete = 1101,
  kAuthUserGet = 1102,
  kAuthUserChangePassword = 1103,
  kAuthUserGrantRole = 1104,
  kAuthUserRevokeRole = 1105,
  kAuthUserList = 1106,
  kAuthRoleList = 1107,
  kAuthRoleAdd = 1200,
  kAuthRoleDelete = 1201,
  kAuthRoleGet = 1202,
  kAuthRoleGrantPermission = 1203,
  kAuthRoleRevokePermission = 1204,
  kClusterVersionSet = 1300,
  kClusterMemberAttrSet = 1301,
  kDowngradeInfoSet = 1302,
};

/// What is asked of the cluster: one of these kinds, and its encoded message, in the form in which we would
/// have encoded it.
struct Request {
  RequestKind kind;
  std::string_view body;
};

/// Of a kClusterMemberAttrSet: that the member is one of Kvorum. etcd passes over the field.
inline constexpr uint32_t kSaysKvorumField = 100;
/// Of the same request: that the member wants compression if the cluster is new.
inline constexpr uint32_t kWantsCompressionField = 102;

/// The log entry for an encoded request: the request's own bytes behind a tag, and a header with the id. The
/// request must be in the form in which we would have encoded it. `caller`: nobody while authentication is
/// off.
Bytes BuildEntry(RequestKind kind, std::string_view encoded_request, RequestId id,
                 const auth::Caller& caller);

/// The log entry by which members of releases before 3.6 publish themselves and the cluster's version: a PUT
/// of etcd's v2 store (docs/internals/etcd/apply.md, "Field numbers" and "Who writes what"). 3.7 does not
/// read it any more.
Bytes BuildLegacyPut(std::string_view path, std::string_view value, RequestId id);
/// The paths of such requests.
inline constexpr std::string_view kLegacyVersionPath = "/0/version";
std::string LegacyAttributesPath(MemberId member);

/// What a request of the v2 API did.
struct V2Applied {
  v2store::Result result;
  uint64_t raft_index = 0;  ///< what was committed by then
  uint64_t raft_term = 0;   ///< of the entry
};

/// What became of a proposal.
struct Result {
  /// The error, in etcd's internal text ("etcdserver: no space", "lease not found", …).
  absl::Status status;
  /// For the response header: the store's revision after the request, and the term.
  int64_t revision = 0;
  uint64_t term = 0;
  /// The encoded response message without its header (field 1): a reply is a header field followed by this.
  std::string body;
  /// The prev_kvs of a large deletion, which follow `body`; else null. Pins the database. Handed on, not
  /// shared.
  std::shared_ptr<mvcc::RangeResult> deleted;
  std::shared_ptr<V2Applied> v2;  ///< of a request of the v2 API; handed on, not shared
  /// The request's time ran out: it may still be applied.
  bool is_overdue = false;
  uint64_t index = 0;  ///< of its entry; 0 if it was not applied
};
using Done = absl::AnyInvocable<void(Result)>;

}  // namespace kvorum::apply
