#include "cmd/kvorumutl/reading.h"

#include <unistd.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <ostream>
#include <tuple>
#include <utility>

#include "absl/time/clock.h"
#include "base/config/time_text.h"
#include "base/status.h"
#include "cmd/cli/pair_text.h"
#include "cmd/cli/readable.h"
#include "cmd/cli/scratch_directory.h"
#include "cmd/cli/terminal.h"
#include "fmt/format.h"
#include "store/mvcc/record_format.h"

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
                   return absl::DataLossError(fmt::format(
                       "{}. To get the intact keys, use `kvorumutl salvage`", std::string(status.message())));
                 }
                 KVORUM_LOG(context.logger, kWarn,
                            "the database is corrupt, but all current keys can be read; `kvorumutl salvage` "
                            "lists the details",
                            {"error", std::string(status.message())});
                 return use(view, reached);
               });
  return is_used ? salvaged : status;
}

/// Visits the changes from revision `first` on, in order, while `visit` returns true.
absl::Status ForEachChange(backend::ReadView& view, int64_t first, const std::string& prefix,
                           absl::FunctionRef<bool(const mvcc::ParsedRevision&, const mvcc::Record&)> visit) {
  bool is_malformed = false;
  KVORUM_RETURN_IF_ERROR(view.Scan(backend::Bucket::kKey, mvcc::RevisionKey({.main = first}).view(), {},
                                   [&](std::string_view key, std::string_view value) {
                                     const auto revision = mvcc::ParseRevisionKey(key);
                                     const auto record = mvcc::ParseRecord(value);
                                     is_malformed = !revision || !record;
                                     if (!revision || !record) return false;
                                     const bool is_wanted =
                                         !record->key.empty() && record->key.starts_with(prefix);
                                     return !is_wanted || visit(*revision, *record);
                                   }));
  return is_malformed ? absl::DataLossError("a key-value record in the database is malformed")
                      : absl::OkStatus();
}

/// The current records under `prefix`, which borrow from `view`.
absl::StatusOr<std::map<std::string, mvcc::Record, std::less<>>> RecordsOf(backend::ReadView& view,
                                                                           const std::string& prefix) {
  std::map<std::string, mvcc::Revision, std::less<>> newest;
  const auto take = [&newest](const mvcc::ParsedRevision& at, const mvcc::Record& record) {
    if (at.tombstone) {
      newest.erase(std::string(record.key));
    } else {
      newest[std::string(record.key)] = at.revision;
    }
    return true;
  };
  KVORUM_RETURN_IF_ERROR(ForEachChange(view, 0, prefix, take));
  std::map<std::string, mvcc::Record, std::less<>> records;
  for (const auto& [key, revision] : newest) {
    KVORUM_ASSIGN_OR_RETURN(const auto value,
                            view.Get(backend::Bucket::kKey, mvcc::RevisionKey(revision).view()));
    const std::optional<mvcc::Record> record = value ? mvcc::ParseRecord(*value) : std::nullopt;
    if (!record) return absl::DataLossError("a key-value record in the database is malformed");
    records.emplace(key, *record);
  }
  return records;
}

int64_t NowSeconds() { return absl::ToUnixSeconds(absl::FromChrono(SystemClock().WallNow())); }

/// Returns the revision interval (begin, end] of all changes between two times, including adjacent changes
/// whose times are unknown.
std::pair<int64_t, int64_t> RevisionsBetween(const std::vector<apply::Stamp>& times, int64_t first,
                                             int64_t last) {
  const auto before = [&times](size_t stamp) {
    return stamp < times.size() ? times[stamp].from - 1 : INT64_MAX;
  };
  const std::optional<size_t> earlier = apply::FindTime(times, first - 1, NowSeconds()).last;
  return {earlier ? before(*earlier + 1) : 0, before(apply::FindTime(times, last, NowSeconds()).next)};
}

absl::Status PrintBetween(backend::ReadView& view, const restore::RebuiltPoint& reached,
                          const archive::Goal& first, const archive::Goal& last, const std::string& prefix,
                          const Context& context) {
  std::ostream& out = context.out;
  int64_t before = first.revision.value_or(1) - 1;
  int64_t end = last.revision.value_or(INT64_MAX);
  if (first.unix_seconds && last.unix_seconds)
    std::tie(before, end) = RevisionsBetween(reached.times, *first.unix_seconds, *last.unix_seconds);
  if (before >= reached.revision) return absl::OkStatus();
  if (before + 1 < reached.history_from) {
    if (first.revision || end < reached.history_from) {
      return absl::OutOfRangeError(fmt::format(
          "the changes before revision {0} were compacted: use --from-revision {0}", reached.history_from));
    }
    KVORUM_LOG(context.logger, kWarn, "the list is incomplete: earlier changes were compacted",
               {"revision", reached.history_from});
    before = reached.history_from - 1;
  }
  return ForEachChange(
      view, before + 1, prefix, [&](const mvcc::ParsedRevision& at, const mvcc::Record& record) {
        const int64_t revision = at.revision.main;
        if (revision > end) return false;
        const std::chrono::seconds time(apply::TimeOf(reached.times, revision).value_or(0));
        out << fmt::format("{:19}  revision {}  {} {}",
                           time.count() == 0 ? "time unknown" : config::TimeText(WallTime(time)), revision,
                           at.tombstone ? "del" : "put", cli::ReadableKey(record.key));
        if (!at.tombstone) out << " = " << cli::ReadableKey(record.value.substr(0, kShownBytes));
        if (record.value.size() > kShownBytes) out << fmt::format("… ({} bytes)", record.value.size());
        return (out << '\n').good();
      });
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
  return WithKeys(source, goal, context,
                  [&](backend::ReadView& view, const restore::RebuiltPoint&) -> absl::Status {
                    KVORUM_ASSIGN_OR_RETURN(const auto records, RecordsOf(view, prefix));
                    for (const auto& [key, record] : records) {
                      if (record.lease != LeaseId(0) && leased == Leased::kLeaveOut) {
                        context.error << fmt::format(
                            "~ {}: skipped, because the key had a lease; use --with-leased to include it\n",
                            cli::ReadableKey(key));
                      } else {
                        context.out << cli::PairJson({std::string(key), std::string(record.value)});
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
  bool has_point = false;
  const std::optional<int64_t> middle =
      first.unix_seconds && last.unix_seconds
          ? std::optional(std::midpoint(*first.unix_seconds, *last.unix_seconds))
          : std::nullopt;
  const auto print = [&](const archive::Goal& goal) {
    return WithView(source, {.goal = goal, .history_since = first, .timeline_at = middle}, context,
                    [&](backend::ReadView& view, const restore::RebuiltPoint& reached) {
                      has_point = true;
                      return PrintBetween(view, reached, first, last, prefix, context);
                    });
  };
  const bool is_past = last.unix_seconds < NowSeconds();
  absl::Status printed = print(is_past ? last : archive::Goal());
  if (has_point || !is_past || !absl::IsOutOfRange(printed)) return printed;
  KVORUM_LOG(context.logger, kWarn, "reading up to the latest available change instead",
             {"reason", std::string(printed.message())});
  return print({});
}

}  // namespace kvorum::utl
