#include "console/reporter.h"

#include <map>
#include <memory>
#include <utility>

#include "fmt/format.h"
#include "health/report_format.h"

namespace kvorum::console {
namespace {

constexpr std::chrono::milliseconds kPatience{1500};

/// Collects the members' measurements while the poller asks for their state.
class Gathering {
 public:
  Gathering(const health::HealthPoller* health, size_t expected, absl::AnyInvocable<void(std::string)> done)
      : health_(*health), done_(std::move(done)), missing_(expected) {}

  /// The last call answers.
  void Add(MemberId id, kvorumpb::Measurements measurements) {
    absl::ReleasableMutexLock lock(&mutex_);
    measurements_[id] = std::move(measurements);
    if (--missing_ > 0) return;
    const health::ClusterHealth health = health_.Current();
    kvorumpb::MembersResponse response;
    response.set_quorum(static_cast<int32_t>(health.quorum()));
    response.set_failure_tolerance(health.FailureTolerance());
    response.set_is_paused(health.is_paused);
    response.set_runs_itself(health.abilities_in_use.contains(cluster::kAutopilot));
    for (const health::MemberHealth& member : health.members) {
      kvorumpb::MemberReport& report = *response.add_members() = health::EncodeReport(member);
      report.set_may_stop(health.MayStop(member));
      if (member.report) *report.mutable_measurements() = std::move(measurements_[member.id]);
    }
    lock.Release();
    done_(response.SerializeAsString());
  }

 private:
  const health::HealthPoller& health_;
  absl::AnyInvocable<void(std::string)> done_;
  absl::Mutex mutex_;
  size_t missing_ ABSL_GUARDED_BY(mutex_);
  std::map<MemberId, kvorumpb::Measurements> measurements_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

Reporter::Reporter(const Options& options)
    : options_(options),
      sampler_(options.member, options.metrics),
      timer_(options.executor, MeasurementRing::kInterval, [this] { Measure(); }) {}

void Reporter::Start() {
  options_.executor->Post([this] {
    measured_ = options_.executor->clock().Now();
    sampler_.Take(MeasurementRing::kInterval);  // what happened before the start is no part of the first
    timer_.Start();
  });
}

void Reporter::Measure() {
  const Clock& clock = options_.executor->clock();
  const MonotonicTime now = clock.Now();
  ring_.Add(std::chrono::floor<std::chrono::seconds>(clock.WallNow().time_since_epoch()).count(),
            sampler_.Take(now - std::exchange(measured_, now)));
}

void Reporter::Report(int64_t since_unix_seconds, absl::AnyInvocable<void(std::string body)> done) {
  member::Member& member = *options_.member;
  std::vector<cluster::Member> others = member.cluster().members();
  std::erase_if(others,
                [&](const cluster::Member& one) { return one.id == member.id() || one.peer_urls.empty(); });
  // Shared with the questions.
  const auto gathering = std::make_shared<Gathering>(&member.health(), others.size() + 1, std::move(done));
  member.health().Poll(kPatience, std::nullopt, [this, gathering, since_unix_seconds] {
    gathering->Add(options_.member->id(), Since(since_unix_seconds));
  });
  for (const cluster::Member& other : others) {
    http::ClientRequest request{.url = other.peer_urls[0],
                                .below = fmt::format("{}?since={}", health::kReportPath, since_unix_seconds)};
    options_.client->Call(std::move(request), SystemClock().Now() + kPatience,
                          [gathering, id = other.id](const absl::StatusOr<http::ClientResponse>& response) {
                            kvorumpb::MemberReport report;
                            const bool read = response.ok() && response->status == 200 &&
                                              report.ParseFromString(response->body);
                            gathering->Add(id, read ? report.measurements() : kvorumpb::Measurements());
                          });
  }
}

}  // namespace kvorum::console
