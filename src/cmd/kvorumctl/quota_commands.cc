#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "base/human_bytes.h"
#include "base/status.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/command.h"
#include "fmt/format.h"
#include "proto/console.pb.h"
#include "store/settings/descriptors.h"
#include "store/settings/quota_rules.h"

namespace kvorum::ctl {
namespace {

cli::JsonObject QuotasAsJson(const kvorumpb::QuotasResponse& response) {
  std::vector<std::string> quotas;
  for (const kvorumpb::PrefixQuota& quota : response.quotas()) {
    std::vector<std::string> fullest;
    for (const kvorumpb::PrefixQuota::Prefix& prefix : quota.fullest()) {
      fullest.push_back(cli::JsonObject()
                            .Text("prefix", prefix.name())
                            .Add("keys", prefix.keys())
                            .Add("bytes", prefix.bytes())
                            .Raw("share", fmt::to_string(prefix.share()))
                            .text());
    }
    quotas.push_back(cli::JsonObject()
                         .Text("pattern", quota.pattern())
                         .Add("max_bytes", quota.max_bytes())
                         .Add("max_keys", quota.max_keys())
                         .Add("prefixes", quota.prefixes())
                         .Add("nearly_full", quota.nearly_full())
                         .Raw("fullest", fmt::format("[{}]", absl::StrJoin(fullest, ",")))
                         .text());
  }
  return cli::JsonObject()
      .Raw("quotas", fmt::format("[{}]", absl::StrJoin(quotas, ",")))
      .Add("enforced_by_all_members", response.why_not_enforced().empty());
}

void AddQuotaRows(const kvorumpb::PrefixQuota& quota, Rows& rows) {
  const auto limit = [](const settings::Syntax& syntax, int64_t number) {
    return syntax.format(number > 0 ? number : settings::kUnlimited);
  };
  std::vector<std::string> rule = {cli::ReadableKey(quota.pattern()),
                                   limit(settings::kSizeSyntax, quota.max_bytes()),
                                   limit(settings::kKeyCountSyntax, quota.max_keys())};
  // Only a rule's first row shows the rule.
  const auto add = [&](std::string prefix, std::string bytes, std::string keys, std::string used) {
    rows.push_back({std::exchange(rule[0], ""), std::exchange(rule[1], ""), std::exchange(rule[2], ""),
                    std::move(prefix), std::move(bytes), std::move(keys), std::move(used)});
  };
  if (quota.fullest().empty()) add("(no keys)", "", "", "");
  const bool has_limit = quota.max_bytes() > 0 || quota.max_keys() > 0;
  for (const kvorumpb::PrefixQuota::Prefix& prefix : quota.fullest()) {
    add(cli::ReadableKey(prefix.name()), HumanBytes(static_cast<uint64_t>(prefix.bytes())),
        fmt::to_string(prefix.keys()),
        has_limit ? fmt::format("{}%", settings::PercentOf(prefix.share())) : "");
  }
  const int64_t more = quota.prefixes() - quota.fullest_size();
  const int64_t nearly_full = quota.nearly_full() - quota.fullest_size();
  if (more > 0)
    add(fmt::format("({} more{})", more, nearly_full > 0 ? fmt::format(", {} nearly full", nearly_full) : ""),
        "", "", "");
}

std::string QuotasAsTable(const kvorumpb::QuotasResponse& response) {
  if (response.quotas().empty()) return "There are no prefix quotas.";
  Rows rows;
  for (const kvorumpb::PrefixQuota& quota : response.quotas()) AddQuotaRows(quota, rows);
  std::string text =
      Table({"pattern", "max bytes", "max keys", "prefix", "bytes", "keys", "used"}, std::move(rows));
  if (text.ends_with('\n')) text.pop_back();
  if (response.why_not_enforced().empty()) return text;
  return fmt::format("{}\n{}.", text, cli::Shown(response.why_not_enforced()));
}

absl::Status CallQuotas(Session& session, const kvorumpb::QuotasRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  // A repeated deletion would report that the quota does not exist.
  const auto response = connection->CallRaw<kvorumpb::QuotasResponse>(
      "/kvorumpb.Console/Quotas", request, request.remove() ? client::Retry::kNo : client::Retry::kYes);
  if (!response.ok()) return connection->Explain(response.status());
  if (request.remove()) {
    session.PrintResult(fmt::format("Deleted the quota of {}", cli::ReadableKey(request.pattern())),
                        cli::JsonObject().Text("deleted", request.pattern()));
  } else {
    session.PrintResult(QuotasAsTable(*response), QuotasAsJson(*response));
  }
  return absl::OkStatus();
}

/// An error of the checks that the server repeats, as an error in the arguments.
absl::Status AsBadArguments(const absl::Status& status) {
  constexpr std::string_view kServerPrefix = "kvorum: ";
  return status.ok() ? status : BadArguments(std::string(status.message()).substr(kServerPrefix.size()));
}

absl::StatusOr<kvorumpb::QuotasRequest> RequestWithPattern(const Session& session) {
  if (session.words().size() != 1)
    return BadArguments("expected one pattern; put a pattern with * in quotes, as in '/registry/*/'");
  KVORUM_RETURN_IF_ERROR(AsBadArguments(settings::CheckPattern(session.words()[0])));
  kvorumpb::QuotasRequest request;
  request.set_pattern(session.words()[0]);
  return request;
}

/// Empty if the flag is not given.
absl::StatusOr<std::string> LimitOf(const Session& session, std::string_view flag,
                                    const settings::Syntax& syntax) {
  if (!session.arguments().IsGiven(flag)) return "";
  const absl::StatusOr<int64_t> limit =
      settings::ParseValue(syntax, fmt::format("--{}", flag), session.Text(flag));
  if (!limit.ok()) return AsBadArguments(limit.status());
  return syntax.format(*limit);
}

absl::Status SetQuota(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(kvorumpb::QuotasRequest request, RequestWithPattern(session));
  KVORUM_ASSIGN_OR_RETURN(*request.mutable_max_bytes(), LimitOf(session, "bytes", settings::kSizeSyntax));
  KVORUM_ASSIGN_OR_RETURN(*request.mutable_max_keys(), LimitOf(session, "keys", settings::kKeyCountSyntax));
  if (request.max_bytes().empty() && request.max_keys().empty())
    return BadArguments("quota set needs --bytes, --keys or both");
  return CallQuotas(session, request);
}

absl::Status DeleteQuota(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(kvorumpb::QuotasRequest request, RequestWithPattern(session));
  request.set_remove(true);
  return CallQuotas(session, request);
}

absl::Status ListQuotas(Session& session) {
  if (!session.words().empty()) return BadArguments("quota list takes no arguments");
  return CallQuotas(session, {});
}

}  // namespace

std::vector<Command> QuotaCommands() {
  return {{.name = "quota set",
           .usage = "PATTERN",
           .summary = "Limits the keys under a prefix; a * stands for each child",
           .example = "quota set '/registry/*/' --bytes 1GiB --keys 200000",
           .group = Group::kCluster,
           .flags = {{.name = "bytes",
                      .default_value = "",
                      .help = "Maximum size of the uncompressed live data, or unlimited"},
                     {.name = "keys", .default_value = "", .help = "Maximum number of keys, or unlimited"}},
           .output = Output::kTable,
           .run = &SetQuota},
          {.name = "quota list",
           .usage = "",
           .summary = "Shows the prefix quotas, and the fullest prefixes of each",
           .example = "quota list",
           .group = Group::kCluster,
           .output = Output::kTable,
           .run = &ListQuotas},
          {.name = "quota delete",
           .usage = "PATTERN",
           .summary = "Deletes a prefix quota, and keeps the keys",
           .example = "quota delete '/registry/*/'",
           .group = Group::kCluster,
           .output = Output::kText,
           .run = &DeleteQuota}};
}

}  // namespace kvorum::ctl
