#include <fstream>
#include <iostream>
#include <map>
#include <optional>

#include "base/status.h"
#include "cmd/cli/pair_text.h"
#include "cmd/cli/progress.h"
#include "cmd/cli/readable.h"
#include "cmd/cli/terminal.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/point.h"
#include "fmt/format.h"
#include "fmt/ostream.h"

namespace kvorum::ctl {
namespace {

absl::Status Export(Session& session) {
  if (session.words().size() > 1) return BadArguments("export takes one prefix, or none for all keys");
  const std::string& format = session.Text("output");
  if (format != "json" && format != "yaml") {
    return cli::ExitWith(cli::kExitBadFeature,
                         fmt::format("unknown output format {}: use json or yaml", Quoted(format)));
  }
  KVORUM_ASSIGN_OR_RETURN(const int64_t revision, IntegerOf(session.arguments(), "rev"));
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  etcdserverpb::RangeRequest range = PrefixRange(session.words().empty() ? "" : session.words()[0]);
  range.set_revision(revision);
  return ForEachPair(*connection, range,
                     [&](mvccpb::KeyValue& pair) {
                       session.out << (format == "json" ? cli::PairJson(pair.key(), pair.value())
                                                        : cli::PairYaml(pair.key(), pair.value()));
                       return absl::OkStatus();
                     })
      .status();
}

/// Writes pairs that are not there yet, many at once.
class Importer {
 public:
  Importer(Session& session, cli::Connection& to, size_t max_ops, bool dry_run)
      : session_(session), to_(to), batch_(to, max_ops), max_ops_(max_ops), dry_run_(dry_run) {}

  /// The last of several values of a key counts.
  absl::Status Add(std::string key, std::string value) {
    bytes_ += key.size() + value.size();
    waiting_[std::move(key)] = std::move(value);
    return waiting_.size() >= max_ops_ || bytes_ >= (size_t{1} << 20) ? Flush() : absl::OkStatus();
  }

  absl::Status Flush() {
    if (waiting_.empty()) return absl::OkStatus();
    etcdserverpb::TxnRequest request;
    for (const auto& [key, value] : waiting_) request.add_success()->mutable_request_range()->set_key(key);
    KVORUM_ASSIGN_OR_RETURN(const auto there,
                            to_.Read<etcdserverpb::TxnResponse>("/etcdserverpb.KV/Txn", request));
    int at = 0;
    for (auto& [key, value] : waiting_) {
      const etcdserverpb::RangeResponse& found = there.responses(at++).response_range();
      if (!found.kvs().empty() && found.kvs(0).value() == value) {
        ++same_;
        continue;
      }
      ++changed_;
      if (dry_run_) {
        fmt::print(session_.out, "{} {}\n", found.kvs().empty() ? "+" : "~", cli::ReadableKey(key));
      } else {
        KVORUM_RETURN_IF_ERROR(batch_.Put(key, std::move(value)));
      }
    }
    waiting_.clear();
    bytes_ = 0;
    return batch_.Flush();
  }

  uint64_t changed() const { return changed_; }
  uint64_t same() const { return same_; }

 private:
  Session& session_;
  cli::Connection& to_;
  Batch batch_;
  const size_t max_ops_;
  const bool dry_run_;
  std::map<std::string, std::string> waiting_;
  size_t bytes_ = 0;
  uint64_t changed_ = 0;
  uint64_t same_ = 0;
};

absl::Status Import(Session& session) {
  if (session.words().size() != 1) return BadArguments("import takes one file, or - for standard input");
  const std::string& path = session.words()[0];
  std::ifstream file;
  if (path != "-") {
    file.open(path, std::ios::binary);
    if (!file) return cli::ExitWith(cli::kExitError, fmt::format("cannot read {}", path));
  }
  KVORUM_ASSIGN_OR_RETURN(const int64_t max_ops, IntegerOf(session.arguments(), "max-txn-ops"));
  if (max_ops < 1) return BadArguments("--max-txn-ops must be at least 1");
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  const bool dry_run = session.IsOn("dry-run");
  Importer importer(session, *connection, static_cast<size_t>(max_ops), dry_run);
  absl::Status status;
  {
    cli::Progress progress("imported", cli::Progress::Unit::kKeys);
    status = cli::ReadPairs(path == "-" ? std::cin : file, [&](std::string key, std::string value) {
      progress.Set(importer.changed() + importer.same(), 0);
      return importer.Add(std::move(key), std::move(value));
    });
    if (status.ok()) status = importer.Flush();
  }
  if (!status.ok()) {
    return cli::ExitWith(std::max(cli::ExitStatusOf(status), 1), std::string(status.message()),
                         fmt::format("{} keys were written before that.", dry_run ? 0 : importer.changed()));
  }
  fmt::print(session.out, "{} {} keys, {} are the same\n", dry_run ? "would write" : "wrote",
             importer.changed(), importer.same());
  return absl::OkStatus();
}

/// The keys of a range, one after the other.
class Pairs {
 public:
  Pairs(cli::Connection& from, etcdserverpb::RangeRequest range) : from_(from), range_(std::move(range)) {
    range_.set_limit(1000);
  }

