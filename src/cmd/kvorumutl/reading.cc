#include "cmd/kvorumutl/reading.h"

#include <unistd.h>

#include <functional>
#include <numeric>
#include <ostream>
#include <utility>

#include "absl/time/clock.h"
#include "base/status.h"
#include "cmd/cli/change_line.h"
#include "cmd/cli/pair_text.h"
#include "cmd/cli/readable.h"
#include "cmd/cli/scratch_directory.h"
#include "cmd/cli/terminal.h"
#include "fmt/format.h"
#include "operations/restore/current_records.h"

namespace kvorum::utl {

using restore::RebuildOptions;
using restore::RebuiltPoint;
using restore::Source;

namespace {

/// How much of a value a list of changes shows.
constexpr size_t kShownBytes = 100;

using Use = absl::FunctionRef<absl::Status(backend::ReadView&, const restore::RebuiltPoint&)>;

absl::Status WithDatabase(
    const Source& source, const restore::RebuildOptions& wanted, const Context& context,
    absl::FunctionRef<absl::Status(backend::Backend&, const restore::RebuiltPoint&)> use) {
  KVORUM_ASSIGN_OR_RETURN(const auto directory, cli::ScratchDirectory::Make());
  return restore::RebuildPoint(source, wanted, directory->path() + "/backend",
                               {.env = context.env, .logger = context.logger}, use);
}

absl::Status WithView(const Source& source, const restore::RebuildOptions& wanted, const Context& context,
                      Use use) {
  return WithDatabase(source, wanted, context,
                      [&](backend::Backend& database, const restore::RebuiltPoint& reached) {
                        return use(*database.NewReadView(), reached);
                      });
}

/// Corruption that affects no current key does not keep the current keys from being read.
absl::Status WithKeys(const Source& source, const archive::Goal& goal, const Context& context, Use use) {
  bool is_used = false;
  absl::Status status = WithView(source, {.goal = goal}, context,
                                 [&](backend::ReadView& view, const restore::RebuiltPoint& reached) {
                                   is_used = true;
                                   return use(view, reached);
                                 });
  if (is_used || !absl::IsDataLoss(status) || goal.index || goal.revision || goal.unix_seconds) return status;
  const absl::Status salvaged =
      WithView(source, {.salvage = restore::Uncertain::kLeaveOut}, context,
               [&](backend::ReadView& view, const restore::RebuiltPoint& reached) {
                 is_used = true;
                 if (reached.losses.affects_current_keys) {
                   return absl::DataLossError(
                       fmt::format("{}. To get the intact keys, use `kvorumutl salvage`", status));
                 }
                 KVORUM_LOG(context.logger, kWarn,
                            "the database is corrupt, but all current keys can be read; `kvorumutl salvage` "
                            "lists the details",
                            {"error", status});
                 return use(view, reached);
               });
  return is_used ? salvaged : status;
}

absl::StatusOr<restore::Records> RecordsOf(backend::ReadView& view, const std::string& prefix) {
  return restore::CurrentRecords(view, [&prefix](std::string_view key) { return key.starts_with(prefix); });
}

absl::Status PrintChange(std::ostream& out, const archive::Change& change) {
  out << cli::ChangeLine(change.unix_seconds, change.user,
                         change.is_deletion ? std::nullopt : std::optional(change.value_bytes),
                         change.revision, change.key);
  if (!change.is_deletion) out << " = " << cli::ReadableKey(change.value);
  out << (change.value_bytes > change.value.size() ? "…\n" : "\n");
  return out.good() ? absl::OkStatus() : absl::CancelledError("the output is closed");
}

}  // namespace

absl::Status PrintValue(const Source& source, const archive::Goal& goal, const std::string& key,
                        const Context& context) {
  return WithKeys(source, goal, context,
                  [&](backend::ReadView& view, const restore::RebuiltPoint& reached) -> absl::Status {
                    KVORUM_ASSIGN_OR_RETURN(const auto records, RecordsOf(view, key));
                    const auto found = records.find(key);
                    if (found == records.end())
                      return absl::NotFoundError(fmt::format("there was no key {} at revision {}",
                                                             cli::ReadableKey(key), reached.revision));
                    context.out << (cli::IsTerminal(STDOUT_FILENO)
                                        ? cli::ReadableValue(found->second.value, cli::Colors::kNo) + "\n"
                                        : std::string(found->second.value));
                    return absl::OkStatus();
                  });
}

absl::Status ExportKeys(const Source& source, const archive::Goal& goal, const std::string& prefix,
                        Leased leased, const Context& context) {
  return WithKeys(
      source, goal, context, [&](backend::ReadView& view, const restore::RebuiltPoint&) -> absl::Status {
        KVORUM_ASSIGN_OR_RETURN(const auto records, RecordsOf(view, prefix));
        for (const auto& [key, record] : records) {
          if (record.lease != LeaseId(0) && leased == Leased::kLeaveOut) {
            context.error << fmt::format(
                "~ {}: skipped, because the key had a lease; use --with-leased to include it\n",
                cli::ReadableKey(key));
          } else if (!(context.out << cli::PairJson({std::string(key), std::string(record.value)}))) {
            return absl::ErrnoToStatus(errno, "write standard output");
          }
        }
        return absl::OkStatus();
      });
}

absl::StatusOr<mvcc::HashResult> HashKeys(const Source& source, int64_t revision, const Context& context) {
  mvcc::HashResult hash;
  KVORUM_RETURN_IF_ERROR(WithDatabase(
      source, {}, context, [&](backend::Backend& database, const restore::RebuiltPoint&) -> absl::Status {
        KVORUM_ASSIGN_OR_RETURN(const auto store, mvcc::Store::Open({.backend = &database}));
        KVORUM_ASSIGN_OR_RETURN(hash, store->Hash(revision));
        return absl::OkStatus();
      }));
  return hash;
}

absl::Status PrintChanges(const Source& source, const archive::Goal& first, const archive::Goal& last,
                          const std::string& prefix, const Context& context) {
  const int64_t now = absl::ToUnixSeconds(absl::FromChrono(SystemClock().WallNow()));
  bool is_compacted = false;
  const auto on_gap = [&](int64_t revision, int64_t unix_seconds) {
    is_compacted = first.revision || unix_seconds > last.unix_seconds;
    if (is_compacted) {
      return absl::OutOfRangeError(fmt::format(
          "the changes before revision {0} were compacted: use --from-revision {0}", revision + 1));
    }
    KVORUM_LOG(context.logger, kWarn, "the list is incomplete: earlier changes were compacted",
               {"revision", revision + 1});
    return absl::OkStatus();
  };
  archive::ChangeWindow window({.first = first,
                                .last = last,
                                .prefix = prefix,
                                .now_seconds = now,
                                .value_bytes = [](std::string_view) { return kShownBytes; },
                                .on_change = std::bind_front(&PrintChange, std::ref(context.out)),
                                .on_gap = on_gap});
  const std::optional<int64_t> middle =
      first.unix_seconds && last.unix_seconds
          ? std::optional(std::midpoint(*first.unix_seconds, *last.unix_seconds))
          : std::nullopt;
  const auto print = [&](const archive::Goal& goal) {
    return WithDatabase(
        source, {.goal = goal, .changes = &window, .timeline_at = middle}, context,
        [&window](backend::Backend&, const restore::RebuiltPoint&) { return window.Finish(); });
  };
  const bool is_past = last.unix_seconds < now;
  absl::Status printed = print(is_past ? last : archive::Goal());
  if (is_compacted || !is_past || !absl::IsOutOfRange(printed)) return printed;
  KVORUM_LOG(context.logger, kWarn, "reading up to the latest available change instead", {"reason", printed});
  return print({});
}

}  // namespace kvorum::utl
