#include "cmd/kvorumctl/shadow_report.h"

#include <algorithm>
#include <array>
#include <set>

#include "absl/strings/str_join.h"
#include "base/config/time_text.h"
#include "base/etcd_release.h"
#include "base/human_bytes.h"
#include "base/manual.h"
#include "base/shell_word.h"
#include "base/version.h"
#include "cmd/kvorumctl/session.h"
#include "fmt/format.h"
#include "node/health/summary.h"

namespace kvorum::ctl {
namespace {

using health::EtcdFacts;
using health::MemberHealth;

constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kNotShown = {{
    {"elections", "Elections: a shadow does not show Kvorum as a voter or as the leader."},
    {"client-requests",
     "Your clients' own requests: a shadow applies their writes, but serves none of their reads, watches, "
     "lease renewals or logins. The voters' memory includes that work."},
    {"users-and-leases", "Users, roles and the leases themselves: only the keys are compared."},
}};

std::string Time(int64_t unix_seconds) {
  return config::TimeTextWithZone(WallTime(std::chrono::seconds(unix_seconds)));
}

std::string Span(int64_t seconds) {
  const int64_t minutes = seconds / 60;
  const int64_t hours = minutes / 60;
  if (hours >= 24) return fmt::format("{} d {} h", hours / 24, hours % 24);
  return hours > 0 ? fmt::format("{} h {} min", hours, minutes % 60)
                   : fmt::format("{} min {} s", minutes, seconds % 60);
}

std::string Size(std::optional<int64_t> bytes) {
  return bytes ? HumanBytes(static_cast<uint64_t>(*bytes)) : "unknown";
}

std::vector<const MemberHealth*> ShadowLast(const health::ClusterHealth& health) {
  std::vector<const MemberHealth*> members;
  members.reserve(health.members.size());
  for (const MemberHealth& member : health.members) members.push_back(&member);
  std::ranges::sort(members, {}, [](const MemberHealth* member) {
    return std::pair(member->profile().is_shadow, member->name);
  });
  return members;
}

EtcdFacts SizesOf(const ShadowFacts& facts, const MemberHealth& member) {
  if (member.etcd || !member.report) return member.etcd.value_or(EtcdFacts());
  return {.database_bytes = member.report->database_bytes,
          .database_bytes_in_use = member.report->database_bytes_in_use,
          .resident_memory_bytes = member.id == facts.health.local.id ? facts.memory_bytes : std::nullopt};
}

std::string OnRelease(const std::vector<EtcdRelease>& releases) {
  if (releases.empty()) return "No etcd member has reported its release.";
  const EtcdRelease oldest = std::ranges::min(releases);
  const auto [major, minor, patch] = oldest;
  const std::string found = fmt::format("etcd runs {}.{}.{}", major, minor, patch);
  if (oldest >= EtcdRelease::Parse(kClusterVersion))
    return found + ", and Kvorum has the API of that release.";
  return fmt::format("{}. To keep the way back, give each Kvorum member `cluster-version-limit: \"{}.{}\"`.",
                     found, major, minor);
}

std::string OnQuota(const health::ClusterHealth& health) {
  std::set<int64_t> quotas;
  std::string error;
  for (const MemberHealth& member : health.members) {
    if (member.etcd && member.etcd->quota_bytes) quotas.insert(*member.etcd->quota_bytes);
    if (member.etcd && !member.etcd->error.empty()) error = fmt::format(" ({})", member.etcd->error);
  }
  if (quotas.empty()) {
    return fmt::format(
        "The shadow cannot read etcd's quota{}. Give each Kvorum member etcd's `quota-backend-bytes`.",
        error);
  }
  const int64_t quota = *quotas.begin() < 0 ? -1 : *quotas.rbegin();
  const std::string found = quotas.size() > 1 ? "The etcd members have different quotas"
                            : quota < 0       ? "etcd has no quota"
                                              : "etcd's quota is " + Size(quota);
  return fmt::format("{}. Give each Kvorum member `quota-backend-bytes: {}`.", found, quota);
}

/// Empty if the clients need no setting. An etcd that has closed the member list gives no reason to open it.
std::string OnOlderClients(const std::vector<EtcdRelease>& releases, bool has_authentication) {
  const auto may_have = [&releases](auto trait) {
    return releases.empty() || std::ranges::any_of(releases, trait);
  };
  if (has_authentication && may_have(&EtcdRelease::has_open_member_list)) {
    return "Authentication is on. Older clients, such as Patroni up to 4.1.0, list the members before they "
           "log "
           "in, and read the field \"error\" of JSON errors. If you have clients of that time, give each "
           "Kvorum "
           "member `older-clients: true`.";
  }
  if (!may_have(&EtcdRelease::has_json_error_field)) return "";
  return "Older JSON clients read the field \"error\" of an error. If you have clients of that time, give "
         "each "
         "Kvorum member `json-error-field: true`.";
}

std::string NameOfVoter(const ShadowFacts& facts, const kvorumpb::ShadowDifference& difference) {
  const MemberHealth* const voter = facts.health.Find(MemberId(difference.voter()));
  return voter == nullptr ? fmt::format("{:x}", difference.voter()) : voter->label();
}

/// Names no revision, because a lost or an extra write also shifts the revisions.
/// REQUIRES: there is a difference
std::string DiffCommand(const ShadowFacts& facts) {
  const kvorumpb::ShadowDifference& last = facts.record.last_difference();
  const MemberHealth* const voter = facts.health.Find(MemberId(last.voter()));
  const std::string url =
      voter == nullptr || voter->client_urls.empty() ? "VOTER_URL" : voter->client_urls[0];
  return fmt::format("kvorumctl diff --endpoints {} --with {}", ShellWord(facts.endpoint), ShellWord(url));
}

bool IsPromoted(const ShadowFacts& facts) {
  const MemberHealth* const self = facts.health.Find(facts.health.local.id);
  return self != nullptr && self->votes();
}

std::vector<std::string> CountLines(const kvorumpb::ShadowRecord& record) {
  std::vector<std::string> lines = {
      fmt::format("  observed      {}, since {}", Span(record.observed_milliseconds() / 1000),
                  Time(record.since_unix_seconds())),
      fmt::format("  entries       {} applied; snapshots received: {}", record.entries_applied(),
                  record.snapshots_received()),
      fmt::format("  comparisons   {}", record.comparisons())};
  if (record.comparisons() > 0) {
    lines.back() += fmt::format(", the last at {} (revision {})", Time(record.last_comparison_unix_seconds()),
                                record.last_comparison_revision());
  }
  lines.push_back(fmt::format("  skipped       {}", record.comparisons_skipped()));
  if (record.comparisons_skipped() > 0) lines.back() += "; the last reason: " + record.last_skip_reason();
  lines.push_back(fmt::format("  differences   {}", record.differences()));
  return lines;
}

std::vector<std::string> DifferenceLines(const ShadowFacts& facts) {
  const kvorumpb::ShadowRecord& record = facts.record;
  const auto describe = [&facts](std::string_view which, const kvorumpb::ShadowDifference& difference) {
    return fmt::format("The {} difference: {}, revision {}, compared with {}: {}.", which,
                       Time(difference.unix_seconds()), difference.revision(), NameOfVoter(facts, difference),
                       difference.detail());
  };
  std::vector<std::string> lines = {"", describe("first", record.first_difference())};
  if (record.differences() > 1) lines.push_back(describe("last", record.last_difference()));
  if (!record.kept_file().empty())
    lines.push_back("A copy of the shadow's database is kept in " + record.kept_file());
  if (!record.kept_file_error().empty())
    lines.push_back("The shadow's database could not be copied: " + record.kept_file_error());
  lines.emplace_back(
      "To find the keys, run this with the same credentials. Keys that are being written can appear too:");
  lines.push_back("  " + DiffCommand(facts));
  lines.push_back(
      fmt::format("If no key is listed, add `--metadata --from {0} --to {0}`, or lower revisions, before "
                  "etcd compacts them.",
                  record.last_difference().revision()));
  return lines;
}

std::string Verdict(const ShadowFacts& facts) {
  if (facts.has_passed())
    return "PASSED: the shadow's keys were the same as the voters' in every comparison.";
  if (facts.record.differences() == 0 && !facts.is_following) return std::string(kNotFollowing);
  if (facts.record.comparisons() == 0) return "NO EVIDENCE YET: no comparison has been made.";
  if (facts.record.differences() == 0) {
    return fmt::format("NOT COMPARED since {}: the last {} attempts were skipped.",
                       Time(facts.record.last_comparison_unix_seconds()), facts.record.skipped_in_a_row());
  }
  return "FAILED: the shadow's keys have differed from a voter's. Do not migrate.";
}

std::string MemberJson(const ShadowFacts& facts, const MemberHealth& member) {
  cli::JsonObject object;
  object.Text("name", member.name)
      .Text("id", fmt::format("{:x}", member.id.value()))
      .Text("release", health::ReleaseName(member))
      .Add("is_shadow", member.profile().is_shadow);
  const EtcdFacts sizes = SizesOf(facts, member);
  for (const auto& [name, bytes] : {std::pair("database_bytes", sizes.database_bytes),
                                    std::pair("database_bytes_in_use", sizes.database_bytes_in_use),
                                    std::pair("resident_memory_bytes", sizes.resident_memory_bytes),
                                    std::pair("quota_bytes", sizes.quota_bytes)}) {
    if (bytes) object.Add(name, *bytes);
  }
  return object.text();
}

std::string DifferenceJson(const kvorumpb::ShadowDifference& difference) {
  return cli::JsonObject()
      .Add("unix_seconds", difference.unix_seconds())
      .Add("revision", difference.revision())
      .Text("voter", fmt::format("{:x}", difference.voter()))
      .Text("detail", difference.detail())
      .text();
}

template <typename Range, typename Encode>
std::string JsonList(const Range& range, Encode encode) {
  const auto append = [&encode](std::string* out, const auto& item) { *out += encode(item); };
  return fmt::format("[{}]", absl::StrJoin(range, ",", append));
}

}  // namespace

std::vector<Remark> ToSettle(const ShadowFacts& facts) {
  std::vector<EtcdRelease> releases;
  for (const MemberHealth& member : facts.health.members) {
    if (!member.versions || !member.runs_etcd()) continue;
    if (const auto release = EtcdRelease::Parse(member.versions->server)) releases.push_back(*release);
  }
  std::vector<Remark> remarks = {{"release", OnRelease(releases)}, {"quota", OnQuota(facts.health)}};
  if (std::string text = OnOlderClients(releases, facts.has_authentication); !text.empty())
    remarks.push_back({"older-clients", std::move(text)});
  if (facts.has_authentication &&
      (releases.empty() || std::ranges::any_of(releases, &EtcdRelease::has_unchecked_transactions))) {
    remarks.push_back(
        {"permissions",
         "Older patch releases of etcd apply some transactions beyond a user's permissions. Kvorum refuses "
         "those, which causes a difference. Run etcd's latest patch release."});
  }
  remarks.push_back({"tools", fmt::format("Check your backup jobs and sidecars against {}.",
                                          InManual("Before you migrate", "reference/etcd-differences.md"))});
  return remarks;
}

std::string ShadowReportText(const ShadowFacts& facts) {
  std::string text = fmt::format("Shadow of cluster {:x}\n", facts.record.cluster_id());
  const auto add = [&text](const std::string& line) { text += cli::Shown(line) + "\n"; };
  std::ranges::for_each(CountLines(facts.record), add);
  if (facts.record.differences() > 0) std::ranges::for_each(DifferenceLines(facts), add);
  Rows rows;
  for (const MemberHealth* member : ShadowLast(facts.health)) {
    const EtcdFacts sizes = SizesOf(facts, *member);
    rows.push_back({member->label(), health::ReleaseName(*member), Size(sizes.database_bytes),
                    Size(sizes.database_bytes_in_use), Size(sizes.resident_memory_bytes)});
  }
  text += "\n" + Table({"member", "release", "database", "in use", "memory"}, std::move(rows));
  add("");
  add("To settle before migrating:");
  for (const Remark& remark : ToSettle(facts)) add("  - " + remark.text);
  add("What this report does not show:");
  for (const auto& [topic, remark] : kNotShown) add(fmt::format("  - {}", remark));
  add("");
  if (IsPromoted(facts)) {
    add(fmt::format(
        "WARNING: the shadow has been promoted, and counts towards the quorum. Run `etcdctl member "
        "remove {:x}` on a voter.",
        facts.health.local.id.value()));
  }
  add(Verdict(facts));
  return text;
}

std::string ShadowReportJson(const ShadowFacts& facts) {
  const kvorumpb::ShadowRecord& record = facts.record;
  cli::JsonObject report;
  report.Add("passed", facts.has_passed())
      .Text("cluster_id", fmt::format("{:x}", record.cluster_id()))
      .Add("following", facts.is_following)
      .Add("promoted", IsPromoted(facts))
      .Add("since_unix_seconds", record.since_unix_seconds())
      .Add("observed_seconds", record.observed_milliseconds() / 1000)
      .Add("entries_applied", record.entries_applied())
      .Add("snapshots_received", record.snapshots_received())
      .Add("comparisons", record.comparisons())
      .Add("last_comparison_unix_seconds", record.last_comparison_unix_seconds())
      .Add("last_comparison_revision", record.last_comparison_revision())
      .Add("comparisons_skipped", record.comparisons_skipped())
      .Add("skipped_in_a_row", record.skipped_in_a_row())
      .Text("last_skip_reason", record.last_skip_reason())
      .Add("differences", record.differences());
  if (record.differences() > 0) {
    report.Raw("first_difference", DifferenceJson(record.first_difference()))
        .Raw("last_difference", DifferenceJson(record.last_difference()))
        .Text("diff_command", DiffCommand(facts))
        .Text("kept_file", record.kept_file())
        .Text("kept_file_error", record.kept_file_error());
  }
  const auto remark_json = [](const auto& remark) {
    const auto& [topic, text] = remark;
    return cli::JsonObject().Text("topic", topic).Text("text", text).text();
  };
  const auto member_json = [&facts](const MemberHealth* member) { return MemberJson(facts, *member); };
  return report.Raw("members", JsonList(ShadowLast(facts.health), member_json))
      .Raw("to_settle", JsonList(ToSettle(facts), remark_json))
      .Raw("not_shown", JsonList(kNotShown, remark_json))
      .text();
}

}  // namespace kvorum::ctl
