#include <algorithm>
#include <optional>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "api/client/rollback.h"
#include "base/config/time_text.h"
#include "base/counted.h"
#include "base/shell_word.h"
#include "base/status.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/change_reader.h"
#include "cmd/kvorumctl/cluster_archive.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/history_commands.h"
#include "cmd/kvorumctl/key_selection.h"
#include "cmd/kvorumctl/kubernetes_rules.h"
#include "cmd/kvorumctl/namespace_plan.h"
#include "cmd/kvorumctl/rollback_report.h"
#include "fmt/format.h"
#include "operations/restore/current_records.h"
#include "store/undo/undo_plan.h"

namespace kvorum::ctl {
namespace {

constexpr std::string_view kNamespaceFlag = "kubernetes-namespace";

/// How long Kubernetes' controllers get to react to restored objects.
constexpr std::chrono::seconds kSettlingTime(5);

auto EndOf(const auto& by_key, const KeyRange& range) {
  if (range.end().empty()) return by_key.upper_bound(range.begin());
  return range.end() == std::string(1, '\0') ? by_key.end() : by_key.lower_bound(range.end());
}

/// The records of one range, from a database that was rebuilt from the archive.
class ArchivedPairs final : public client::PairSource {
 public:
  ArchivedPairs(const restore::Records& records, const KeyRange& range)
      : next_(records.lower_bound(range.begin())), end_(EndOf(records, range)) {}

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

/// The keys of one range that an undo brings back.
class DeletedPairs final : public client::PairSource {
 public:
  DeletedPairs(const undo::UndoPlan::Steps& steps, const KeyRange& range)
      : next_(steps.lower_bound(range.begin())), end_(EndOf(steps, range)) {}

  absl::StatusOr<mvccpb::KeyValue*> Next() override {
    if (next_ == end_) return nullptr;
    const auto& [key, step] = *next_++;
    if (!step.previous) {
      return absl::UnimplementedError(
          "this member cannot tell the values of deleted keys. Use a member of Kvorum 2.1 or later, or --to");
    }
    pair_.set_key(key);
    pair_.set_value(step.previous->value);
    pair_.set_create_revision(step.previous->create_revision);
    pair_.set_mod_revision(step.previous->mod_revision);
    pair_.set_lease(step.previous->lease);
    return &pair_;
  }

 private:
  undo::UndoPlan::Steps::const_iterator next_;
  const undo::UndoPlan::Steps::const_iterator end_;
  mvccpb::KeyValue pair_;
};

class ConnectedStore final : public KubernetesRules::Store {
 public:
  explicit ConnectedStore(cli::Connection* connection)
      : connection_(*connection), client_(ClientOf(*connection)) {}

  absl::StatusOr<std::optional<KeyValue>> Get(const std::string& key, int64_t revision) override {
    KVORUM_ASSIGN_OR_RETURN(GetResult found, client_->Get(KeyRange::Key(key), {.revision = revision}).Wait());
    return found.pairs.empty() ? std::nullopt : std::optional(std::move(found.pairs.front()));
  }
  absl::Status Scan(const std::string& prefix, bool keys_only,
                    absl::FunctionRef<bool(const std::string&, const std::string&)> visit) override {
    etcdserverpb::RangeRequest range = PrefixRange(prefix);
    range.set_keys_only(keys_only);
    for (client::PairReader reader = connection_.ReadPairs(range);;) {
      KVORUM_ASSIGN_OR_RETURN(const mvccpb::KeyValue* const pair, reader.Next());
      if (pair == nullptr || !visit(pair->key(), pair->value())) return absl::OkStatus();
    }
  }
  absl::StatusOr<int64_t> LastChange(const std::string& key) override {
    KVORUM_ASSIGN_OR_RETURN(const std::vector<Change> changes, HistoryOf(*client_, key, 1));
    if (!changes.empty()) return changes.front().event.pair.mod_revision;
    return ReadHistoryReach(connection_).value_or(HistoryReach()).compact_revision;
  }

 private:
  cli::Connection& connection_;
  const std::unique_ptr<Client> client_;
};

/// "736-741" or "736".
absl::StatusOr<std::pair<int64_t, int64_t>> ParseRevisions(const std::string& text) {
  const std::vector<std::string> ends =
      absl::StrSplit(absl::StrReplaceAll(text, {{"..", "-"}, {"–", "-"}}), '-');
  std::pair<int64_t, int64_t> range;
  if (ends.size() > 2 || !absl::SimpleAtoi(ends.front(), &range.first) ||
      !absl::SimpleAtoi(ends.back(), &range.second) || range.first <= 0 || range.first > range.second)
    return BadArguments(
        "--deleted takes a revision or a rising range, such as 736-741, which `changes` shows");
  return range;
}

/// One run of `rollback`.
class RollbackRun {
 public:
  explicit RollbackRun(Session* session)
      : session_(*session),
        namespace_(absl::AsciiStrToLower(session->Text(kNamespaceFlag))),
        report_(session, /*is_preview=*/!session->IsOn("yes")) {}

