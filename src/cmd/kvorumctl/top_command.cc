#include <algorithm>
#include <optional>

#include "absl/strings/str_join.h"
#include "absl/synchronization/mutex.h"
#include "api/client/watcher.h"
#include "base/status.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/extra_words.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/key_counts.h"
#include "cmd/kvorumctl/load_output.h"
#include "cmd/kvorumctl/member_probes.h"
#include "fmt/format.h"
#include "fmt/ostream.h"
#include "node/health/latency.h"

namespace kvorum::ctl {
namespace {

/// The changes in one interval. Only the requested counts are present.
struct Changes {
  std::optional<PrefixCounts> prefixes;
  std::optional<NameCounts> keys;

  explicit Changes(const Session& session) {
    if (session.IsOn("prefixes")) prefixes.emplace();
    if (session.IsOn("keys")) keys.emplace();
  }
  void Add(std::string_view key) {
    if (prefixes) prefixes->Add(key);
    if (keys) keys->Add(key);
  }
};

/// Watches all keys, and counts the changes.
class ChangeCounter {
 public:
  ChangeCounter(const Session& session, cli::Connection& connection)
      : session_(session), counts_(std::make_shared<Counts>(session)) {
    const etcdserverpb::RangeRequest range = PrefixRange("");
    etcdserverpb::WatchCreateRequest request;
    request.set_key(range.key());
    request.set_range_end(range.range_end());
    client::Watcher::Callbacks callbacks;
    callbacks.on_response = [counts = counts_](const etcdserverpb::WatchResponse& response) {
      const absl::MutexLock lock(&counts->mutex);
      counts->status.Update(client::RefusalOf(response));
      for (const mvccpb::Event& event : response.events()) counts->changes.Add(event.kv().key());
    };
    callbacks.on_error = [counts = counts_](const absl::Status& status) {
      const absl::MutexLock lock(&counts->mutex);
      counts->status = status;
    };
    watcher_ = client::Watcher::Start(connection.cluster(), std::move(request), std::move(callbacks));
  }
  ~ChangeCounter() { watcher_->End(); }
  ChangeCounter(const ChangeCounter&) = delete;
  ChangeCounter& operator=(const ChangeCounter&) = delete;

  /// The changes since the last call. Errors: why the watch has ended.
  absl::StatusOr<Changes> Take() {
    const absl::MutexLock lock(&counts_->mutex);
    KVORUM_RETURN_IF_ERROR(counts_->status);
    return std::exchange(counts_->changes, Changes(session_));
  }

