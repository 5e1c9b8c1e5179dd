#include "api/console/reporter.h"

#include <utility>
#include <vector>

#include "fmt/format.h"
#include "node/health/query_members.h"
#include "node/health/report_format.h"

namespace kvorum::console {
namespace {

constexpr std::chrono::milliseconds kFetchTimeout{1000};

}  // namespace

Reporter::Reporter(const Options& options)
    : options_(options),
      sampler_(options.member, options.metrics),
      timer_(options.executor, MeasurementRing::kInterval, [this] { Measure(); }) {}

void Reporter::Start() {
  options_.executor->Post([this] {
    measured_ = options_.executor->clock().Now();
    sampler_.Take(MeasurementRing::kInterval);  // keeps earlier activity out of the first sample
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
  options_.member->health().Refresh(
      [this, since_unix_seconds, done = std::move(done)](const health::ClusterHealth& health) mutable {
        std::vector<cluster::Member> others;
        for (const health::MemberHealth& peer : health.members) {
          const bool has_measurements =
              peer.report && !peer.peer_urls.empty() && since_unix_seconds < health::kEndOfTime;
          if (has_measurements && peer.id != health.local.id) others.push_back(peer);
        }
        health::QueryMembers<kvorumpb::Measurements>(
            others, options_.quick_executor,
            [&](const cluster::Member& other, auto answered) {
              Fetch(other, since_unix_seconds, std::move(answered));
            },
            [this, since_unix_seconds, view = health::EncodeView(health),
             done = std::move(done)](health::Answers<kvorumpb::Measurements> all) mutable {
              all[options_.member->id()] = Since(since_unix_seconds);
              for (kvorumpb::MemberReport& report : *view.mutable_members()) {
                if (auto& found = all[MemberId(report.id())]; found.ok())
                  *report.mutable_measurements() = *std::move(found);
              }
              done(view.SerializeAsString());
            });
      });
}

void Reporter::Fetch(const cluster::Member& other, int64_t since_unix_seconds,
                     absl::AnyInvocable<void(absl::StatusOr<kvorumpb::Measurements>)> done) const {
  options_.client->Call(
      {.url = other.peer_urls[0],
       .below = fmt::format("{}?since={}", health::kReportPath, since_unix_seconds)},
      options_.client->clock().Now() + kFetchTimeout,
      [done = std::move(done)](const absl::StatusOr<http::ClientResponse>& response) mutable {
        kvorumpb::MemberReport report;
        const bool read = response.ok() && response->status == 200 && report.ParseFromString(response->body);
        done(read ? report.measurements() : kvorumpb::Measurements());
      });
}

}  // namespace kvorum::console
