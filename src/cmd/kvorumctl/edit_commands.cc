#include <stdlib.h>
#include <unistd.h>

#include <filesystem>

#include "base/counted.h"
#include "base/env.h"
#include "base/prefix.h"
#include "base/status.h"
#include "cmd/cli/scratch_directory.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/key_mover.h"
#include "cmd/kvorumctl/process.h"
#include "fmt/format.h"
#include "fmt/ostream.h"

namespace kvorum::ctl {
namespace {

absl::Status WriteText(const std::string& path, const std::string& text) {
  KVORUM_ASSIGN_OR_RETURN(const auto file, PosixEnv().OpenForWriting(path, Env::Create::kIfMissing));
  KVORUM_RETURN_IF_ERROR(file->Append(text));
  return file->Close();
}

/// Keeps an edit that could not be saved in a private file. Returns the path.
absl::StatusOr<std::string> KeepEdit(const std::string& text) {
  std::error_code none;
  std::string path = std::filesystem::temp_directory_path(none) / "kvorumctl-edit-XXXXXX";
  const int descriptor = mkstemp(path.data());
  if (descriptor < 0) return absl::InternalError("cannot create " + path);
  close(descriptor);
  KVORUM_RETURN_IF_ERROR(WriteText(path, text));
  return path;
}

std::string Editor() {
  for (const char* name : {"VISUAL", "EDITOR"}) {
    const char* editor = getenv(name);
    if (editor != nullptr && *editor != '\0') return editor;
  }
  return "vi";
}

absl::Status Edit(Session& session) {
  if (session.words().size() != 1) return BadArguments("edit takes one key");
  const std::string& key = session.words()[0];
  etcdserverpb::RangeRequest range;
  range.set_key(key);
  KVORUM_ASSIGN_OR_RETURN(const auto found,
                          session.Read<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", range));
  const std::string old = found.kvs().empty() ? "" : found.kvs(0).value();
  // The directory also takes the editor's backup and swap files.
  KVORUM_ASSIGN_OR_RETURN(const auto scratch, cli::ScratchDirectory::Make());
  const std::string path = scratch->path() + "/value";
  KVORUM_RETURN_IF_ERROR(WriteText(path, old));
  KVORUM_RETURN_IF_ERROR(RunProgram({"sh", "-c", Editor() + " \"$1\"", "sh", path}, {.with_input = true}));
  KVORUM_ASSIGN_OR_RETURN(std::string text, PosixEnv().ReadFile(path));
  const std::string edited = text;
  // Editors add a final newline.
  if (!old.ends_with('\n') && text.ends_with('\n')) text.pop_back();
  if (text == old) {
    session.PrintResult("not changed", cli::JsonObject().Add("changed", false));
    return absl::OkStatus();
  }

  etcdserverpb::TxnRequest txn;
  *txn.add_compare() = HasModRevision(key, found.kvs().empty() ? 0 : found.kvs(0).mod_revision());
  etcdserverpb::PutRequest* put = txn.add_success()->mutable_request_put();
  put->set_key(key);
  put->set_value(text);
  put->set_ignore_lease(!found.kvs().empty());
  const auto written = session.Write<etcdserverpb::TxnResponse>("/etcdserverpb.KV/Txn", txn);
  if (!written.ok() || !written->succeeded()) {
    const absl::StatusOr<std::string> kept = KeepEdit(edited);
    return cli::ExitWith(cli::kExitError,
                         written.ok() ? "the key was changed in the meantime, so your edit was not saved"
                                      : std::string(written.status().message()),
                         kept.ok() ? "Your text is in " + *kept : std::string(kept.status().message()));
  }
  session.PrintResult("OK", cli::JsonObject().Add("changed", true));
  return absl::OkStatus();
}

/// The source and destination keys or prefixes.
struct Names {
  std::string from;
  std::string to;
};
absl::StatusOr<Names> NamesOf(Session& session) {
  if (session.words().size() != 2) return BadArguments("two names are required: FROM and TO");
  return Names{session.words()[0], session.words()[1]};
}

etcdserverpb::RangeRequest SourceOf(Session& session, const std::string& from) {
  if (session.IsOn("prefix")) return PrefixRange(from);
  etcdserverpb::RangeRequest range;
  range.set_key(from);
  return range;
}

/// Whether a key at the destination has the lease of the source key.
enum class Leases : uint8_t { kDropped, kKept };

/// Fails if the command would change a key that exists. An equal key is no conflict, so that an interrupted
/// command can be repeated. Returns the revision that was checked, or 0 with --overwrite.
absl::StatusOr<int64_t> CheckDestination(Session& session, cli::Connection& connection, const Names& names,
                                         Leases leases) {
  if (session.IsOn("overwrite")) return 0;
  client::PairReader sources = connection.ReadPairs(SourceOf(session, names.from));
  KVORUM_ASSIGN_OR_RETURN(const mvccpb::KeyValue* source, sources.Next());
  etcdserverpb::RangeRequest destination = SourceOf(session, names.to);
  destination.set_revision(sources.revision());
  client::PairReader existing = connection.ReadPairs(destination);
  while (source != nullptr) {
    KVORUM_ASSIGN_OR_RETURN(const mvccpb::KeyValue* pair, existing.Next());
    if (pair == nullptr) break;
    const std::string key = names.from + pair->key().substr(names.to.size());
    while (source != nullptr && source->key() < key) {
      KVORUM_ASSIGN_OR_RETURN(source, sources.Next());
    }
    if (source == nullptr || source->key() != key) continue;
    if (pair->value() == source->value() && pair->lease() == (leases == Leases::kKept ? source->lease() : 0))
      continue;
    return cli::ExitWith(cli::kExitError, fmt::format("{} already exists", Quoted(pair->key())),
                         "Nothing was changed. Add --overwrite to replace existing keys.");
  }
  return sources.revision();
}

client::PairReader ReadSources(Session& session, cli::Connection& connection, const Names& names,
                               int64_t revision) {
  etcdserverpb::RangeRequest range = SourceOf(session, names.from);
  range.set_revision(revision);
  return connection.ReadPairs(range);
}

absl::Status PrintCount(Session& session, const Names& names, const absl::Status& status, uint64_t count,
                        const char* done) {
  if (!status.ok()) {
    return cli::WithAdvice(
        status,
        fmt::format("{} {} before the error. Once the cause is removed, run the command again for the rest.",
                    Counted(count, "key was", "keys were"), done));
  }
  if (count == 0) return cli::ExitWith(cli::kExitError, fmt::format("{} does not exist", Quoted(names.from)));
  session.PrintResult(fmt::format("{} {}", done, Counted(count, "key")), cli::JsonObject().Add(done, count));
  return absl::OkStatus();
}

absl::Status Copy(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(const Names names, NamesOf(session));
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  KVORUM_ASSIGN_OR_RETURN(const int64_t max_ops, IntegerOf(session.arguments(), "max-txn-ops"));
  Batch batch(*connection, static_cast<size_t>(std::max<int64_t>(max_ops, 1)));
  KVORUM_ASSIGN_OR_RETURN(const int64_t checked,
                          CheckDestination(session, *connection, names, Leases::kDropped));
  if (checked != 0) batch.SpareChangesAfter(checked);
  uint64_t leased = 0;
  CatchInterrupts();
  absl::Status status =
      ReadSources(session, *connection, names, checked).ForEach([&](mvccpb::KeyValue& pair) -> absl::Status {
        KVORUM_RETURN_IF_ERROR(CheckInterrupt());
        if (pair.lease() != 0) ++leased;
        return batch.Put(names.to + pair.key().substr(names.from.size()), std::move(*pair.mutable_value()));
      });
  if (status.ok()) status = batch.Flush();
  if (leased > 0)
    cli::PrintNotice(Counted(leased, "key has a lease, but its copy has none\n",
                             "keys have a lease, but their copies have none\n"));
  return PrintCount(session, names, status, batch.written(), "copied");
}

/// Each key moves atomically, unless changed concurrently. After an error, earlier keys stay moved.
absl::Status Move(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(const Names names, NamesOf(session));
  if (session.IsOn("prefix") && (names.to.starts_with(names.from) || names.from.starts_with(names.to))) {
    return BadArguments("the source and destination prefixes overlap: one begins with the other");
  }
  if (names.from == names.to) return BadArguments("both names are the same");
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  KVORUM_ASSIGN_OR_RETURN(const int64_t checked,
                          CheckDestination(session, *connection, names, Leases::kKept));
  CatchInterrupts();
  KeyMover mover(connection, checked);
  absl::Status status =
      ReadSources(session, *connection, names, checked).ForEach([&](mvccpb::KeyValue& pair) -> absl::Status {
        KVORUM_RETURN_IF_ERROR(CheckInterrupt());
        return mover.Add(pair, names.to + pair.key().substr(names.from.size()));
      });
  if (status.ok()) status = mover.Flush();
  return PrintCount(session, names, status, mover.moved(), "moved");
}

}  // namespace

std::vector<Command> EditCommands() {
  const CommandFlag prefix = {"prefix", "false", "All keys that begin with the name", true};
  const CommandFlag overwrite = {"overwrite", "false", "Replace keys that exist at the destination", true};
  return {
      {.name = "edit",
       .usage = "KEY",
       .summary = "Opens a value in $EDITOR and saves it, unless someone changed it in the meantime",
       .example = "edit config/nginx.conf",
       .group = Group::kKeys,
       .output = Output::kText,
       .run = &Edit},
      {.name = "cp",
       .usage = "FROM TO",
       .summary = "Copies a key, or all keys under a prefix",
       .example = "cp --prefix config/ backup/config/",
       .group = Group::kKeys,
       .flags = {prefix, overwrite, {"max-txn-ops", "128", "Maximum number of keys per transaction"}},
       .output = Output::kText,
       .run = &Copy},
      {.name = "mv",
       .usage = "FROM TO",
       .summary = "Renames a key, or all keys under a prefix",
       .example = "mv --prefix config/ old/",
       .group = Group::kKeys,
       .flags = {prefix, overwrite},
       .output = Output::kText,
       .run = &Move},
  };
}

}  // namespace kvorum::ctl
