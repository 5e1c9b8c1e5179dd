#include <filesystem>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "base/counted.h"
#include "base/status.h"
#include "cmd/cli/input_file.h"
#include "cmd/cli/pair_reader.h"
#include "cmd/cli/progress.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/folder_commands.h"
#include "cmd/kvorumctl/importer.h"
#include "cmd/kvorumctl/process.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

absl::StatusOr<cli::PairOptions> PairOptionsOf(Session& session) {
  using enum cli::PairOptions::Encoding;
  const std::string& encoding = session.Text("encoding");
  if (!encoding.empty() && encoding != "text" && encoding != "base64")
    return BadArguments(fmt::format("unknown encoding {}: use text or base64", Quoted(encoding)));
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  return cli::PairOptions{.encoding = encoding.empty()     ? kDetect
                                      : encoding == "text" ? kText
                                                           : kBase64,
                          .ignore_leases = session.IsOn("ignore-leases"),
                          .ignore_flags = session.IsOn("ignore-flags"),
                          .max_bytes = settings->cluster.max_send_bytes};
}

struct Contents {
  uint64_t pairs = 0;
  /// For each key that may be repeated, the position of the last occurrence.
  absl::flat_hash_map<std::string, uint64_t> last_pairs;
};

absl::StatusOr<Contents> CheckFile(cli::InputFile& file, const cli::PairOptions& options,
                                   Importer& importer) {
  Contents contents;
  absl::flat_hash_set<size_t> hashes;
  KVORUM_RETURN_IF_ERROR(cli::ReadPairs(
      [&file] { return file.Read(); }, options,
      [&](const cli::Pair& pair, int64_t line) -> absl::Status {
        ++contents.pairs;
        if (!hashes.insert(std::hash<std::string>()(pair.key)).second)
          contents.last_pairs[pair.key] = contents.pairs;
        if (pair.lease == 0 || pair.ttl) return absl::OkStatus();
        KVORUM_ASSIGN_OR_RETURN(const bool is_alive, importer.IsLeaseAlive(pair.lease));
        if (is_alive) return absl::OkStatus();
        return cli::WithAdvice(
            cli::InvalidLine(
                line, fmt::format("there is no lease {:x}, and the file has no \"ttl\" for it", pair.lease)),
            "--ignore-leases makes such keys permanent.");
      }));
  KVORUM_RETURN_IF_ERROR(file.Rewind());
  return contents;
}

absl::Status WriteFile(cli::InputFile& file, const cli::PairOptions& options, Importer& importer) {
  KVORUM_ASSIGN_OR_RETURN(const Contents contents, CheckFile(file, options, importer));
  CatchInterrupts();
  cli::Progress progress("imported", cli::Progress::Unit::kKeys);
  uint64_t taken = 0;
  KVORUM_RETURN_IF_ERROR(cli::ReadPairs([&file] { return file.Read(); }, options,
                                        [&](cli::Pair pair, int64_t) -> absl::Status {
                                          KVORUM_RETURN_IF_ERROR(CheckInterrupt());
                                          progress.Set(taken++, contents.pairs);
                                          const auto last = contents.last_pairs.find(pair.key);
                                          if (last != contents.last_pairs.end() && taken < last->second)
                                            return absl::OkStatus();
                                          return importer.Add(std::move(pair));
                                        }));
  KVORUM_RETURN_IF_ERROR(CheckInterrupt());
  return importer.Flush();
}

void PrintLeaseNotices(const Importer& importer, bool dry_run) {
  if (importer.granted_leases() > 0) {
    cli::PrintNotice(fmt::format("{} granted: keys expire unless their lease is renewed\n",
                                 dry_run ? Counted(importer.granted_leases(), "lease") + " would be"
                                         : Counted(importer.granted_leases(), "lease was", "leases were")));
  }
}

absl::Status Import(Session& session) {
  if (session.words().size() != 1)
    return BadArguments("import takes one file or folder, or - for standard input");
  if (std::error_code error;
      session.words()[0] != "-" && std::filesystem::is_directory(session.words()[0], error))
    return ImportFolder(session);
  if (session.arguments().IsGiven("prefix") || session.arguments().IsGiven("delete"))
    return BadArguments(
        fmt::format("--prefix and --delete need a folder, and {} is none", Quoted(session.words()[0])));
  KVORUM_ASSIGN_OR_RETURN(const size_t max_ops, CountOf(session.arguments(), "max-txn-ops"));
  KVORUM_ASSIGN_OR_RETURN(cli::InputFile file, cli::InputFile::Open(session.words()[0]));
  KVORUM_ASSIGN_OR_RETURN(cli::PairOptions options, PairOptionsOf(session));
  if (session.words()[0] != "-") options.file_name = session.words()[0];
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  const bool dry_run = session.IsOn("dry-run");
  Importer importer(session, *connection, {.max_ops = max_ops, .dry_run = dry_run});
  const absl::Status status = WriteFile(file, options, importer);
  PrintLeaseNotices(importer, dry_run);
  const Importer::Counts& counts = importer.counts();
  if (!status.ok()) {
    return cli::WithAdvice(
        status,
        fmt::format(
            "{} written before the error{}.", Counted(dry_run ? 0 : counts.written, "key was", "keys were"),
            counts.uncertain == 0 ? "" : fmt::format(", and {} more may have been", counts.uncertain)));
  }
  session.PrintResult(
      fmt::format(
          "{} {}, {} the same{}", dry_run ? "would write" : "wrote", Counted(counts.written, "key"),
          Counted(counts.same, "is", "are"),
          counts.left_out == 0 ? "" : fmt::format(", {} left out", Counted(counts.left_out, "is", "are"))),
      cli::JsonObject()
          .Add("written", counts.written)
          .Add("same", counts.same)
          .Add("left_out", counts.left_out)
          .Add("dry_run", dry_run));
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> ImportCommands() {
  return {
      {.name = "import",
       .usage = "FILE|FOLDER",
       .summary = "Imports a folder of files, or the output of `export`, `etcdctl get -w json` or `consul kv "
                  "export`",
       .example = "import --dry-run config.jsonl",
       .group = Group::kKeys,
       .flags = {{"dry-run", "false", "Only show what would be written", true},
                 {"prefix", "", "For a folder: each file's key is this prefix and the file's path"},
                 {"delete", "false", "For a folder: delete the keys under --prefix that have no file", true},
                 {"max-txn-ops", "128",
                  "Maximum number of keys per transaction; a folder has no default limit"},
                 {"encoding", "", "Encoding of keys and values, if it cannot be detected: text or base64"},
                 {"ignore-leases", "false", "Make all keys of the file permanent", true},
                 {"ignore-flags", "false", "Drop the flags of keys that were exported from Consul", true}},
       .output = Output::kText,
       .run = &Import}};
}

}  // namespace kvorum::ctl
