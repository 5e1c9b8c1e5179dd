#include "cmd/kvorumutl/commands.h"

#include <algorithm>
#include <ostream>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "base/arguments.h"
#include "base/clock.h"
#include "base/config/go_text.h"
#include "base/config/time_text.h"
#include "base/status.h"
#include "base/utf8.h"
#include "base/version.h"
#include "cmd/cli/completion.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/exit.h"
#include "cmd/cli/extra_words.h"
#include "cmd/cli/json_object.h"
#include "cmd/cli/output.h"
#include "cmd/cli/settings.h"
#include "cmd/cli/snapshot.h"
#include "cmd/cli/terminal.h"
#include "cmd/kvorumutl/archive_commands.h"
#include "cmd/kvorumutl/defragment.h"
#include "cmd/kvorumutl/file_owner.h"
#include "cmd/kvorumutl/loss_report.h"
#include "cmd/kvorumutl/reading.h"
#include "cmd/setup/instructions.h"
#include "fmt/format.h"
#include "operations/bootstrap/migrate.h"
#include "operations/restore/restore.h"
#include "operations/restore/snapshot_file.h"

namespace kvorum::utl {
namespace {

constexpr CommandFlag kWriteOut = {.name = "write-out",
                                   .default_value = "simple",
                                   .help = "set the output format (fields, json, protobuf, simple, table)",
                                   .shorthand = 'w'};
constexpr CommandFlag kTimeout = {
    .name = "timeout",
    .default_value = "10s",
    .help = "How long to wait for a data directory that is in use (0: wait forever)"};
constexpr CommandFlag kWalDir = {.name = "wal-dir",
                                 .default_value = "",
                                 .help = "Path to the WAL directory (use --data-dir if none given)"};

int Fail(const Context& with, std::string_view text, int status) {
  with.error << "Error: " << text << '\n';
  return status;
}

int Fail(const Context& with, const absl::Status& status, int exit_status = cli::kExitError) {
  const std::string text(status.message());
  return Fail(with, text, exit_status);
}

struct Figure {
  std::string column;
  std::string field;
  std::string json_name;
  std::string value;
  std::string for_people{};  ///< if that differs
  bool is_text = false;
};

/// Prints the figures that `measure` gives of the one file, in the format of --write-out.
int PrintFigures(const Arguments& arguments, const Context& with, cli::Border border,
                 absl::FunctionRef<absl::StatusOr<std::vector<Figure>>()> measure) {
  const std::optional<cli::Format> format = cli::FormatFrom(arguments.Text(kWriteOut.name));
  if (!format) return Fail(with, "unsupported output format", cli::kExitBadFeature);
  if (*format == cli::Format::kProtobuf)
    return Fail(with, "protobuf not supported as output format", cli::kExitBadFeature);
  const absl::StatusOr<std::vector<Figure>> figures = measure();
  if (!figures.ok()) return Fail(with, figures.status());
  std::vector<std::string> columns;
  std::vector<std::string> row;
  std::string fields;
  cli::JsonObject json;
  for (const Figure& figure : *figures) {
    columns.push_back(figure.column);
    row.push_back(cli::Shown(figure.for_people.empty() ? figure.value : figure.for_people));
    fields += fmt::format("\"{}\" : {}\n", figure.field, cli::Shown(figure.value));
    figure.is_text ? json.Text(figure.json_name, figure.value) : json.Raw(figure.json_name, figure.value);
  }
  if (*format == cli::Format::kFields) with.out << fields;
  if (*format == cli::Format::kJson) with.out << json.text() << '\n';
  if (*format == cli::Format::kTable) with.out << cli::TableText(columns, {row}, border);
  if (*format == cli::Format::kSimple) with.out << fmt::format("{}\n", fmt::join(row, ", "));
  return 0;
}

int SnapshotStatusCommand(const Arguments& arguments, const Context& with) {
  if (arguments.rest().size() != 1)
    return Fail(with, "snapshot status requires exactly one argument", cli::kExitBadArguments);
  return PrintFigures(arguments, with, cli::Border::kAscii, [&]() -> absl::StatusOr<std::vector<Figure>> {
    KVORUM_RETURN_IF_ERROR(restore::CheckSumIfAny(with.env, arguments.rest()[0], with.logger));
    KVORUM_ASSIGN_OR_RETURN(const restore::SnapshotStatus read,
                            restore::ReadSnapshotStatus(arguments.rest()[0]));
    return std::vector<Figure>{
        {"hash", "Hash", "hash", std::to_string(read.hash), fmt::format("{:x}", read.hash)},
        {"revision", "Revision", "revision", std::to_string(read.revision)},
        {"total keys", "Keys", "totalKey", std::to_string(read.total_keys)},
        {"total size", "Size", "totalSize", std::to_string(read.total_bytes),
         cli::HumanBytes(read.total_bytes)},
        {"version", "Version", "version", read.version, "", true}};
  });
}

/// By default, a restore raises the revision and marks it compacted. REQUIRES: `options` has any given amount
absl::Status ChooseRevision(const Arguments& arguments, const Context& with,
                            restore::RestoreOptions& options) {
  options.mark_compacted = arguments.IsOn("mark-compacted");
  if (arguments.IsGiven("bump-revision")) {
    if (options.raises() && !options.mark_compacted)
      return absl::InvalidArgumentError("--mark-compacted required if --revision-bump > 0");
    return absl::OkStatus();
  }
  if (with.has_etcds_name) return absl::OkStatus();
  if (arguments.IsGiven("mark-compacted") && !options.mark_compacted)
    return absl::InvalidArgumentError("to keep the revision and the history, use --bump-revision 0");
  options.bump.reset();
  return absl::OkStatus();
}

/// What `snapshot restore` and `restore` have in common: the new member, and what becomes of the revisions.
int RestoreFrom(restore::RestoreOptions options, const Arguments& arguments, const Context& with) {
  options.all_members = arguments.IsOn("all-members");
  if (options.all_members &&
      (arguments.IsGiven("name") || arguments.IsGiven("initial-advertise-peer-urls"))) {
    return Fail(with, "--all-members takes the names and URLs from --initial-cluster",
                cli::kExitBadArguments);
  }
  options.name = arguments.Text("name");
  if (!IsUtf8(options.name)) {
    return Fail(with, "--name is not valid UTF-8", cli::kExitBadArguments);
  }
  options.data_dir = arguments.Text("data-dir");
  if (options.data_dir.empty()) options.data_dir = options.all_members ? "." : options.name + ".etcd";
  options.wal_dir = arguments.Text("wal-dir");
  if (!options.has_own_ids) options.initial_cluster_token = arguments.Text("initial-cluster-token");
  options.advertise_peer_urls = SplitList(arguments.Text("initial-advertise-peer-urls"));
  if (arguments.IsGiven("compression")) options.compression = arguments.IsOn("compression");
  auto cluster = restore::ParseInitialCluster(arguments.Text("initial-cluster"));
  if (!cluster.ok()) return Fail(with, cluster.status(), cli::kExitBadArguments);
  options.initial_cluster = *std::move(cluster);
  if (arguments.IsGiven("bump-revision")) {
    const absl::StatusOr<uint64_t> amount = arguments.Number("bump-revision");
    if (!amount.ok()) return Fail(with, amount.status());
    options.bump = *amount;
  }
  if (const absl::Status chosen = ChooseRevision(arguments, with, options); !chosen.ok())
    return Fail(with, chosen, cli::kExitBadArguments);
  const FileOwner owner(options.data_dir, with.logger);
  owner.CheckAccess(options.wal_dir, with.logger);
  const absl::Status restored = restore::Restore(options, {.env = with.env, .logger = with.logger});
  return restored.ok() ? 0 : Fail(with, restored);
}

int SnapshotRestoreCommand(const Arguments& arguments, const Context& with) {
  if (arguments.rest().size() != 1) {
    return Fail(with, "snapshot restore requires exactly one argument", cli::kExitBadArguments);
  }
  restore::RestoreOptions options;
  options.source.place = arguments.rest()[0];
  if (arguments.IsOn("skip-hash-check")) options.sum_check = restore::SumCheck::kSkip;
  return RestoreFrom(std::move(options), arguments, with);
}

/// REQUIRES: the command has SourceFlags, and an argument
restore::Source SourceOf(const Arguments& arguments) {
  restore::Source source = {.place = arguments.rest()[0],
                            .cluster = arguments.Text("cluster"),
                            .timeline = arguments.Text("timeline"),
                            .key_file = arguments.Text("archive-key-file")};
  if (!arguments.IsGiven("archive-key-file")) source.key_file = DefaultKeyFile(source, PosixEnv());
  return source;
}

absl::StatusOr<int64_t> SecondOf(const Arguments& arguments, std::string_view flag, Logger& logger) {
  KVORUM_ASSIGN_OR_RETURN(const WallTime time,
                          config::ParseTime(arguments.Text(flag), SystemClock().WallNow()));
  KVORUM_LOG(logger, kInfo, "looking for the requested point in time",
             {"moment", config::TimeTextWithZone(time)});
  return std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count();
}

absl::StatusOr<int64_t> NumberOf(const Arguments& arguments, std::string_view flag) {
  const absl::StatusOr<uint64_t> number = arguments.Number(flag);
  if (!number.ok() || *number > INT64_MAX)
    return absl::InvalidArgumentError(fmt::format("--{} takes a number", flag));
  return static_cast<int64_t>(*number);
}

absl::StatusOr<archive::Goal> GoalOf(const Arguments& arguments, Logger& logger) {
  archive::Goal goal;
  if (arguments.IsGiven("to-time") + arguments.IsGiven("to-revision") + arguments.IsGiven("to-index") > 1)
    return absl::InvalidArgumentError("use only one of --to-time, --to-revision and --to-index");
  if (arguments.IsGiven("to-time")) {
    KVORUM_ASSIGN_OR_RETURN(goal.unix_seconds, SecondOf(arguments, "to-time", logger));
  } else if (arguments.IsGiven("to-revision")) {
    KVORUM_ASSIGN_OR_RETURN(goal.revision, NumberOf(arguments, "to-revision"));
  } else if (arguments.IsGiven("to-index")) {
    KVORUM_ASSIGN_OR_RETURN(goal.index, NumberOf(arguments, "to-index"));
  }
  return goal;
}

int RestoreCommand(const Arguments& arguments, const Context& with) {
  if (arguments.rest().size() != 1) {
    return Fail(with, "restore takes one source: an archive, a data directory or a snapshot file",
                cli::kExitBadArguments);
  }
  const absl::StatusOr<archive::Goal> goal = GoalOf(arguments, with.logger);
  if (!goal.ok()) return Fail(with, goal.status(), cli::kExitBadArguments);
  restore::RestoreOptions options;
  options.source = SourceOf(arguments);
  options.goal = *goal;
  options.has_own_ids = !arguments.IsGiven("initial-cluster-token");
  options.keeps_ids = arguments.IsOn("keep-ids");
  if (options.keeps_ids && !options.has_own_ids)
    return Fail(with, "use only one of --keep-ids and --initial-cluster-token", cli::kExitBadArguments);
  return RestoreFrom(std::move(options), arguments, with);
}

int SalvageCommand(const Arguments& arguments, const Context& with) {
  if (arguments.rest().size() != 1)
    return Fail(with, "salvage takes one source: a data directory or its file data.mdb",
                cli::kExitBadArguments);
  const auto uncertain =
      arguments.IsOn("keep-uncertain") ? restore::Uncertain::kKeep : restore::Uncertain::kLeaveOut;
  restore::Losses losses;
  restore::RestoreOptions options;
  options.source.place = arguments.rest()[0];
  options.goal.emplace();
  options.has_own_ids = !arguments.IsGiven("initial-cluster-token");
  options.salvage = uncertain;
  options.on_salvaged = [&losses](const restore::Losses& found) { losses = found; };
  const int status = RestoreFrom(std::move(options), arguments, with);
  if (status != 0) return status;
  PrintLosses(losses, uncertain, with.out);
  return losses.affects_current_keys || losses.affects_access_or_leases ? cli::kExitDataLost : 0;
}

int ReadKeys(const Arguments& arguments, const Context& with,
             absl::FunctionRef<absl::Status(const archive::Goal&, const std::string&)> read) {
  const absl::StatusOr<archive::Goal> goal = GoalOf(arguments, with.logger);
  if (!goal.ok()) return Fail(with, goal.status(), cli::kExitBadArguments);
  const absl::Status done = read(*goal, arguments.rest().size() > 1 ? arguments.rest()[1] : "");
  return done.ok() ? 0 : Fail(with, done);
}

int GetCommand(const Arguments& arguments, const Context& with) {
  if (arguments.rest().size() != 2) return Fail(with, "get takes a source and a key", cli::kExitBadArguments);
  return ReadKeys(arguments, with, [&](const archive::Goal& goal, const std::string& key) {
    return PrintValue(SourceOf(arguments), goal, key, with);
  });
}

int ExportCommand(const Arguments& arguments, const Context& with) {
  if (arguments.rest().empty() || arguments.rest().size() > 2)
    return Fail(with, "export takes a source and at most one prefix", cli::kExitBadArguments);
  return ReadKeys(arguments, with, [&](const archive::Goal& goal, const std::string& prefix) {
    return ExportKeys(SourceOf(arguments), goal, prefix,
                      arguments.IsOn("with-leased") ? Leased::kTake : Leased::kLeaveOut, with);
  });
}

absl::Status ReadSpan(const Arguments& arguments, Logger& logger, archive::Goal* first, archive::Goal* last) {
  const bool by_time = arguments.IsGiven("around");
  if (by_time == arguments.IsGiven("from-revision") || arguments.IsGiven(by_time ? "to-revision" : "within"))
    return absl::InvalidArgumentError(
        "use either --around and --within, or --from-revision and --to-revision");
  if (!by_time) {
    KVORUM_ASSIGN_OR_RETURN(first->revision, NumberOf(arguments, "from-revision"));
    if (!arguments.IsGiven("to-revision")) return absl::OkStatus();
    KVORUM_ASSIGN_OR_RETURN(last->revision, NumberOf(arguments, "to-revision"));
    return last->revision < first->revision
               ? absl::InvalidArgumentError("--to-revision is before --from-revision")
               : absl::OkStatus();
  }
  const std::optional<std::chrono::nanoseconds> within = config::ParseDuration(arguments.Text("within"));
  if (!within || within->count() < 0)
    return absl::InvalidArgumentError("--within takes a duration, such as 30s or 2h");
  KVORUM_ASSIGN_OR_RETURN(const int64_t second, SecondOf(arguments, "around", logger));
  first->unix_seconds = second - std::chrono::ceil<std::chrono::seconds>(*within).count();
  last->unix_seconds = second + std::chrono::ceil<std::chrono::seconds>(*within).count();
  return absl::OkStatus();
}

int ChangesCommand(const Arguments& arguments, const Context& with) {
  if (arguments.rest().empty() || arguments.rest().size() > 2)
    return Fail(with, "changes takes a source and at most one prefix", cli::kExitBadArguments);
  archive::Goal first;
  archive::Goal last;
  if (const absl::Status span = ReadSpan(arguments, with.logger, &first, &last); !span.ok())
    return Fail(with, span, cli::kExitBadArguments);
  const absl::Status done = PrintChanges(SourceOf(arguments), first, last,
                                         arguments.rest().size() > 1 ? arguments.rest()[1] : "", with);
  return done.ok() ? 0 : Fail(with, done);
}

int OnArchive(decltype(&ListArchive) act, const Arguments& arguments, const Context& with) {
  if (arguments.rest().size() != 1)
    return Fail(with, "exactly one archive is required", cli::kExitBadArguments);
  const absl::Status done = act(SourceOf(arguments), with.env, with.out);
  return done.ok() ? 0 : Fail(with, done);
}
int ListCommand(const Arguments& arguments, const Context& with) {
  return OnArchive(&ListArchive, arguments, with);
}
int VerifyCommand(const Arguments& arguments, const Context& with) {
  return OnArchive(&VerifyArchive, arguments, with);
}

int SnapshotSaveCommand(const Arguments& arguments, const Context& with) {
  if (arguments.rest().size() != 1) {
    return Fail(with, "snapshot save expects one argument", cli::kExitBadArguments);
  }
  const absl::StatusOr<cli::Settings> settings =
      cli::ReadSettings(arguments, cli::ProcessEnvironment(), with.logger);
  const absl::Status saved =
      settings.ok() ? cli::SaveSnapshot(*settings, arguments.rest()[0], with.env, with.logger, with.out)
                    : settings.status();
  with.error << cli::ErrorText(saved);
  return cli::ExitStatusOf(saved);
}

int HashCommand(const Arguments& arguments, const Context& with) {
  if (arguments.rest().size() != 1)
    return Fail(with, fmt::format("accepts 1 arg(s), received {}", arguments.rest().size()), cli::kExitError);
  return PrintFigures(arguments, with, cli::Border::kLines, [&]() -> absl::StatusOr<std::vector<Figure>> {
    KVORUM_ASSIGN_OR_RETURN(const int64_t revision, NumberOf(arguments, "rev"));
    KVORUM_ASSIGN_OR_RETURN(const mvcc::HashResult hash, HashKeys(SourceOf(arguments), revision, with));
    return std::vector<Figure>{
        {"hash", "Hash", "hash", std::to_string(hash.hash)},
        {"hash revision", "Hash revision", "hashRevision", std::to_string(hash.revision)},
        {"compact revision", "Compact revision", "compactRevision", std::to_string(hash.compact_revision)}};
  });
}

/// Does `work` on a data directory, again while that is in use, until --timeout.
int WhenFree(const Arguments& arguments, const Context& with, absl::FunctionRef<absl::Status()> work) {
  const std::optional<std::chrono::nanoseconds> timeout =
      config::ParseDuration(arguments.Text(kTimeout.name));
  if (!timeout) return Fail(with, "--timeout takes a duration, such as 10s", cli::kExitError);
  const MonotonicTime begin = SystemClock().Now();
  absl::Status status = work();
  while (absl::IsUnavailable(status) && (timeout->count() == 0 || SystemClock().Now() - begin < *timeout)) {
    cli::Pause(std::chrono::milliseconds(100));
    status = work();
  }
  return status.ok() ? 0 : Fail(with, status);
}

int DefragmentCommand(const Arguments& arguments, const Context& with) {
  const std::string& directory = arguments.Text("data-dir");
  if (directory.empty()) return Fail(with, "required flag(s) \"data-dir\" not set", cli::kExitError);
  if (!arguments.rest().empty())
    return Fail(with, "defrag takes no argument; write a flag's value with =, as in --compression=false",
                cli::kExitError);
  std::optional<bool> compression;
  if (arguments.IsGiven("compression")) compression = arguments.IsOn("compression");
  return WhenFree(arguments, with, [&] { return Defragment(directory, compression, with.env, with.logger); });
}

int CompletionCommand(const Arguments& arguments, const Context& with) {
  const absl::StatusOr<std::string> script =
      cli::CompletionScript("kvorumutl", fmt::format("{}", fmt::join(arguments.rest(), " ")));
  script.ok() ? with.out << *script : with.error << cli::ErrorText(script.status());
  return cli::ExitStatusOf(script.status());
}

int MigrateCommand(const Arguments& arguments, const Context& with) {
  if (const absl::Status extra = cli::RefuseExtraWords(arguments, 0); !extra.ok())
    return Fail(with, cli::OneLineText(extra), cli::kExitBadArguments);
  bootstrap::MigrateOptions options;
  options.data_dir = arguments.Text("data-dir");
  if (options.data_dir.empty()) return Fail(with, "required flag(s) \"data-dir\" not set", cli::kExitError);
  if (arguments.IsGiven("to") && arguments.IsGiven("target-version"))
    return Fail(with, "--to and --target-version are synonyms: use only one", cli::kExitBadArguments);
  const std::string& release = arguments.Text(arguments.IsGiven("to") ? "to" : "target-version");
  if (release.empty()) return Fail(with, "required flag(s) \"to\" not set", cli::kExitError);
  options.wal_dir = arguments.Text("wal-dir");
  options.force = arguments.IsOn("force");
  options.if_needed = arguments.IsOn("if-needed");
  const absl::StatusOr<bootstrap::Release> target = bootstrap::ReleaseFrom(release);
  if (!target.ok()) return Fail(with, target.status(), cli::kExitBadArguments);
  options.target = *target;
  const FileOwner owner(options.data_dir, with.logger);
  return WhenFree(arguments, with, [&] { return bootstrap::Migrate(options, with.env, with.logger); });
}

int SetupCommand(const Arguments& arguments, const Context& with) {
  const absl::StatusOr<setup::Request> request = setup::ParseRequest(arguments);
  if (!request.ok()) return Fail(with, request.status(), cli::kExitBadArguments);
  const absl::StatusOr<setup::Outcome> outcome =
      setup::SetUp(*request, with.env, cli::Contexts(cli::ProcessEnvironment()));
  if (!outcome.ok()) return Fail(with, outcome.status());
  with.out << setup::Instructions(*request, *outcome);
  return 0;
}

int VersionCommand(const Arguments& arguments, const Context& with) {
  if (const absl::Status extra = cli::RefuseExtraWords(arguments, 0); !extra.ok())
    return Fail(with, cli::OneLineText(extra), cli::kExitBadArguments);
  with.out << "etcdutl version: " << kApiVersion << '\n'
           << "API version: " << kApiVersion.substr(0, kApiVersion.rfind('.')) << '\n'
           << "Kvorum version: " << kKvorumVersion << '\n';
  return 0;
}

/// With the flags that etcdutl takes for all of its commands.
std::vector<CommandFlag> OfEtcdutl(std::vector<CommandFlag> flags) {
  flags.insert(flags.end(), {kWriteOut, kTimeout});
  return flags;
}

/// The flags that say which member is made, and `more`.
std::vector<CommandFlag> NewMemberFlags(std::vector<CommandFlag> more) {
  std::vector<CommandFlag> flags = {
      {"data-dir", "", "Path to the output data directory (default: {name}.etcd)"},
      kWalDir,
      {"name", "default", "Human-readable name for this member"},
      {"initial-cluster", "default=http://localhost:2380", "Initial cluster configuration"},
      {"initial-cluster-token", "etcd-cluster", "Initial cluster token for the cluster"},
      {"initial-advertise-peer-urls", "http://localhost:2380",
       "URLs that other members use to reach this member"},
      {"all-members", "false",
       "Create one data directory under --data-dir for each member of --initial-cluster, named after the "
       "member",
       true},
      {"bump-revision", "",
       "How much to increase the latest revision (default: above all earlier recoveries, with "
       "--mark-compacted; 0 keeps the revision and the history)"},
      {"compression", "", "Whether to compress the values (default: as the source did)", true},
      {"mark-compacted", "false", "Mark the latest revision after restore as the point of compaction", true}};
  flags.insert(flags.end(), more.begin(), more.end());
  return flags;
}

/// The flags that say what is read of an archive, behind `flags`.
std::vector<CommandFlag> SourceFlags(std::vector<CommandFlag> flags) {
  flags.insert(flags.end(), {{"cluster", "", "ID of the cluster, if the archive has more than one"},
                             {"timeline", "", "Name or number of a timeline, as shown by `kvorumutl list`"},
                             {"archive-key-file", "",
                              "File with the keys of an encrypted archive (default: that of the member's "
                              "configuration in $ETCD_CONFIG_FILE or /etc/kvorum/kvorum.yaml)"}});
  return flags;
}

std::vector<CommandFlag> PointFlags(std::vector<CommandFlag> flags = {}) {
  flags.insert(flags.end(), {{"to-time", "",
                              "Use the data as of this time: '2026-05-01 10:30', 'yesterday 23:50', "
                              "2026-05-01T10:30:00Z, or 15m ago"},
                             {"to-revision", "0", "Use the data as of this revision"},
                             {"to-index", "0", "Use the data as of this Raft log index"}});
  return SourceFlags(std::move(flags));
}

}  // namespace

const std::vector<Command>& Commands() {
  static const auto& commands = *new std::vector<Command>{
      {{"setup"},
       "--out {folder} [--archive {location}] [machine...]",
       "Writes the certificates, secrets and configuration of a secure cluster. Run again, renews the "
       "certificates and adds the given machines",
       setup::Flags(),
       &SetupCommand},
      {{"snapshot", "status"},
       "<filename>",
       "Shows the hash, revision, number of keys, size and storage version of a snapshot file",
       OfEtcdutl({}),
       &SnapshotStatusCommand},
      {{"snapshot", "restore"},
       "<filename> --data-dir {output dir} [options]",
       "Creates the data directory for a member of a new cluster from a snapshot file",
       OfEtcdutl(NewMemberFlags(
           {{"skip-hash-check", "false",
             "Ignore the snapshot's integrity hash (required if copied from a data directory)", true}})),
       &SnapshotRestoreCommand},
      {{"restore"},
       "<archive | data directory | snapshot file> [--to-time {time} | --to-revision {n} | --to-index {n}] "
       "--data-dir {dir}",
       "Point-in-time restore: creates the data directory for a member of a new cluster",
       NewMemberFlags(PointFlags(
           {{"keep-ids", "false",
             "Keep the member ID and cluster ID of a data directory, for a start with --force-new-cluster",
             true}})),
       &RestoreCommand},
      {{"salvage"},
       "<data directory | data.mdb> --data-dir {new dir} [options]",
       "Copies the intact data of a corrupt member into the data directory of a new cluster, and lists what "
       "is lost",
       NewMemberFlags({{"keep-uncertain", "false",
                        "Also copy keys that a lost record may have changed or deleted", true}}),
       &SalvageCommand},
      {{"list"},
       "<archive>",
       "Shows which points in time can be restored from an archive",
       SourceFlags({}),
       &ListCommand},
      {{"verify"},
       "<archive>",
       "Reads a whole archive and reports gaps and corruption",
       SourceFlags({}),
       &VerifyCommand},
      {{"get"},
       "<archive | data directory | snapshot file> <key> [--to-time {time}]",
       "Prints the value that a key had at a point in time",
       PointFlags(),
       &GetCommand},
      {{"export"},
       "<archive | data directory | snapshot file> [prefix] [--to-time {time}]",
       "Prints the keys and values at a point in time, in the format that `kvorumctl import` reads",
       PointFlags({{"with-leased", "false",
                    "Also print keys that had a lease. An import makes them permanent", true}}),
       &ExportCommand},
      {{"changes"},
       "<archive | data directory | snapshot file> [prefix] (--around {time} | --from-revision {n})",
       "Lists the puts and deletions around a time, or between two revisions",
       SourceFlags({{"around", "", "List the changes around this time"},
                    {"within", "1m", "How long before and after --around"},
                    {"from-revision", "0", "List the changes from this revision on"},
                    {"to-revision", "0", "List the changes up to this revision"}}),
       &ChangesCommand},
      {{"snapshot", "save"},
       "<filename>",
       "Writes a snapshot of a running member to a file",
       cli::GlobalFlags(),
       &SnapshotSaveCommand},
      {{"migrate"},
       "--data-dir {dir} --to {etcd-X.Y}",
       "Converts the data directory of a stopped Kvorum member, so that the given release can start "
       "from it",
       OfEtcdutl(
           {{"data-dir", "", "Path to the data directory"},
            kWalDir,
            {"to", "", "Target release: etcd-3.4 to etcd-3.7"},
            {"target-version", "", "Same as --to, in etcdutl's format, such as 3.6"},
            {"if-needed", "false", "Succeed without changes if etcd was the last to use the data directory",
             true},
            {"force", "false",
             "Lower the cluster version even if there are other members. Migrate those as well", true}}),
       &MigrateCommand},
      {{"defrag"},
       "--data-dir {dir}",
       "Frees the unused disk space in the database of a stopped member",
       OfEtcdutl(
           {{"data-dir", "", "Path to the data directory"},
            {"compression", "", "Whether to compress the values (default: keep the current setting)", true}}),
       &DefragmentCommand},
      {{"hashkv"},
       "<snapshot file | data directory | archive>",
       "Shows a hash of the keys and their history, as `kvorumctl endpoint hashkv` does",
       OfEtcdutl(SourceFlags({{"rev", "0", "Hash the keys up to this revision"}})),
       &HashCommand},
      {{"completion"},
       "bash|zsh|fish|powershell",
       "Prints a shell script that completes commands and flags",
       OfEtcdutl({}),
       &CompletionCommand},
      {{"version"}, "", "Prints the version", OfEtcdutl({}), &VersionCommand},
  };
  return commands;
}

}  // namespace kvorum::utl
