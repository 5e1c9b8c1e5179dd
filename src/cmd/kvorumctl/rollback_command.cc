#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "api/client/rollback.h"
#include "base/config/time_text.h"
#include "base/shell_word.h"
#include "base/status.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/cluster_archive.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/history_commands.h"
#include "cmd/kvorumctl/key_selection.h"
#include "cmd/kvorumctl/namespace_plan.h"
#include "cmd/kvorumctl/rollback_report.h"
#include "fmt/format.h"
#include "operations/restore/current_records.h"

namespace kvorum::ctl {
namespace {

constexpr std::string_view kNamespaceFlag = "kubernetes-namespace";

/// The records of one range, from a database that was rebuilt from the archive.
class ArchivedPairs final : public client::PairSource {
 public:
  ArchivedPairs(const restore::Records& records, const KeyRange& range)
      : next_(records.lower_bound(range.begin())),
        end_(range.end().empty()                   ? records.upper_bound(range.begin())
             : range.end() == std::string(1, '\0') ? records.end()
                                                   : records.lower_bound(range.end())) {}

  absl::StatusOr<mvccpb::KeyValue*> Next() override {
    if (next_ == end_) return nullptr;
    const mvcc::Record& record = (next_++)->second;
    pair_.set_key(std::string(record.key));
    pair_.set_value(std::string(record.value));
    pair_.set_create_revision(record.create_revision);
    pair_.set_mod_revision(record.mod_revision);
    pair_.set_version(record.version);
    pair_.set_lease(static_cast<int64_t>(record.lease.value()));
    return &pair_;
  }

 private:
  restore::Records::const_iterator next_;
  const restore::Records::const_iterator end_;
  mvccpb::KeyValue pair_;
};

/// One run of `rollback`.
class RollbackRun {
 public:
  explicit RollbackRun(Session* session)
      : session_(*session),
        namespace_(absl::AsciiStrToLower(session->Text(kNamespaceFlag))),
        report_(session, /*is_preview=*/!session->IsOn("yes"), /*shows_values=*/namespace_.empty()) {}

  absl::Status Run() {
    KVORUM_RETURN_IF_ERROR(ReadSelection());
    if (!session_.arguments().IsGiven("to")) return BadArguments("--to REVISION or --to TIME is required");
    KVORUM_RETURN_IF_ERROR(ReadOptions());
    KVORUM_ASSIGN_OR_RETURN(const PastPoint target, ParsePastPoint(session_.Text("to")));
    KVORUM_ASSIGN_OR_RETURN(connection_, session_.Connect());
    const absl::StatusOr<int64_t> revision = RevisionOf(*connection_, target);
    if (!revision.ok() && !absl::IsOutOfRange(revision.status()))
      return connection_->Explain(revision.status());
    // If the member cannot tell, as etcd cannot, the rollback itself reports a compacted revision.
    const HistoryReach reach = ReadHistoryReach(*connection_).value_or(HistoryReach());
    if (options_.as_of > 0 && options_.as_of < reach.compact_revision)
      return cli::ExitWith(cli::kExitError, "the revision in --as-of has been compacted: repeat the preview");
    if (revision.ok()) {
      const bool is_compacted = *revision > 0 && *revision < reach.compact_revision;
      return is_compacted ? FromArchive(reach, {.revision = *revision})
                          : RollBackTo(*revision, std::to_string(*revision));
    }
    const int64_t seconds = std::chrono::system_clock::to_time_t(target.time.value_or(WallTime()));
    const bool is_compacted = reach.compact_revision > 0 &&
                              (reach.compact_unix_seconds == 0 || seconds <= reach.compact_unix_seconds);
    return is_compacted ? FromArchive(reach, {.unix_seconds = seconds})
                        : connection_->Explain(revision.status());
  }