  absl::Status Run() {
    KVORUM_RETURN_IF_ERROR(ReadSelection());
    if (session_.arguments().IsGiven("to") == session_.arguments().IsGiven("deleted"))
      return BadArguments("one of --deleted REVISIONS, --to REVISION and --to TIME is required");
    KVORUM_RETURN_IF_ERROR(ReadOptions());
    if (session_.arguments().IsGiven("deleted")) return Undelete();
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
                          : RollBack({.revision = *revision, .flags = fmt::format("--to {}", *revision)});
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
    options_.max_ops = static_cast<size_t>(std::max<int64_t>(max_ops, 0));
    options_.on_change = [this](const KeyValue* now, const KeyValue* then) {
      report_.Change(now, then);
      if (then != nullptr && KubernetesKeys::Of(then->key, then->value)) written_.insert(then->key);
    };
    options_.on_left_out = [this](const KeyValue& pair) { report_.LeftOut(pair.key, "its lease has ended"); };
    options_.on_possible_lock = [this](const KeyValue& pair) {
      report_.LeftOut(pair.key, "it has a lease and may be a lock");
    };
    return absl::OkStatus();
  }

  absl::Status FromArchive(const HistoryReach& reach, const archive::Goal& goal) {
    scope_.start_revision = reach.current_revision;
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
      const std::string target =
          goal.unix_seconds ? archive::UtcText(*goal.unix_seconds) : std::to_string(reached.revision);
      return RollBack({.revision = reached.revision, .flags = "--to " + target});
    };
    return RebuildFromArchive(*connection_, session_.Text(kArchiveKeyFlag.name), reach, {.goal = goal}, use);
  }

  absl::Status Undelete() {
    KVORUM_ASSIGN_OR_RETURN(const auto revisions, ParseRevisions(session_.Text("deleted")));
    const auto [first, last] = revisions;
    KVORUM_ASSIGN_OR_RETURN(connection_, session_.Connect());
    KVORUM_ASSIGN_OR_RETURN(const HistoryReach reach, ReachForChanges(*connection_));
    if (last > reach.current_revision)
      return BadArguments(fmt::format("--deleted: the current revision is only {}", reach.current_revision));
    undo::UndoPlan& plan = plan_.emplace(first, last);
    const std::string lowest = scope_.ranges.front().begin();
    const std::string highest = scope_.ranges.back().begin();
    const bool is_exact = session_.IsOn("exact");
    absl::Status archive_error;
    absl::Status gap;
    archive::ChangeWindow window(
        {.first = {.revision = first},
         .prefix = lowest == std::string(1, '\0')
                       ? ""
                       : std::string(lowest.begin(), std::ranges::mismatch(lowest, highest).in1),
         .value_bytes = [](std::string_view) { return 0; },
         .detail = undo::Detail::kValue,
         .detail_to = last,
         .on_change =
             [&](const undo::Change& change) {
               if (is_exact ? change.key == lowest : selection_.Seek(change.key) == change.key)
                 plan.Add(change);
               return absl::OkStatus();
             },
         .on_gap =
             [&](int64_t revision, int64_t unix_seconds) {
               gap = !archive_error.ok()
                         ? archive_error
                         : cli::ExitWith(cli::kExitError,
                                         fmt::format("the history and the archive are complete only after {}",
                                                     PointText(revision, unix_seconds)),
                                         "If a recovery has begun a new timeline since, use --to with an "
                                         "earlier revision.");
               return gap;
             }});
    KVORUM_RETURN_IF_ERROR(
        ReadChanges(*connection_, session_.Text(kArchiveKeyFlag.name), reach, "", window, archive_error));
    KVORUM_RETURN_IF_ERROR(gap);
    if (plan.steps().empty())
      return cli::ExitWith(cli::kExitError, "these revisions have deleted none of the selected keys");
    scope_.read_earlier = [&plan](const KeyRange& range) {
      return std::make_unique<DeletedPairs>(plan.steps(), range);
    };
    scope_.seek = [&plan](const std::string& key) {
      const auto next = plan.steps().lower_bound(key);
      return next == plan.steps().end() ? std::nullopt : std::optional(next->first);
    };
    return RollBack({.revision = 0, .flags = fmt::format("--deleted {}-{}", first, last)});
  }

  void Note(KubernetesRules::Note note, const std::string& key, std::string_view raw_text) {
    const std::string text = cli::ReadableKey(std::string(raw_text));
    if (note == KubernetesRules::Note::kLeftOut) return report_.LeftOut(key, text);
    if (note == KubernetesRules::Note::kUnchecked) return report_.Unchecked(key, text);
    ++refusals_;
    report_.Refused(key, text);
  }

