#include "console/reporter.h"

#include <charconv>
#include <utility>

#include "base/version.h"
#include "fmt/format.h"

namespace kvorum::console {
namespace {

constexpr std::string_view kPath = "/kvorum/report";
constexpr std::string_view kSince = "since=";
constexpr std::chrono::milliseconds kPatience{1500};

int64_t UnixSeconds(WallTime time) {
  return std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count();
}

/// The reports of all members, as they come in.
class Gathering {
 public:
  Gathering(size_t expected, absl::AnyInvocable<void(std::string)> done)
      : expected_(expected), done_(std::move(done)) {}

  void Add(kvorumpb::MemberReport report) {
    {
      absl::MutexLock lock(&mutex_);
      *response_.add_members() = std::move(report);
      if (static_cast<size_t>(response_.members_size()) < expected_) return;
    }
    done_(response_.SerializeAsString());
  }

 private:
  const size_t expected_;
  absl::AnyInvocable<void(std::string)> done_;  // called by whoever comes last
  absl::Mutex mutex_;
  kvorumpb::MembersResponse response_;  // under the mutex until all are there
};

kvorumpb::MemberReport ReadReport(MemberId id, const absl::StatusOr<http::ClientResponse>& response) {
  kvorumpb::MemberReport report;
  if (!response.ok()) {
    report.set_error(std::string(response.status().message()));
  } else if (response->status != 200) {
    report.set_error("kvorum: a member of etcd or of an older release does not report its state");
  } else if (!report.ParseFromString(response->body)) {
    report.Clear();
    report.set_error("kvorum: the member's response cannot be read");
  }
  report.set_id(id.value());
  return report;
}

class IgnoredBody final : public http::RequestSink {
 public:
  void OnData(std::string_view) override {}
  void OnEnd() override {}
  void OnAbort() override {}
};

}  // namespace

class Reporter::PeerHandler final : public http::Handler {
 public:
  PeerHandler(const Reporter* reporter, http::Handler* next) : reporter_(*reporter), next_(*next) {}

  std::vector<std::string> Routes() const override {
    std::vector<std::string> routes = next_.Routes();
    routes.emplace_back(kPath);
    return routes;
  }

  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override {
    if (request.path != kPath) return next_.Start(request, writer);
    int64_t since = 0;
    if (request.query.starts_with(kSince)) {
      const std::string_view number = request.query.substr(kSince.size());
      std::from_chars(number.data(), number.data() + number.size(), since);
    }
    writer.Reply(200, {{"content-type", "application/protobuf"}}, reporter_.Own(since).SerializeAsString());
    return std::make_unique<IgnoredBody>();
  }

 private:
  const Reporter& reporter_;
  http::Handler& next_;
};

Reporter::Reporter(const Options& options)
    : options_(options),
      started_(options.executor->clock().WallNow()),
      sampler_(options.member, options.metrics) {}

void Reporter::Start() {
  options_.executor->Post([this] {
    measured_ = options_.executor->clock().Now();
    sampler_.Take(MeasurementRing::kInterval);  // what happened before the start is no part of the first
    options_.executor->PostAfter(MeasurementRing::kInterval, [this] { Measure(); });
  });
}

void Reporter::Measure() {
  const Clock& clock = options_.executor->clock();
  const MonotonicTime now = clock.Now();
  ring_.Add(UnixSeconds(clock.WallNow()), sampler_.Take(now - std::exchange(measured_, now)));
  options_.executor->PostAfter(MeasurementRing::kInterval, [this] { Measure(); });
}

kvorumpb::MemberReport Reporter::Own(int64_t since_unix_seconds) const {
  member::Member& member = *options_.member;
  const member::MemberStatus status = member.status();
  const backend::Sizes sizes = member.database().sizes();
  kvorumpb::MemberReport report;
  report.set_id(member.id().value());
  report.set_version(std::string(kKvorumVersion));
  report.set_leader(status.leader.value());
  report.set_term(status.term);
  report.set_committed_index(status.committed_index);
  report.set_applied_index(status.applied_index);
  report.set_database_bytes(sizes.total_bytes);
  report.set_database_bytes_in_use(sizes.in_use_bytes);
  report.set_quota_bytes(member.options().quota_bytes);
  report.set_started_unix_seconds(UnixSeconds(started_));
  *report.mutable_measurements() = ring_.Since(since_unix_seconds);
  return report;
}

void Reporter::Report(int64_t since_unix_seconds, absl::AnyInvocable<void(std::string body)> done) {
  const std::vector<cluster::Member> members = options_.member->cluster().members();
  const auto gathering = std::make_shared<Gathering>(members.size(), std::move(done));  // with who is asked
  const MonotonicTime deadline = SystemClock().Now() + kPatience;
  for (const cluster::Member& member : members) {
    if (member.id == options_.member->id() || member.peer_urls.empty()) {
      gathering->Add(Own(since_unix_seconds));
      continue;
    }
    http::ClientRequest request{
        .url = fmt::format("{}{}?{}{}", member.peer_urls[0], kPath, kSince, since_unix_seconds)};
    options_.client->Call(std::move(request), deadline,
                          [gathering, id = member.id](const absl::StatusOr<http::ClientResponse>& response) {
                            gathering->Add(ReadReport(id, response));
                          });
  }
}

std::unique_ptr<http::Handler> Reporter::NewPeerHandler(http::Handler* next) {
  return std::make_unique<PeerHandler>(this, next);
}

}  // namespace kvorum::console
