#include "api/admin/health.h"

#include <algorithm>
#include <array>
#include <set>

#include "api/admin/exchange.h"
#include "fmt/format.h"
#include "node/health/verdicts.h"

namespace kvorum::api_admin {
namespace {

constexpr std::string_view kTextPlain = "text/plain; charset=utf-8";

enum class Check : uint8_t { kDataCorruption, kSerializableRead, kLinearizableRead, kNonLearner };

std::string_view CheckName(Check check) {
  switch (check) {
    case Check::kDataCorruption:
      return "data_corruption";
    case Check::kSerializableRead:
      return "serializable_read";
    case Check::kLinearizableRead:
      return "linearizable_read";
    case Check::kNonLearner:
      return "non_learner";
  }
  return "";
}

/// As far as that is known without a read.
std::string_view WhyItFails(Check check, const health::ClusterHealth& health) {
  switch (check) {
    case Check::kDataCorruption:
      return health::WhyCorrupt(health);
    case Check::kLinearizableRead:
      return health::WhyNoLinearizableRead(health);
    case Check::kNonLearner:
      return health::WhyNoVoter(health);
    case Check::kSerializableRead:
      return health::WhyNotAlive(health);
  }
  return "";
}

constexpr std::array kLivezChecks = {Check::kSerializableRead};
constexpr std::array kReadyzChecks = {Check::kDataCorruption, Check::kSerializableRead,
                                      Check::kLinearizableRead, Check::kNonLearner};

}  // namespace

struct Health::Probe {
  std::string_view type;  ///< "livez" or "readyz"
  std::span<const Check> checks;
};

/// One probe that is being answered; on its connection's loop only.
struct Health::Run {
  std::string_view type;
  std::string path;
  bool verbose = false;
  std::vector<Check> checks;
  size_t next = 0;
  std::string lines;
  std::string failures;  // for the log
  bool failed = false;
  http::ResponseWriter* writer = nullptr;
  std::optional<Alive::Handle> alive;  // of the sink
};

Health::Health(const HandlerOptions& options)
    : member_(*options.member),
      logger_(*options.logger),
      health_success_(options.metrics->NewCounter("etcd_server_health_success",
                                                  "The total number of successful health checks")),
      health_failures_(options.metrics->NewCounter("etcd_server_health_failures",
                                                   "The total number of failed health checks")),
      healthcheck_(options.metrics->NewGaugeFamily(
          "etcd_server_healthcheck", "The result of each kind of healthcheck.", {"type", "name"})),
      healthchecks_(options.metrics->NewCounterFamily("etcd_server_healthchecks_total",
                                                      "The total number of each kind of healthcheck.",
                                                      {"type", "name", "status"})) {}

void Health::AddPages(Pages* pages) {
  static const Probe kProbes[] = {{"livez", kLivezChecks}, {"readyz", kReadyzChecks}};
  pages->Add("/health", std::bind_front(&Health::StartLegacy, this));
  for (const Probe& probe : kProbes) {
    pages->Add(fmt::format("/{}", probe.type),
               std::bind_front(&Health::StartProbe, this, std::cref(probe), std::string_view()));
    for (const Check check : probe.checks) {
      pages->Add(fmt::format("/{}/{}", probe.type, CheckName(check)),
                 std::bind_front(&Health::StartProbe, this, std::cref(probe), std::string(CheckName(check))));
    }
  }
}

void Health::Read(http::Loop& loop, bool linearizable, absl::AnyInvocable<void(absl::Status)> done) {
  member::Reads& reads = member_.reads();
  if (!linearizable) return done(reads.CheckStore());
  reads.ConfirmOn(loop, MonotonicTime::max(),
                  [&reads, done = std::move(done)](const absl::Status& status) mutable {
                    done(status.ok() ? reads.CheckStore() : status);
                  });
}

std::unique_ptr<http::RequestSink> Health::StartLegacy(const http::Request& request,
                                                       http::ResponseWriter& writer) {
  auto sink = std::make_unique<Exchange>();
  if (request.method != "GET") {
    ReplyMethodNotAllowed(writer, "GET");
    return sink;
  }
  std::set<std::string> excluded;
  bool serializable = false;
  for (auto& [name, value] : ParseQuery(request.query)) {
    if (name == "exclude" && !value.empty()) excluded.insert(std::move(value));
    if (name == "serializable") serializable = value == "true";
  }
  if (const std::string why = health::WhyUnhealthy(member_.health().Current(), excluded, serializable);
      !why.empty()) {
    AnswerLegacy(writer, why);
    return sink;
  }
  Read(writer.loop(), !serializable, [this, &writer, alive = sink->alive()](const absl::Status& status) {
    if (!alive) return;
    AnswerLegacy(writer, status.ok() ? "" : fmt::format("RANGE ERROR:{}", status));
  });
  return sink;
}

void Health::AnswerLegacy(http::ResponseWriter& writer, std::string_view reason) {
  const bool healthy = reason.empty();
  const std::string body = fmt::format("{{\"health\":\"{}\",\"reason\":{}}}", healthy, JsonString(reason));
  if (healthy) {
    health_success_.Add();
    KVORUM_LOG(logger_, kDebug, "/health OK", {"status-code", 200});
    return writer.Reply(200, {{"content-type", std::string(kTextPlain)}}, body);
  }
  health_failures_.Add();
  KVORUM_LOG(logger_, kWarn, "/health error", {"output", body}, {"status-code", 503});
  writer.ReplyError(503, body);
}

std::unique_ptr<http::RequestSink> Health::StartProbe(const Probe& probe, std::string_view sub_path,
                                                      const http::Request& request,
                                                      http::ResponseWriter& writer) {
  auto sink = std::make_unique<Exchange>();
  if (request.method != "GET") {
    ReplyMethodNotAllowed(writer, "GET");
    return sink;
  }
  auto run = std::make_shared<Run>();
  run->type = probe.type;
  run->path = request.path;
  run->writer = &writer;
  run->alive = sink->alive();
  std::set<std::string> excluded;
  for (auto& [name, value] : ParseQuery(request.query)) {
    if (name == "verbose") run->verbose = true;
    if (name == "exclude" && sub_path.empty() && !value.empty()) excluded.insert(std::move(value));
  }
  for (const Check check : probe.checks) {
    const std::string name(CheckName(check));
    if (!sub_path.empty() && sub_path != name) continue;
    if (excluded.erase(name) == 0) run->checks.push_back(check);
  }
  if (!excluded.empty()) {
    KVORUM_LOG(logger_, kWarn, "some health checks cannot be excluded", {"path", run->path},
               {"missing-health-checks", std::vector<std::string>(excluded.begin(), excluded.end())});
  }
  Advance(std::move(run));
  return sink;
}

void Health::Advance(std::shared_ptr<Run> run) {
  while (run->next < run->checks.size()) {
    const Check check = run->checks[run->next];
    const std::string_view why = WhyItFails(check, member_.health().Current());
    if (why.empty() && (check == Check::kSerializableRead || check == Check::kLinearizableRead)) {
      http::Loop& loop = run->writer->loop();
      return Read(loop, check == Check::kLinearizableRead, [this, run](const absl::Status& status) {
        if (!*run->alive) return;
        Record(*run, status);
        Advance(run);
      });
    }
    Record(*run, why.empty() ? absl::OkStatus() : absl::UnavailableError(std::string(why)));
  }
  AnswerProbe(*run);
}

void Health::Record(Run& run, const absl::Status& result) {
  const std::string name(CheckName(run.checks[run.next++]));
  const std::string type(run.type);
  healthcheck_.With({type, name}).Set(result.ok() ? 1 : 0);
  healthchecks_.With({type, name, result.ok() ? "success" : "error"}).Add();
  if (result.ok()) {
    run.lines += fmt::format("[+]{} ok\n", name);
    return;
  }
  run.failed = true;
  const std::string line = fmt::format("[-]{} failed: {}\n", name, result);
  run.lines += line;
  run.failures += line;
}

/// How far an archive is; it makes no member unwell.
std::string Health::ArchiveLine() const {
  const member::History* const history = member_.history();
  const auto archive = history == nullptr ? std::nullopt : history->archive();
  if (!archive) return "";
  // Anybody may ask here, so the cause is left to the log.
  return fmt::format("{}: {} s behind\n", archive->restorable ? "[+]archive ok" : "[!]archive failing",
                     std::chrono::duration_cast<std::chrono::seconds>(archive->lag).count());
}

void Health::AnswerProbe(Run& run) {
  if (run.failed) {
    KVORUM_LOG(logger_, kError, "Health check error", {"path", run.path}, {"reason", run.failures},
               {"status-code", 503});
    return run.writer->ReplyError(503, run.lines);
  }
  KVORUM_LOG(logger_, kDebug, "Health check OK", {"path", run.path}, {"status-code", 200});
  if (run.verbose) run.lines += ArchiveLine();
  run.writer->Reply(200, {{"content-type", std::string(kTextPlain)}, {"x-content-type-options", "nosniff"}},
                    run.verbose ? run.lines + "ok\n" : "ok\n");
}

}  // namespace kvorum::api_admin
