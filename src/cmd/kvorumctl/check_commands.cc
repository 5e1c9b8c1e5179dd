#include <algorithm>
#include <atomic>
#include <cmath>
#include <map>

#include "absl/strings/numbers.h"
#include "base/random.h"
#include "base/status.h"
#include "base/wire.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/extra_words.h"
#include "cmd/cli/progress.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/metrics.h"
#include "cmd/kvorumctl/process.h"
#include "fmt/format.h"
#include "fmt/ostream.h"

namespace kvorum::ctl {
namespace {

using std::chrono::seconds;

constexpr seconds kDuration(60);
constexpr seconds kCleanUpTimeout(30);
// The thresholds for passing (docs/internals/etcd/ctl.md, "Load checks").
constexpr double kMaxSlowest = 0.5;    // seconds
constexpr double kMaxDeviation = 0.1;  // seconds

/// The size of a check, with etcdctl's names.
struct Load {
  const char* names[2];
  int clients;
  uint64_t writes_per_second;
  uint64_t keys;  ///< of `check datascale`
};
constexpr Load kLoads[] = {{{"s", "small"}, 50, 150, 10'000},
                           {{"m", "medium"}, 200, 1'000, 100'000},
                           {{"l", "large"}, 500, 8'000, 1'000'000},
                           {{"xl", "xLarge"}, 1'000, 15'000, 3'000'000}};

absl::StatusOr<const Load*> LoadOf(Session& session) {
  const std::string& name = session.Text("load");
  for (const Load& load : kLoads) {
    if (name == load.names[0] || name == load.names[1]) return &load;
  }
  return cli::ExitWith(cli::kExitBadFeature, "unknown load option " + name);
}

/// Concurrent clients that each put random keys sequentially. On the connection's thread.
class Writers : public std::enable_shared_from_this<Writers> {
 public:
  struct Plan {
    std::string prefix;
    size_t key_bytes = 0;
    size_t value_bytes = 0;
    int clients = 0;
    uint64_t rate = 0;            ///< puts per second; 0: unlimited
    uint64_t count = UINT64_MAX;  ///< the run stops after this many puts, or at `end`
    MonotonicTime end = MonotonicTime::max();
  };
  Writers(cli::Connection& connection, Plan plan)
      : cluster_(connection.cluster()), plan_(std::move(plan)), random_(SystemEntropy()) {}

  /// Returns when all is written, or after an interrupt when no put is in flight.
  void Run() {
    CatchInterrupts();
    cli::Progress progress("written", cli::Progress::Unit::kKeys);
    begin_ = SystemClock().Now();
    cluster_->loop().Post([self = shared_from_this()] {
      self->running_ = self->plan_.clients;
      for (int i = 0; i < self->plan_.clients; ++i) self->Next();
    });
    while (!ended_.WaitFor(std::chrono::milliseconds(100))) {
      if (plan_.count != UINT64_MAX) {
        progress.Set(done_, plan_.count);
      } else {
        const auto total = static_cast<uint64_t>((plan_.end - begin_) / seconds(1)) * plan_.rate;
        progress.Set(done_, total);
      }
    }
    took_ = std::chrono::duration<double>(SystemClock().Now() - begin_).count();
  }

  double Throughput() const { return static_cast<double>(done_) / took_; }
  double Slowest() const { return slowest_; }
  double Deviation() const {
    const auto count = static_cast<double>(std::max<uint64_t>(done_, 1));
    const double mean = sum_ / count;
    return std::sqrt(std::max(squares_ / count - mean * mean, 0.0));
  }
  const std::map<std::string, uint64_t>& errors() const { return errors_; }

 private:
  void Next() {
    const MonotonicTime now = cluster_->loop().clock().Now();
    if (begun_ == plan_.count || now >= plan_.end || !CheckInterrupt().ok()) {
      if (--running_ == 0) ended_.Set(absl::OkStatus());
      return;
    }
    const uint64_t number = begun_++;
    const MonotonicTime due =
        plan_.rate == 0 ? now : begin_ + std::chrono::nanoseconds(number * 1'000'000'000 / plan_.rate);
    if (due <= now) return Put();
    cluster_->loop().PostAt(due, [self = shared_from_this()] { self->Put(); });
  }

  void Put() {
    std::string key = plan_.prefix;
    wire::AppendVarint(key, random_.Next());
    key.resize(plan_.prefix.size() + plan_.key_bytes);
    etcdserverpb::PutRequest request;
    request.set_key(std::move(key));
    request.set_value(std::string(plan_.value_bytes, '\0'));
    const MonotonicTime begin = cluster_->loop().clock().Now();
    cluster_->Call("/etcdserverpb.KV/Put", request.SerializeAsString(),
                   {.timeout = kCleanUpTimeout, .retry = client::Retry::kNo},
                   [self = shared_from_this(), begin](const absl::StatusOr<std::string>& result) {
                     if (!result.ok()) ++self->errors_[std::string(result.status().message())];
                     const double took =
                         std::chrono::duration<double>(self->cluster_->loop().clock().Now() - begin).count();
                     self->slowest_ = std::max(self->slowest_, took);
                     self->sum_ += took;
                     self->squares_ += took * took;
                     ++self->done_;
                     self->Next();
                   });
  }

  const std::shared_ptr<client::Cluster> cluster_;
  const Plan plan_;
  Random random_;
  MonotonicTime begin_{};
  uint64_t begun_ = 0;
  int running_ = 0;
  std::atomic<uint64_t> done_{0};
  // Read by the caller only after the run.
  double took_ = 0;
  double slowest_ = 0;
  double sum_ = 0;
  double squares_ = 0;
  std::map<std::string, uint64_t> errors_;
  cli::Ending ended_;
};

absl::Status CheckIsEmpty(cli::Connection& connection, const std::string& prefix) {
  etcdserverpb::RangeRequest range = PrefixRange(prefix);
  range.set_limit(1);
  KVORUM_ASSIGN_OR_RETURN(const auto response,
                          connection.Read<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", range));
  if (response.kvs().empty()) return absl::OkStatus();
  return cli::ExitWith(cli::kExitInvalidInput,
                       fmt::format("prefix {} has keys. Delete with 'kvorumctl del --prefix {}' first",
                                   Quoted(prefix), prefix));
}

/// Deletes the test keys. Unless the run was interrupted, also compacts and defragments on request.
absl::Status CleanUp(Session& session, const std::string& prefix) {
  const etcdserverpb::RangeRequest range = PrefixRange(prefix);
  etcdserverpb::DeleteRangeRequest request;
  request.set_key(range.key());
  request.set_range_end(range.range_end());
  const auto deleted = session.Write<etcdserverpb::DeleteRangeResponse>("/etcdserverpb.KV/DeleteRange",
                                                                        request, cli::TimeLimit::kNoTimeout);
  if (!deleted.ok()) {
    return cli::WithAdvice(deleted.status(),
                           fmt::format("The test keys may remain under {}.", Quoted(prefix)));
  }
  KVORUM_RETURN_IF_ERROR(CheckInterrupt());
  if (session.IsOn("auto-compact")) {
    etcdserverpb::CompactionRequest compaction;
    compaction.set_revision(deleted->header().revision());
    compaction.set_physical(true);
    cli::PrintNotice(fmt::format("Compacting with revision {}\n", compaction.revision()));
    KVORUM_RETURN_IF_ERROR(session
                               .Write<etcdserverpb::CompactionResponse>(
                                   "/etcdserverpb.KV/Compact", compaction, cli::TimeLimit::kNoTimeout)
                               .status());
    fmt::print(session.out, "Compacted with revision {}\n", compaction.revision());
  }
  if (!session.IsOn("auto-defrag")) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  for (const std::string& endpoint : settings->cluster.endpoints) {
    cli::PrintNotice(fmt::format("Defragmenting {}\n", Quoted(endpoint)));
    KVORUM_ASSIGN_OR_RETURN(const auto member, session.ConnectTo(endpoint));
    KVORUM_RETURN_IF_ERROR(member
                               ->Write<etcdserverpb::DefragmentResponse>(
                                   "/etcdserverpb.Maintenance/Defragment", etcdserverpb::DefragmentRequest(),
                                   cli::TimeLimit::kNoTimeout)
                               .status());
    fmt::print(session.out, "Defragmented {}\n", Quoted(endpoint));
  }
  return absl::OkStatus();
}

bool PrintErrors(Session& session, const Writers& writers) {
  if (writers.errors().empty()) return false;
  session.out << "FAIL: too many errors\n";
  for (const auto& [text, count] : writers.errors()) {
    fmt::print(session.out, "FAIL: ERROR({}) -> {}\n", text, count);
  }
  return true;
}

absl::Status CheckPerformance(Session& session) {
  KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(session.arguments(), 0));
  KVORUM_ASSIGN_OR_RETURN(const Load* load, LoadOf(session));
  const std::string& prefix = session.Text("prefix");
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  KVORUM_RETURN_IF_ERROR(CheckIsEmpty(*connection, prefix));
  const auto writers =
      std::make_shared<Writers>(*connection, Writers::Plan{.prefix = prefix,
                                                           .key_bytes = 256,
                                                           .value_bytes = 1024,
                                                           .clients = load->clients,
                                                           .rate = load->writes_per_second,
                                                           .end = SystemClock().Now() + kDuration});
  writers->Run();
  KVORUM_RETURN_IF_ERROR(CleanUp(session, prefix));

  bool failed = PrintErrors(session, *writers);
  const auto judge = [&](bool ok, const std::string& pass, const std::string& fail) {
    session.out << (ok ? pass : fail) << '\n';
    failed |= !ok;
  };
  const auto throughput = static_cast<uint64_t>(writers->Throughput()) + 1;
  judge(writers->Throughput() > 0.9 * static_cast<double>(load->writes_per_second),
        fmt::format("PASS: Throughput is {} writes/s", throughput),
        fmt::format("FAIL: Throughput too low: {} writes/s", throughput));
  judge(writers->Slowest() <= kMaxSlowest,
        fmt::format("PASS: Slowest request took {:f}s", writers->Slowest()),
        fmt::format("Slowest request took too long: {:f}s", writers->Slowest()));
  judge(writers->Deviation() <= kMaxDeviation, fmt::format("PASS: Stddev is {:f}s", writers->Deviation()),
        fmt::format("Stddev too high: {:f}s", writers->Deviation()));
  session.out << (failed ? "FAIL\n" : "PASS\n");
  return failed ? cli::ExitWith(cli::kExitError, "") : absl::OkStatus();
}

absl::Status CheckMemory(Session& session) {
  KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(session.arguments(), 0));
  KVORUM_ASSIGN_OR_RETURN(const Load* load, LoadOf(session));
  const std::string& prefix = session.Text("prefix");
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  KVORUM_RETURN_IF_ERROR(CheckIsEmpty(*connection, prefix));
  const auto memory = [&](const char* when) -> absl::StatusOr<double> {
    const absl::StatusOr<Metrics> metrics = ReadMetrics(connection->settings());
    const double bytes = metrics.ok() ? metrics->Sum("process_resident_memory_bytes") : 0;
    if (bytes > 0) return bytes;
    fmt::print(session.out, "FAIL: Could not read process_resident_memory_bytes {} the put operations.\n",
               when);
    return cli::ExitWith(cli::kExitError, "", metrics.ok() ? "" : std::string(metrics.status().message()));
  };
  KVORUM_ASSIGN_OR_RETURN(const double before, memory("before"));
  cli::PrintNotice(fmt::format(
      "Start data scale check for work load [{} key-value pairs, 1024 bytes per key-value, {} concurrent "
      "clients].\n",
      load->keys, load->clients));
  const auto writers = std::make_shared<Writers>(*connection, Writers::Plan{.prefix = prefix,
                                                                            .key_bytes = 512,
                                                                            .value_bytes = 512,
                                                                            .clients = load->clients,
                                                                            .count = load->keys});
  writers->Run();
  const absl::StatusOr<double> after = memory("after");
  KVORUM_RETURN_IF_ERROR(CleanUp(session, prefix));
  KVORUM_RETURN_IF_ERROR(after.status());
  if (PrintErrors(session, *writers)) return cli::ExitWith(cli::kExitError, "");
  fmt::print(session.out, "PASS: Approximate system memory used : {:.2f} MB.\n",
             (*after - before) / (1 << 20));
  return absl::OkStatus();
}

std::vector<CommandFlag> Flags(std::string_view prefix) {
  return {{"load", "s", "Size of the load: s, m, l or xl"},
          {"prefix", prefix, "Prefix for the test keys"},
          {"auto-compact", "false", "Compact the history afterwards", true},
          {"auto-defrag", "false", "Defragment the database afterwards", true}};
}

}  // namespace

std::vector<Command> CheckCommands() {
  return {
      {.name = "check perf",
       .usage = "",
       .summary = "Writes for a minute and reports whether the cluster can handle the load",
       .example = "check perf --load m",
       .group = Group::kUtility,
       .flags = Flags("/etcdctl-check-perf/"),
       .run = &CheckPerformance},
      {.name = "check datascale",
       .usage = "",
       .summary = "Writes many keys and reports how much memory a member needs for them",
       .example = "check datascale --load m",
       .group = Group::kUtility,
       .flags = Flags("/etcdctl-check-datascale/"),
       .run = &CheckMemory},
  };
}

}  // namespace kvorum::ctl