 private:
  absl::Status ReadSelection() {
    const Arguments& arguments = session_.arguments();
    const std::vector<std::string>& words = session_.words();
    const bool has_flags = arguments.IsGiven("pattern") || arguments.IsGiven(kNamespaceFlag);
    if (words.size() > 1 || (words.empty() && !has_flags))
      return BadArguments(
          "rollback takes one prefix, one key with --exact, --pattern, or --kubernetes-namespace");
    if (session_.IsOn("exact") && (has_flags || arguments.IsGiven("exclude")))
      return BadArguments("--exact takes one key, and no pattern or namespace");
    if (arguments.IsGiven(kNamespaceFlag)) {
      if (arguments.All(kNamespaceFlag).size() > 1 || namespace_.empty() ||
          namespace_.find_first_of("/*,") != std::string::npos)
        return BadArguments("--kubernetes-namespace takes the name of one namespace");
      if (!words.empty()) layout_ = KubernetesKeys(words[0].ends_with('/') ? words[0] : words[0] + '/');
      selection_.SetNamespace(layout_, namespace_);
    } else if (!words.empty()) {
      selection_.AddPrefix(words[0]);
    }
    for (const auto& [flag, add] :
         {std::pair("pattern", &KeySelection::AddPattern), std::pair("exclude", &KeySelection::Exclude)}) {
      for (const std::string& pattern : arguments.All(flag)) {
        if (const absl::Status added = (selection_.*add)(pattern); !added.ok())
          return BadArguments(fmt::format("--{} {}: {}", flag, ShellWord(pattern), added));
      }
    }
    scope_.ranges = session_.IsOn("exact") ? std::vector{KeyRange::Key(words[0])} : selection_.Ranges();
    scope_.seek = std::bind_front(&KeySelection::Seek, &selection_);
    return absl::OkStatus();
  }

  absl::Status ReadOptions() {
    KVORUM_ASSIGN_OR_RETURN(const int64_t max_ops, IntegerOf(session_.arguments(), "max-txn-ops"));
    KVORUM_ASSIGN_OR_RETURN(options_.as_of, IntegerOf(session_.arguments(), "as-of"));
    options_.dry_run = !session_.IsOn("yes");
    options_.max_ops = static_cast<size_t>(std::max<int64_t>(max_ops, 1));
    options_.on_change = std::bind_front(&RollbackReport::Change, &report_);
    options_.on_left_out = [this](const KeyValue& pair) { report_.LeftOut(pair.key, "its lease has ended"); };
    options_.on_possible_lock = [this](const KeyValue& pair) {
      report_.LeftOut(pair.key, "it has a lease and may be a lock");
    };
    return absl::OkStatus();
  }

  absl::Status FromArchive(const HistoryReach& reach, const archive::Goal& goal) {
    const auto use = [&](backend::Backend& database, const restore::RebuiltPoint& reached) -> absl::Status {
      const std::unique_ptr<backend::ReadView> view = database.NewReadView();
      const auto is_wanted = [this](std::string_view key) {
        return selection_.Seek(std::string(key)) == key;
      };
      KVORUM_ASSIGN_OR_RETURN(const restore::Records records, restore::CurrentRecords(*view, is_wanted));
      scope_.read_earlier = [&records](const KeyRange& range) {
        return std::make_unique<ArchivedPairs>(records, range);
      };
      // A time can lie in an earlier timeline, whose revisions may mean something else today.
      return RollBackTo(reached.revision, goal.unix_seconds ? archive::UtcText(*goal.unix_seconds)
                                                            : std::to_string(reached.revision));
    };
    return RebuildFromArchive(*connection_, session_.Text(kArchiveKeyFlag.name), reach, {.goal = goal}, use);
  }

  absl::Status ArrangeNamespace(int64_t revision, std::vector<client::KeyVersions>& keys) {
    const auto on_left_out = [this](const std::string& key, std::string_view reason) {
      if (layout_.ResourceOf(key) != "events/") return report_.LeftOut(key, reason);
      report_.LeftOutInBulk(key.substr(0, key.rfind('/') + 1), key, reason);
    };
    NamespacePlan plan({.layout = layout_,
                        .name = namespace_,
                        .selection = &selection_,
                        .on_left_out = on_left_out,
                        .on_unchecked = std::bind_front(&RollbackReport::Unchecked, &report_)});
    KVORUM_RETURN_IF_ERROR(connection_->ReadPairs(PrefixRange(layout_.root() + "services/specs/"))
                               .ForEach([&](const mvccpb::KeyValue& pair) {
                                 plan.AddCurrentService(pair.key(), pair.value(),
                                                        /*is_new=*/pair.mod_revision() > revision);
                                 return absl::OkStatus();
                               }));
    const std::string definitions = layout_.root() + "apiextensions.k8s.io/customresourcedefinitions/";
    etcdserverpb::RangeRequest names = PrefixRange(definitions);
    names.set_keys_only(true);
    KVORUM_RETURN_IF_ERROR(connection_->ReadPairs(names).ForEach([&](const mvccpb::KeyValue& pair) {
      plan.AddCurrentDefinition(pair.key().substr(definitions.size()));
      return absl::OkStatus();
    }));
    return plan.Arrange(keys);
  }