 private:
  struct Counts {
    explicit Counts(const Session& session) : changes(session) {}
    absl::Mutex mutex;
    Changes changes;
    absl::Status status;
  };
  const Session& session_;
  const std::shared_ptr<Counts> counts_;  // shared with the watcher's callbacks
  std::shared_ptr<client::Watcher> watcher_;
};

void PrintChanges(Session& session, const Changes& changes, double seconds) {
  constexpr size_t kListedNames = 10;
  const auto print = [&](const char* field, const Ranking& ranking) {
    for (const auto& [name, events] : ranking) {
      const double rate = static_cast<double>(events) / seconds;
      session.PrintResult(
          fmt::format("{:>8} changes/s  {}", RateText(rate), cli::ReadableKey(name)),
          cli::JsonObject().Text(field, name).Raw("changes_per_second", fmt::format("{:.0f}", rate)));
    }
  };
  if (changes.prefixes) print("prefix", changes.prefixes->Highest(kListedNames));
  if (changes.prefixes && changes.keys && !session.json()) session.out << '\n';
  if (changes.keys) print("key", changes.keys->Highest(kListedNames));
}

/// Returns the row of a member's mean latencies since the previous probe, and adds them to `object`.
std::vector<std::string> LatencyRow(const std::string& name, const health::Latency& latency,
                                    cli::JsonObject& object) {
  const health::Stages& write = latency.mean_write;
  std::vector<std::string> row = {name};
  for (const auto& [field, count, seconds] :
       {std::tuple("read_seconds", latency.reads, latency.mean_read),
        std::tuple("write_seconds", latency.writes, write.total()),
        std::tuple("admission_seconds", latency.writes, write.admission),
        std::tuple("wal_seconds", latency.writes, write.wal),
        std::tuple("replication_seconds", latency.writes, write.replication),
        std::tuple("apply_seconds", latency.writes, write.apply),
        std::tuple("cpu_delay_seconds", latency.thread_delay, latency.thread_delay)}) {
    row.push_back(count == 0 ? "-" : fmt::format("{:.1f} ms", seconds * 1000));
    if (count > 0) object.Raw(field, fmt::format("{:.6f}", seconds));
  }
  return row;
}

/// Prints the members' rates since the previous probe.
void PrintMembers(Session& session, const std::vector<MemberProbe>& all,
                  const std::vector<MemberProbe>& earlier, double seconds) {
  static constexpr std::pair<const char*, const char*> kRates[] = {
      {"puts_per_second", "etcd_mvcc_put_total"},
      {"deletes_per_second", "etcd_mvcc_delete_total"},
      {"reads_per_second", "etcd_mvcc_range_total"},
      {"txns_per_second", "etcd_mvcc_txn_total"}};
  Rows rows;
  Rows latencies;
  for (const MemberProbe& now : all) {
    const auto before = std::ranges::find(earlier, now.endpoint, &MemberProbe::endpoint);
    const bool is_known = now.metrics && before != earlier.end() && before->metrics;
    const char* const role = !now.error.empty()                                       ? "down"
                             : now.status.leader() == now.status.header().member_id() ? "leader"
                                                                                      : "";
    std::vector<std::string>& row = rows.emplace_back(std::vector<std::string>{now.member.name(), role});
    cli::JsonObject object;
    object.Text("member", now.member.name()).Text("role", role).Add("database_bytes", now.status.dbsize());
    for (const auto& [field, metric] : kRates) {
      row.push_back(
          is_known
              ? fmt::format("{:.0f}",
                            std::max(now.metrics->Sum(metric) - before->metrics->Sum(metric), 0.0) / seconds)
              : "-");
      if (is_known) object.Raw(field, row.back());
    }
    const auto slow =
        is_known ? now.metrics->Quantile("etcd_disk_wal_fsync_duration_seconds", 0.99, &*before->metrics)
                 : std::nullopt;
    row.push_back(slow ? fmt::format("< {:.0f} ms", *slow * 1000) : "-");
    row.push_back(cli::HumanBytes(static_cast<uint64_t>(now.status.dbsize())));
    const health::Latency latency =
        is_known ? health::LatencyBetween(health::TakeLatencyReadings(*before->metrics),
                                          health::TakeLatencyReadings(*now.metrics))
                 : health::Latency();
    latencies.push_back(LatencyRow(now.member.name(), latency, object));
    if (session.json()) session.PrintJson(object.text());
  }
  if (session.json()) return;
  if (cli::IsTerminal(1)) session.out << "\x1b[H\x1b[J";
  session.out << Table({"member", "role", "puts/s", "deletes/s", "reads/s", "txns/s", "wal sync", "database"},
                       std::move(rows));
  session.out << Table(
      {"member", "read", "write", "= admission", "+ wal", "+ replication", "+ applying", "cpu delay"},
      std::move(latencies));
}

/// Members count the counter's own watch under the first key of its range.
void OmitAllKeys(Loads& loads) {
  const std::string first_key = PrefixRange("").key();
  std::erase_if(loads.prefixes, [&](const kvorumpb::Load& load) { return load.name() == first_key; });
  for (kvorumpb::Load& client : loads.clients) {
    if (client.prefix() == first_key) client.clear_prefix();
  }
}

void PrintLoads(Session& session, const Loads& loads, size_t count) {
  if (session.json()) {
    session.PrintJson(LoadsJson(loads, count).text());
  } else {
    session.out << LoadsText(loads, count);
  }
}

absl::Status Top(Session& session) {
  KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(session.arguments(), 0));
  KVORUM_ASSIGN_OR_RETURN(const int64_t count, IntegerOf(session.arguments(), "count"));
  KVORUM_ASSIGN_OR_RETURN(const int64_t interval, IntegerOf(session.arguments(), "interval"));
  KVORUM_ASSIGN_OR_RETURN(const int64_t heaviest, IntegerOf(session.arguments(), "heaviest"));
  if (heaviest < 0) return BadArguments("--heaviest must not be negative");
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  std::optional<ChangeCounter> counter;
  if (session.IsOn("prefixes") || session.IsOn("keys")) counter.emplace(session, *connection);
  const std::chrono::seconds pause(std::max<int64_t>(interval, 1));
  KVORUM_ASSIGN_OR_RETURN(std::vector<MemberProbe> before, ProbeMembers(session, *connection));
  MonotonicTime last = SystemClock().Now();
  for (int64_t i = 0; count == 0 || i < count; ++i) {
    cli::Pause(pause);
    KVORUM_ASSIGN_OR_RETURN(std::vector<MemberProbe> now, ProbeMembers(session, *connection));
    const MonotonicTime time = SystemClock().Now();
    const double seconds = std::chrono::duration<double>(time - std::exchange(last, time)).count();
    PrintMembers(session, now, before, seconds);
    if (counter) {
      KVORUM_ASSIGN_OR_RETURN(const Changes changes, counter->Take());
      PrintChanges(session, changes, seconds);
    }
    Loads loads = MergeLoads(now);
    if (counter) OmitAllKeys(loads);
    if (heaviest > 0) PrintLoads(session, loads, static_cast<size_t>(heaviest));
    KVORUM_RETURN_IF_ERROR(session.Flush());
    before = std::move(now);
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> TopCommands() {
  return {
      {.name = "top",
       .usage = "",
       .summary = "Keeps showing the load and latency of each member, and the heaviest clients and prefixes",
       .example = "top --prefixes",
       .group = Group::kCluster,
       .flags =
           {{"interval", "2", "Seconds between updates"},
            {"count", "0", "Stop after this many updates (0: never)"},
            {"heaviest", "5", "How many of the heaviest clients and prefixes to show (0: none)"},
            {"prefixes", "false",
             "Also show the prefixes with the most changes; this makes the cluster send every change here",
             true},
            {"keys", "false",
             "Also show the keys with the most changes; this makes the cluster send every change here",
             true}},
       .output = Output::kTable,
       .run = &Top}};
}

}  // namespace kvorum::ctl
