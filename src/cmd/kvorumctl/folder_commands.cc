#include "cmd/kvorumctl/folder_commands.h"

#include <climits>

#include "api/client/rollback.h"
#include "base/counted.h"
#include "base/status.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/differences.h"
#include "cmd/kvorumctl/folder.h"
#include "cmd/kvorumctl/history_commands.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

class FilePairs final : public client::PairSource {
 public:
  FilePairs(const Files& files, std::string_view prefix)
      : next_(files.begin()), end_(files.end()), prefix_(prefix) {}

  absl::StatusOr<mvccpb::KeyValue*> Next() override {
    if (next_ == end_) return nullptr;
    pair_.set_key(prefix_ + next_->first);
    pair_.set_value((next_++)->second);
    return &pair_;
  }

 private:
  Files::const_iterator next_;
  const Files::const_iterator end_;
  const std::string prefix_;
  mvccpb::KeyValue pair_;
};

/// An import is a rollback to the state that the files describe.
client::RollbackScope ScopeOf(const Files& files, const std::string& prefix, bool deletes) {
  const auto seek = [&files, &prefix, deletes](const std::string& key) -> std::optional<std::string> {
    const std::string path = key.substr(prefix.size());
    if (deletes) return IsHiddenPath(path) ? key + '\0' : key;
    const auto next = files.lower_bound(path);
    return next == files.end() ? std::nullopt : std::optional(prefix + next->first);
  };
  return {.ranges = {KeyRange::Prefix(prefix)},
          .seek = seek,
          .read_earlier = [&files,
                           &prefix](const KeyRange&) { return std::make_unique<FilePairs>(files, prefix); },
          .spares_leased_keys = true};
}

void PrintDifference(Session& session, const KeyValue* now, const KeyValue* wanted) {
  const std::string& key = (now != nullptr ? now : wanted)->key;
  cli::JsonObject object;
  object.Text("key", key);
  if (now != nullptr) object.Text("before", now->value);
  if (wanted != nullptr) object.Text("after", wanted->value);
  if (session.json()) return session.PrintJson(object.text());
  const std::string name = cli::ReadableKey(key);
  const auto lines =
      now != nullptr && wanted != nullptr ? LineDifferences(now->value, wanted->value) : std::nullopt;
  std::string text = lines ? fmt::format("~ {}\n{}", name, *lines) : "";
  if (!lines && now != nullptr) text += fmt::format("- {}: {}\n", name, ShortValue(now->value));
  if (!lines && wanted != nullptr) text += fmt::format("+ {}: {}\n", name, ShortValue(wanted->value));
  session.out << Colored(text);
}

absl::StatusOr<Files> ReadFilesToImport(Session& session) {
  for (const std::string_view flag : {"encoding", "ignore-leases", "ignore-flags"}) {
    if (session.arguments().IsGiven(flag))
      return BadArguments(fmt::format("--{} does not apply to a folder", flag));
  }
  if (session.IsOn("delete") && !session.Text("prefix").ends_with('/'))
    return BadArguments("--delete needs a --prefix that ends with /");
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  // A member would refuse a larger file only after others were written.
  constexpr size_t kDefaultMaxBytes = (1536 << 10) - PATH_MAX;
  const size_t max_bytes = settings->cluster.max_send_bytes;
  absl::StatusOr<Files> files =
      ReadFolder(session.words()[0],
                 max_bytes == client::ClusterOptions().max_send_bytes ? kDefaultMaxBytes : max_bytes);
  if (!files.ok()) return cli::WithAdvice(files.status(), "Nothing was written.");
  if (files->empty() && session.IsOn("delete")) {
    return cli::ExitWith(cli::kExitError, "the folder has no files, so --delete would delete all keys",
                         "If you want that, use `kvorumctl del --prefix`.");
  }
  return files;
}

}  // namespace