  /// The next pair; null at the end.
  absl::StatusOr<const mvccpb::KeyValue*> Next() {
    if (at_ == page_.kvs_size() && (page_.more() || !begun_)) {
      begun_ = true;
      KVORUM_ASSIGN_OR_RETURN(page_,
                              from_.Read<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", range_));
      if (range_.revision() == 0) range_.set_revision(page_.header().revision());
      if (!page_.kvs().empty()) range_.set_key(page_.kvs().rbegin()->key() + '\0');
      at_ = 0;
    }
    return at_ == page_.kvs_size() ? nullptr : &page_.kvs(at_++);
  }

 private:
  cli::Connection& from_;
  etcdserverpb::RangeRequest range_;
  etcdserverpb::RangeResponse page_;
  int at_ = 0;
  bool begun_ = false;
};

absl::Status Diff(Session& session) {
  if (session.words().size() > 1) return BadArguments("diff takes one prefix, or none for all keys");
  const std::string& other = session.Text("with");
  if (other.empty() && session.Text("from") == "0") {
    return BadArguments("nothing to compare with: use --from REVISION, --from TIME or --with ENDPOINT");
  }
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  KVORUM_ASSIGN_OR_RETURN(const int64_t from_revision, RevisionFrom(*connection, session.Text("from")));
  KVORUM_ASSIGN_OR_RETURN(const int64_t to_revision, RevisionFrom(*connection, session.Text("to")));
  std::unique_ptr<cli::Connection> second;
  if (!other.empty()) {
    KVORUM_ASSIGN_OR_RETURN(second, session.ConnectTo(other));
  }
  etcdserverpb::RangeRequest range = PrefixRange(session.words().empty() ? "" : session.words()[0]);
  range.set_revision(from_revision);
  Pairs old_pairs(*connection, range);
  range.set_revision(to_revision);
  Pairs new_pairs(second == nullptr ? *connection : *second, range);

  const bool colored = cli::IsTerminal(1);
  bool differs = false;
  const auto print = [&](char sign, const mvccpb::KeyValue& pair) {
    differs = true;
    const std::string line =
        fmt::format("{} {}: {}", sign, cli::ReadableKey(pair.key()), cli::ReadableKey(pair.value()));
    colored ? fmt::print(session.out, "\x1b[{}m{}\x1b[0m\n", sign == '-' ? 31 : 32, line)
            : fmt::print(session.out, "{}\n", line);
  };
  KVORUM_ASSIGN_OR_RETURN(const mvccpb::KeyValue* before, old_pairs.Next());
  KVORUM_ASSIGN_OR_RETURN(const mvccpb::KeyValue* after, new_pairs.Next());
  while (before != nullptr || after != nullptr) {
    const int order = before == nullptr ? 1 : after == nullptr ? -1 : before->key().compare(after->key());
    if (order < 0 || (order == 0 && before->value() != after->value())) print('-', *before);
    if (order > 0 || (order == 0 && before->value() != after->value())) print('+', *after);
    if (order <= 0) {
      KVORUM_ASSIGN_OR_RETURN(before, old_pairs.Next());
    }
    if (order >= 0) {
      KVORUM_ASSIGN_OR_RETURN(after, new_pairs.Next());
    }
  }
  return differs ? cli::ExitWith(cli::kExitError, "") : absl::OkStatus();
}

}  // namespace

std::vector<Command> TransferCommands() {
  return {
      {.name = "export",
       .usage = "[PREFIX]",
       .summary = "Writes a consistent copy of the keys to standard output, for `import`",
       .example = "export config/ > config.jsonl",
       .group = Group::kKeys,
       .flags = {{"output", "json", "json (one line per key) or yaml", false, 'o'},
                 {"rev", "0", "Export the keys as they were at this revision"}},
       .run = &Export},
      {.name = "import",
       .usage = "FILE",
       .summary = "Writes the keys from a file in the format of `export`",
       .example = "import --dry-run config.jsonl",
       .group = Group::kKeys,
       .flags = {{"dry-run", "false", "Only show what would be written", true},
                 {"max-txn-ops", "128", "Maximum number of keys per transaction"}},
       .run = &Import},
      {.name = "diff",
       .usage = "[PREFIX]",
       .summary = "Compares keys with an earlier state or another cluster; exits with 1 if they differ",
       .example = "diff config/ --from 1200",
       .group = Group::kKeys,
       .flags = {{"from", "0", "Earlier revision, or a time: 10:30, 15m ago"},
                 {"to", "0", "Later revision or time (0: now)"},
                 {"with", "", "Endpoint of the other cluster"}},
       .is_long = true,
       .run = &Diff},
  };
}

}  // namespace kvorum::ctl