  absl::Status Arrange(std::vector<client::KeyVersions>& keys) {
    const auto on_left_out = [this](const std::string& key, std::string_view reason) {
      if (layout_.ResourceOf(key) != "events/") return report_.LeftOut(key, reason);
      report_.LeftOutInBulk(key.substr(0, key.rfind('/') + 1), key, reason);
    };
    if (!namespace_.empty()) {
      KVORUM_RETURN_IF_ERROR(
          NamespacePlan(
              {.layout = layout_, .name = namespace_, .selection = &selection_, .on_left_out = on_left_out})
              .Arrange(keys));
    }
    std::erase_if(keys, [this](const client::KeyVersions& versions) {
      if (!plan_ || (!versions.now && !plan_->steps().at(versions.key()).is_written_since)) return false;
      if (versions.differ()) report_.LeftOut(versions.key(), "it was written since");
      return true;
    });
    KVORUM_RETURN_IF_ERROR(rules_->Arrange(keys));
    if (refusals_ == 0 || session_.IsOn("force")) return absl::OkStatus();
    return cli::ExitWith(cli::kExitError,
                         "Kubernetes could not keep or read what is marked with !; no object was written",
                         "Follow the advice on those lines, or add --force.");
  }

  /// Names the objects that Kubernetes has deleted again.
  absl::Status LookAgain() {
    session_.out.flush();
    cli::PrintNotice(
        fmt::format("checking for {} s whether Kubernetes keeps the objects\n", kSettlingTime.count()));
    cli::Pause(kSettlingTime);
    absl::StatusOr<std::vector<std::string>> deleted = rules_->FindDeletedAgain();
    if (!deleted.ok())
      return cli::WithAdvice(connection_->Explain(deleted.status()), "The rollback itself has succeeded.");
    std::erase_if(*deleted, [this](const std::string& key) { return !written_.contains(key); });
    for (const std::string& key : *deleted) report_.Refused(key, "deleted again");
    if (deleted->empty()) return absl::OkStatus();
    return cli::ExitWith(
        cli::kExitDeletedAgain,
        Counted(deleted->size(), "restored object was", "restored objects were") + " deleted again",
        "`kvorumctl changes --deleted` shows the new deletion. Stop or restart the controller that has made "
        "it, and undo that one.");
  }

  absl::Status RollBack(const RollbackReport::Goal& goal) {
    const int64_t revision = goal.revision;
    ConnectedStore store(connection_);
    rules_.emplace(&store, std::bind_front(&RollbackRun::Note, this));
    scope_.arrange = std::bind_front(&RollbackRun::Arrange, this);
    scope_.needs_arranging = [this](const client::KeyVersions& versions) {
      return plan_ || !namespace_.empty() || KubernetesRules::Covers(versions);
    };
    const absl::StatusOr<RollbackResult> result =
        client::RollBack(*ClientOf(*connection_), scope_, revision, options_);
    if (result.ok()) {
      KVORUM_RETURN_IF_ERROR(ReportUnmatched());
      const absl::Status finished = report_.Finish(*result, goal);
      for (const std::string& key : result->conflicts) written_.erase(key);
      const absl::Status kept = options_.dry_run || written_.empty() ? absl::OkStatus() : LookAgain();
      return kept.ok() ? finished : kept;
    }
    if (cli::HasExitStatus(result.status()) && report_.changes() == 0) return result.status();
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
  std::optional<undo::UndoPlan> plan_;  // with --deleted
  std::optional<KubernetesRules> rules_;
  int64_t refusals_ = 0;
  std::set<std::string> written_;  // Kubernetes objects
  cli::Connection* connection_ = nullptr;
};

absl::Status RunRollback(Session& session) { return RollbackRun(&session).Run(); }

}  // namespace

std::vector<Command> RollbackCommands() {
  return {
      {.name = "rollback",
       .usage = "[PREFIX]",
       .summary = "Brings back deleted keys, or restores keys to an earlier state",
       .example = "rollback shop/ --deleted 736-741",
       .group = Group::kKeys,
       .flags = {{"deleted", "", "Only bring back the keys that these revisions deleted: 736-741"},
                 {"to", "", "Reset the keys to a revision or a time: 10:30, '2026-05-01 10:30', 15m ago"},
                 {"force", "false", "Write Kubernetes objects although the cluster may not keep or read them",
                  true},
                 {"yes", "false", "Make the changes; without this flag, they are only shown", true},
                 {"pattern", "", "Keys to roll back, such as '/tenants/*/logs/'; may be repeated"},
                 {"exclude", "", "A pattern of keys to leave alone; may be repeated"},
                 {kNamespaceFlag, "",
                  "Restore this deleted namespace; PREFIX is then the API server's, by default /registry/"},
                 {"as-of", "0", "Revision printed by the preview: keys that changed after it are skipped"},
                 {"exact", "false", "Only this key, not all keys that begin with it", true},
                 {"max-txn-ops", "0", "Maximum number of keys per transaction; 0: as many as fit"},
                 kArchiveKeyFlag},
       .output = Output::kText,
       .run = &RunRollback},
  };
}

}  // namespace kvorum::ctl
