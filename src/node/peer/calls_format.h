#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/ids.h"
#include "node/member/ports.h"
#include "store/lease/lessor.h"
#include "store/mvcc/store.h"

namespace kvorum::peer {

inline constexpr std::string_view kDefragmentPath = "/kvorum/defragment";
inline constexpr std::string_view kRenewalsPath = "/kvorum/leases";

// The bodies of the questions that members ask each other (docs/internals/etcd/peer-protocol.md, "Questions
// to other members"). The list of members is in cluster/members_json.h. Everything that parses: DataLoss for
// what is none.

// /members/hashkv
std::string HashRequestToJson(int64_t revision);
absl::StatusOr<int64_t> HashRequestFromJson(std::string_view text);
std::string HashResultToJson(const mvcc::HashResult& result);
/// `asked`: the revision that was asked for, which etcd before 3.6 does not repeat.
absl::StatusOr<mvcc::HashResult> HashResultFromJson(std::string_view text, int64_t asked);

// /version
absl::StatusOr<member::PeerVersions> VersionsFromJson(std::string_view text);

// /leases
std::string EncodeRenewal(LeaseId id);
absl::StatusOr<LeaseId> ParseRenewal(std::string_view bytes);
struct Renewed {
  LeaseId id;
  int64_t ttl_seconds = 0;
};
std::string EncodeRenewed(const Renewed& renewed);
absl::StatusOr<Renewed> ParseRenewed(std::string_view bytes);

// /kvorum/leases (docs/internals/formats.md, "Batches of lease renewals"). The request is a list of lease
// IDs, and the response a list of results.
std::string EncodeNumbers(const std::vector<int64_t>& numbers);
absl::StatusOr<std::vector<int64_t>> ParseNumbers(std::string_view bytes);

// /leases/internal
struct LeaseQuestion {
  LeaseId id;
  bool with_keys = false;
};
std::string EncodeLeaseQuestion(const LeaseQuestion& question);
absl::StatusOr<LeaseQuestion> ParseLeaseQuestion(std::string_view bytes);
std::string EncodeLeaseView(const lease::LeaseView& view);
absl::StatusOr<lease::LeaseView> ParseLeaseView(std::string_view bytes);

/// With 401, to a promotion without root's credentials that would have been made.
inline constexpr std::string_view kPromotionNeedsRoot = "the learner is ready, but only root may promote it";

}  // namespace kvorum::peer
