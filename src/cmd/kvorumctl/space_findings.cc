#include "cmd/kvorumctl/space_findings.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_join.h"
#include "base/status.h"
#include "cmd/cli/output.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/usage.h"
#include "fmt/format.h"
#include "store/settings/quota_rules.h"

namespace kvorum::ctl {
namespace {

using kvorumpb::PrefixUsage;
using kvorumpb::UsageRequest;

/// Each level costs another pass over the keys.
constexpr int kMaxLevels = 8;
constexpr size_t kMaxNames = 3;
/// Less than a tenth is not worth naming.
constexpr int64_t kNotableShareDivisor = 10;

std::string BytesText(int64_t bytes) { return cli::HumanBytes(static_cast<uint64_t>(bytes)); }

absl::StatusOr<Usage> MeasureChildren(cli::Connection& connection, const std::string& prefix,
                                      UsageRequest::Order order) {
  UsageRequest request;
  request.set_prefix(prefix);
  request.set_depth(1);
  request.set_order(order);
  request.set_serializable(true);
  return MeasureUsage(connection, request);
}

/// Descends while one prefix has more than half of the bytes. Returns the notable children there, or else
/// that prefix. The result is empty if the bytes are spread over many first segments.
absl::StatusOr<std::vector<PrefixUsage>> FindLargest(cli::Connection& connection, Usage usage,
                                                     UsageRequest::Order order) {
  const int64_t all = AmountOf(usage.total, order);
  for (int level = 1; level < kMaxLevels && !usage.largest.empty(); ++level) {
    const PrefixUsage first = usage.largest.front();
    if (first.is_key() || 2 * AmountOf(first, order) <= all) break;
    KVORUM_ASSIGN_OR_RETURN(usage, MeasureChildren(connection, first.name(), order));
  }
  std::vector<PrefixUsage> largest = std::move(usage.largest);
  std::erase_if(
      largest, [&](const PrefixUsage& child) { return kNotableShareDivisor * AmountOf(child, order) < all; });
  largest.resize(std::min(largest.size(), kMaxNames));
  int64_t named = 0;
  for (const PrefixUsage& child : largest) named += AmountOf(child, order);
  const bool is_prefix_better = 2 * named <= AmountOf(usage.total, order) && !usage.total.name().empty();
  return is_prefix_better ? std::vector{usage.total} : largest;
}

/// "the key a/b (12 MB), the prefix c/ (3.1 MB)".
std::string NamesText(const std::vector<PrefixUsage>& names, UsageRequest::Order order) {
  std::vector<std::string> texts;
  texts.reserve(names.size());
  for (const PrefixUsage& one : names) {
    texts.push_back(fmt::format("the {} {} ({})", one.is_key() ? "key" : "prefix",
                                cli::ReadableKey(one.name()), BytesText(AmountOf(one, order))));
  }
  return texts.empty() ? "no key or prefix stands out" : "largest: " + absl::StrJoin(texts, ", ");
}

/// Adds a note for history and for live data, the main cause first. `live` is sorted by stored live bytes.
absl::Status NameCauses(cli::Connection& connection, const Usage& live, bool sees_all_keys,
                        std::vector<Problem>& problems) {
  const int64_t all = live.total.stored_bytes() + live.total.stored_history_bytes();
  std::vector orders = {UsageRequest::STORED_BYTES, UsageRequest::STORED_HISTORY_BYTES};
  if (live.total.stored_history_bytes() > live.total.stored_bytes()) std::ranges::reverse(orders);
  for (const UsageRequest::Order order : orders) {
    const int64_t bytes = AmountOf(live.total, order);
    if (bytes == 0 || kNotableShareDivisor * bytes < all) break;
    const bool is_live = order == UsageRequest::STORED_BYTES;
    KVORUM_ASSIGN_OR_RETURN(Usage usage, is_live ? live : MeasureChildren(connection, "", order));
    KVORUM_ASSIGN_OR_RETURN(const auto largest, FindLargest(connection, std::move(usage), order));
    const std::string_view whole = sees_all_keys ? "the database" : "the space of the keys that you may read";
    problems.push_back(
        {.code = Code::kDatabaseFull,
         .severity = Severity::kNote,
         .member = MemberId(0),
         .what = fmt::format("{} takes {} of {} ({}); {}", is_live ? "live data" : "history",
                             order == orders.front() ? "most" : "the rest", whole, BytesText(bytes),
                             NamesText(largest, order)),
         .remedy = is_live ? "Only deleting keys frees this space. `kvorumctl du PREFIX` shows the details."
                           : "A compaction frees this space. `kvorumctl top --keys` shows which keys are "
                             "rewritten most."});
  }
  return absl::OkStatus();
}

/// Subtracts the live data from the size of a full database. Stops early if history is not the main cause.
std::optional<History> MeasureHistory(cli::Connection& connection, const MemberProbe& full,
                                      const absl::StatusOr<Usage>& usage) {
  constexpr int64_t kRecordOverhead = 60;
  History history{.bytes = full.status.dbsizeinuse(), .revision = full.status.header().revision()};
  const auto subtract = [&](int64_t live_bytes) {
    history.bytes -= live_bytes;
    // etcd's pages may be half empty.
    return 5 * history.bytes > 3 * full.status.dbsizeinuse() ? absl::OkStatus() : absl::CancelledError("");
  };
  etcdserverpb::RangeRequest range = PrefixRange("");
  range.set_serializable(true);
  // etcd and earlier releases do not report stored sizes.
  const bool has_stored_bytes = usage.ok() && (usage->total.keys() == 0 || usage->total.stored_bytes() > 0);
  const absl::Status scan =
      has_stored_bytes ? subtract(usage->total.stored_bytes())
                       : connection.ReadPairs(range).ForEach([&](const mvccpb::KeyValue& pair) {
                           return subtract(static_cast<int64_t>(pair.ByteSizeLong()) + kRecordOverhead);
                         });
  const auto compacted =
      full.metrics ? static_cast<int64_t>(full.metrics->Sum("etcd_debugging_mvcc_compact_revision")) : 0;
  return scan.ok() && compacted < history.revision ? std::optional(history) : std::nullopt;
}

/// Whether a Kvorum member says that the caller may not read all keys.
bool IsRestricted(cli::Connection& connection) {
  kvorumpb::SessionRequest request;
  request.set_serializable(true);
  const auto session = connection.Read<kvorumpb::SessionResponse>("/kvorumpb.Console/Session", request);
  const etcdserverpb::RangeRequest all = PrefixRange("");
  return session.ok() && std::ranges::none_of(session->readable(), [&all](const kvorumpb::KeyRange& range) {
           return range.key() == all.key() && range.range_end() == all.range_end();
         });
}

bool IsHalfFull(const health::MemberHealth& member) {
  return member.report && member.report->quota_bytes > 0 &&
         member.report->database_bytes_in_use >= member.report->quota_bytes / 2;
}

bool IsShortOfSpace(const health::ClusterHealth& health, const std::vector<Problem>& problems) {
  const health::MemberHealth* const leader = health.leader();
  return health::Contains(problems, Code::kDatabaseFull) || health::Contains(problems, Code::kNoSpaceAlarm) ||
         (leader != nullptr && leader->report && leader->report->space.is_short);
}

/// The problem stays as it is if the caller may read none of the prefixes, or the member cannot tell.
void NameFullPrefixes(cli::Connection& connection, Problem& problem) {
  UsageRequest request;
  request.set_only_full_prefixes(true);
  request.set_serializable(true);
  auto response = connection.Read<kvorumpb::UsageResponse>("/kvorumpb.Console/Usage", request);
  if (!response.ok() || response->full_prefixes().empty()) return;
  std::vector<kvorumpb::PrefixQuota::Prefix> prefixes(response->full_prefixes().begin(),
                                                      response->full_prefixes().end());
  std::ranges::stable_sort(prefixes, std::greater(), &kvorumpb::PrefixQuota::Prefix::share);
  prefixes.resize(std::min(prefixes.size(), kMaxNames));
  problem.what +=
      "; the fullest that you may read: " +
      absl::StrJoin(prefixes, ", ", [](std::string* out, const kvorumpb::PrefixQuota::Prefix& prefix) {
        *out += fmt::format("{} ({}%)", cli::ReadableKey(prefix.name()), settings::PercentOf(prefix.share()));
      });
}

}  // namespace

void ExamineSpace(cli::Connection& connection, const health::ClusterHealth& health,
                  const std::vector<MemberProbe>& probes, std::vector<Problem>& problems) {
  if (const auto full = std::ranges::find(problems, Code::kPrefixFull, &Problem::code);
      full != problems.end())
    NameFullPrefixes(connection, *full);
  if (!IsShortOfSpace(health, problems) || std::ranges::none_of(health.members, &IsHalfFull)) return;
  const absl::StatusOr<Usage> usage = MeasureChildren(connection, "", UsageRequest::STORED_BYTES);
  const bool sees_all_keys = !IsRestricted(connection);
  const auto full = std::ranges::find_if(probes, [&problems](const MemberProbe& probe) {
    return probe.error.empty() && std::ranges::any_of(problems, [&probe](const Problem& problem) {
             return problem.code == Code::kDatabaseFull && problem.member.value() == probe.member.id();
           });
  });
  // Live data that the caller may not read would look like history.
  if (full != probes.end() && sees_all_keys) {
    if (const std::optional<History> history = MeasureHistory(connection, *full, usage))
      problems.push_back(ProblemOf(*history));
  }
  // The keys of such a caller may be innocent.
  const auto has_share = [&](const health::MemberHealth& member) {
    return IsHalfFull(member) &&
           kNotableShareDivisor * (usage->total.stored_bytes() + usage->total.stored_history_bytes()) >=
               member.report->database_bytes_in_use;
  };
  if (usage.ok() && !sees_all_keys && std::ranges::none_of(health.members, has_share)) {
    return problems.push_back(
        {.code = Code::kNotChecked,
         .severity = Severity::kNote,
         .member = MemberId(0),
         .what = "the keys that you may read take little of the database",
         .remedy = "Run the command as a user with the root role, to see what fills the database."});
  }
  const absl::Status status =
      usage.ok() ? NameCauses(connection, *usage, sees_all_keys, problems) : usage.status();
  if (status.ok() || absl::IsUnimplemented(status)) return;
  problems.push_back({.code = Code::kNotChecked,
                      .severity = Severity::kNote,
                      .member = MemberId(0),
                      .what = fmt::format("failed to measure what fills the database: {}", status),
                      .remedy = "Run `kvorumctl du`."});
}

}  // namespace kvorum::ctl
