#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/ids.h"
#include "consensus/raft/types.h"
#include "store/apply/request.h"
#include "store/cluster/abilities.h"
#include "store/v2store/request.h"

namespace kvorum::apply {

// Parses Raft log entries as strictly as etcd's decoders do (docs/internals/etcd/apply.md, "Kinds of
// entries"). A malformed entry is not fatal, and has no effect on any member.

/// The request in a Raft log entry. The views point into the entry.
struct EntryView {
  /// A field number of InternalRaftRequest, usually a RequestKind; 0 if there is no request. Kinds that fail
  /// IsKnownKind come from a newer release.
  uint32_t kind = 0;
  std::string_view body;
  RequestId id;
  std::string_view username;
  uint64_t auth_revision = 0;
};
/// The kind of an entry whose body is a request of the v2 API. Most such entries are the bare request.
inline constexpr uint32_t kV2Kind = 2;
inline constexpr uint32_t kRangeKind = 3;
/// A no-op that etcd's own tests propose.
inline constexpr uint32_t kDowngradeVersionTest = 9900;

constexpr uint32_t KindNumber(RequestKind kind) { return static_cast<uint32_t>(kind); }
/// Null if `data` is not an InternalRaftRequest, such as a bare v2 request. If the entry has several
/// requests, returns the one that etcd would apply.
std::optional<EntryView> ParseEntry(std::string_view data);
bool IsKnownKind(uint32_t kind);
/// The name for metrics and logs, such as "Put".
std::string_view KindName(uint32_t kind);
/// Whether each known field of the body has the wire type that etcd's decoders require.
bool IsWellFormed(const EntryView& entry);
/// The entry's v2 request, bare or wrapped, if any. REQUIRES: `view` is ParseEntry(data)
std::optional<v2store::RequestView> V2RequestOf(std::string_view data, const std::optional<EntryView>& view);

/// The fields of `data` that hold the values of puts, with their tags and lengths, in order.
std::vector<std::string_view> ValueFields(std::string_view data);

/// The version in a kClusterVersionSet. Null if the version is invalid.
std::optional<std::string_view> ParseClusterVersion(std::string_view body);

/// The body of a kClusterMemberAttrSet. As in etcd, invalid UTF-8 is replaced with U+FFFD.
struct MemberAttributes {
  MemberId id;
  std::string name;
  std::vector<std::string> client_urls;
  bool is_kvorum = false;
  cluster::Abilities abilities;
  bool wants_compression = false;
};
std::optional<MemberAttributes> ParseMemberAttributes(std::string_view body);

/// The fields of an Auth request by number, all length-delimited. Absent fields are null.
using AuthFields = std::array<std::optional<std::string_view>, 5>;
std::optional<AuthFields> ParseAuthRequest(std::string_view body);

/// Checks at startup that this release knows the entry's kind. Errors: FailedPrecondition, with the index.
absl::Status CheckKnown(const raft::Entry& entry);
/// Checks that every release can apply a forwarded proposal. Once in the Raft log, a bad entry would stop
/// members. `check_v2` decides about a well-formed v2 request. Errors: InvalidArgument, and those of
/// `check_v2`.
absl::Status CheckProposal(const raft::Entry& entry,
                           absl::FunctionRef<absl::Status(const v2store::RequestView&)> check_v2);

}  // namespace kvorum::apply