  absl::Status RollBackTo(int64_t revision, std::string_view target) {
    if (!namespace_.empty()) scope_.arrange = std::bind_front(&RollbackRun::ArrangeNamespace, this, revision);
    const absl::StatusOr<RollbackResult> result =
        client::RollBack(*ClientOf(*connection_), scope_, revision, options_);
    if (result.ok()) {
      KVORUM_RETURN_IF_ERROR(ReportUnmatched());
      return report_.Finish(*result, revision, target);
    }
    absl::Status error = connection_->Explain(result.status());
    if (options_.dry_run || report_.changes() == 0) return error;
    std::string advice =
        "Some keys may have been rolled back. Run the command again for the rest, through any member";
    if (!scope_.read_earlier) {
      advice += fmt::format(
          ", or save the keys with `export --rev {}`. That revision is protected from automatic compaction "
          "for at most an hour",
          revision);
    }
    return cli::WithAdvice(error, advice + ".");
  }

  absl::Status ReportUnmatched() const {
    const std::vector<std::string>& patterns = session_.arguments().All("pattern");
    for (const std::string& text : selection_.Unmatched()) {
      if (std::ranges::contains(patterns, text)) {
        cli::PrintNotice(fmt::format("Warning: --pattern {} matches no key\n", ShellWord(text)));
      } else if (absl::StrContains(text, '*') && patterns.empty()) {
        return BadArguments(
            fmt::format("no key begins with {0}: a prefix is literal. For a wildcard, use --pattern {0}",
                        ShellWord(text)));
      } else if (!patterns.empty()) {
        cli::PrintNotice(
            fmt::format("Warning: no key begins with {}; only --pattern takes wildcards\n", ShellWord(text)));
      }
    }
    for (const std::string& text : selection_.UnmatchedExclusions())
      cli::PrintNotice(fmt::format("Warning: --exclude {} matches no selected key\n", ShellWord(text)));
    return absl::OkStatus();
  }

  Session& session_;
  const std::string namespace_;
  RollbackReport report_;
  KubernetesKeys layout_;
  KeySelection selection_;
  client::RollbackScope scope_;
  RollbackOptions options_;
  cli::Connection* connection_ = nullptr;
};

absl::Status RunRollback(Session& session) { return RollbackRun(&session).Run(); }

}  // namespace

std::vector<Command> RollbackCommands() {
  return {
      {.name = "rollback",
       .usage = "[PREFIX]",
       .summary = "Restores keys to an earlier state, except those that others change in the meantime",
       .example = "rollback config/ --to 10:30",
       .group = Group::kKeys,
       .flags = {{"to", "", "A revision, or a time: 10:30, '2026-05-01 10:30', 15m ago"},
                 {"yes", "false", "Make the changes; without this flag, they are only shown", true},
                 {"pattern", "", "Keys to roll back, such as '/tenants/*/logs/'; may be repeated"},
                 {"exclude", "", "A pattern of keys to leave alone; may be repeated"},
                 {kNamespaceFlag, "",
                  "Restore this deleted namespace; PREFIX is then the API server's, by default /registry/"},
                 {"as-of", "0", "Revision printed by the preview: keys that changed after it are skipped"},
                 {"exact", "false", "Only this key, not all keys that begin with it", true},
                 {"max-txn-ops", "64", "Maximum number of keys per transaction"},
                 kArchiveKeyFlag},
       .output = Output::kText,
       .run = &RunRollback},
  };
}

}  // namespace kvorum::ctl