absl::Status ImportFolder(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(const size_t max_ops, CountOf(session.arguments(), "max-txn-ops"));
  KVORUM_ASSIGN_OR_RETURN(const Files files, ReadFilesToImport(session));
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  const bool is_dry_run = session.IsOn("dry-run");
  client::RollbackScope scope = ScopeOf(files, session.Text("prefix"), session.IsOn("delete"));
  int64_t written = 0;
  int64_t deleted = 0;
  RollbackOptions options;
  options.max_ops = session.arguments().IsGiven("max-txn-ops") ? max_ops : 0;
  options.on_change = [&](const KeyValue* now, const KeyValue* wanted) {
    ++(wanted == nullptr ? deleted : written);
    if (is_dry_run) PrintDifference(session, now, wanted);
  };
  int64_t blocked = 0;  // files whose keys have a lease
  options.on_possible_lock = [&](const KeyValue& pair) {
    if (files.contains(pair.key.substr(session.Text("prefix").size()))) ++blocked;
    if (options.dry_run)
      cli::PrintNotice(
          fmt::format("{} is spared, because the key has a lease\n", cli::ReadableKey(pair.key)));
  };
  const auto run = [&](bool dry_run) {
    written = deleted = blocked = 0;
    options.dry_run = dry_run;
    return client::RollBack(*ClientOf(*connection), scope, 0, options);
  };
  absl::StatusOr<RollbackResult> result = run(/*dry_run=*/true);
  if (!result.ok()) return connection->Explain(result.status());
  if (result->transactions > 1) {
    session.out.flush();
    cli::PrintNotice(
        fmt::format("This is not atomic: the keys need {} transactions.\n", result->transactions));
  }
  scope.on_split = [is_known = result->transactions > 1]() mutable {
    if (!std::exchange(is_known, true))
      cli::PrintNotice("This is not atomic: the member's limits need several transactions.\n");
  };
  const bool writes = !is_dry_run && result->changed > 0;
  if (writes) result = run(/*dry_run=*/false);
  constexpr std::string_view kAdvice = "Some keys may have been written. Repeat the command to finish.";
  if (!result.ok()) return cli::WithAdvice(connection->Explain(result.status()), kAdvice);
  if (writes && result->conflicts.empty()) {
    // The transactions have not compared the keys that needed no change.
    RollbackOptions check;
    check.dry_run = true;
    check.on_change = [&result](const KeyValue* now, const KeyValue* wanted) {
      result->conflicts.push_back((now != nullptr ? now : wanted)->key);
    };
    if (const auto checked = client::RollBack(*ClientOf(*connection), scope, 0, check); !checked.ok())
      return cli::WithAdvice(connection->Explain(checked.status()), kAdvice);
  }
  if (!result->conflicts.empty()) {
    return cli::ExitWith(
        cli::kExitError,
        fmt::format("another client has changed {} meanwhile, such as {}",
                    Counted(result->conflicts.size(), "key"), cli::ReadableKey(result->conflicts[0])),
        kAdvice);
  }
  const int64_t same = std::ssize(files) - written - blocked;
  session.PrintResult(
      fmt::format(
          "{} {}, {} {}, {} the same{}", is_dry_run ? "would write" : "wrote", Counted(written, "key"),
          is_dry_run ? "would delete" : "deleted", deleted, Counted(same, "is", "are"),
          result->left_out == 0 ? ""
                                : fmt::format(", {} with a lease spared", Counted(result->left_out, "key"))),
      cli::JsonObject()
          .Add("written", written)
          .Add("deleted", deleted)
          .Add("same", same)
          .Add("left_out", result->left_out)
          .Add("transactions", result->transactions)
          .Add("dry_run", is_dry_run));
  if (blocked == 0) return absl::OkStatus();
  return cli::ExitWith(cli::kExitError,
                       fmt::format("a key with a lease is in the way of {}", Counted(blocked, "file")));
}

absl::Status ExportFolder(Session& session) {
  if (session.arguments().IsGiven("output")) return BadArguments("--output does not apply to a folder");
  if (session.Text("to").empty()) return BadArguments("--to takes a folder");
  KVORUM_ASSIGN_OR_RETURN(const int64_t revision, IntegerOf(session.arguments(), "rev"));
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  const std::string prefix = session.words().empty() ? "" : session.words()[0];
  etcdserverpb::RangeRequest range = PrefixRange(prefix);
  range.set_revision(revision);
  client::PairReader pairs = connection->ReadPairs(range);
  pairs.HoldHistory();
  Files files;
  size_t bytes = 0;
  int64_t left_out = 0;
  KVORUM_RETURN_IF_ERROR(pairs.ForEach([&](mvccpb::KeyValue& pair) -> absl::Status {
    const std::string path = pair.key().substr(prefix.size());
    if (pair.key().ends_with('/') && pair.value().empty())
      return absl::OkStatus();  // Consul's mark of a folder
    if (const std::string_view why = WhyNoFileName(path); !why.empty()) {
      return cli::ExitWith(cli::kExitError,
                           fmt::format("the key {} cannot be a file: {}", cli::ReadableKey(pair.key()), why),
                           path.starts_with('/') ? "Nothing was written. Add the slash to the prefix."
                                                 : "Nothing was written.");
    }
    bytes += path.size() + pair.value().size();
    if (bytes > kMaxFolderBytes)
      return cli::ExitWith(cli::kExitError, "the keys exceed 512 MiB; nothing was written");
    // An import would make a lock or a registration permanent.
    if (IsHiddenPath(path) || pair.lease() != 0) {
      ++left_out;
    } else {
      files[path] = std::move(*pair.mutable_value());
    }
    return absl::OkStatus();
  }));
  KVORUM_ASSIGN_OR_RETURN(const int64_t written, WriteFolder(session.Text("to"), files));
  const int64_t same = std::ssize(files) - written;
  session.PrintResult(
      fmt::format(
          "wrote {}, {} the same{}", Counted(written, "file"), Counted(same, "is", "are"),
          left_out == 0 ? "" : fmt::format(", {} left out", Counted(left_out, "hidden or leased key"))),
      cli::JsonObject().Add("written", written).Add("same", same).Add("left_out", left_out));
  return absl::OkStatus();
}

}  // namespace kvorum::ctl
