#include "node/peer/calls.h"

#include <algorithm>
#include <atomic>
#include <charconv>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/status.h"
#include "fmt/format.h"
#include "node/health/report_format.h"
#include "node/member/errors.h"
#include "node/peer/calls_format.h"
#include "store/cluster/members_json.h"
#include "store/mvcc/types.h"

namespace kvorum::peer {
namespace {

using http::ClientRequest;
using http::ClientResponse;

constexpr std::string_view kJson = "application/json";
constexpr std::string_view kProtobuf = "application/protobuf";

/// An answer that says nothing about what was asked: the next URL may do better.
absl::Status NoAnswer(std::string text) { return absl::UnavailableError(text); }

absl::Status UnexpectedStatus(const ClientResponse& response) {
  return NoAnswer(
      fmt::format("unexpected http status {}: {}", response.status, response.body.substr(0, 256)));
}

/// The member cannot answer right now. A new connection for the next attempt would only add to its load.
bool IsBusy(const ClientResponse& response) {
  return response.status == 408 || response.status == 500 || response.status == 503;
}

/// What is unreadable is no answer.
template <typename T>
absl::StatusOr<T> Readable(absl::StatusOr<T> parsed) {
  if (!parsed.ok()) return NoAnswer(std::string(parsed.status().message()));
  return parsed;
}

/// One question, asked at one URL after the other until there is an answer. Owned by its callbacks.
template <typename T>
struct Question {
  http::Client* client = nullptr;
  Logger* logger = nullptr;
  member::PeerCalls::Urls urls;
  ClientRequest request;  ///< without its URL
  MonotonicTime deadline;
  std::function<absl::StatusOr<T>(ClientResponse& response)> read;
  member::PeerCalls::Done<T> done;
  size_t next = 0;
  absl::Status last = absl::UnavailableError("the member has no peer URL");
};

template <typename T>
void Ask(std::shared_ptr<Question<T>> question) {
  Question<T>& q = *question;
  if (q.next == q.urls.size()) return q.done(q.last);
  ClientRequest request = q.request;
  request.url = q.urls[q.next];
  // A URL that hangs leaves time for those after it.
  const MonotonicTime now = q.client->clock().Now();
  const auto left = static_cast<int64_t>(q.urls.size() - q.next++);
  const MonotonicTime deadline = now + std::max(q.deadline - now, MonotonicTime::duration(0)) / left;
  http::Client& client = *q.client;
  client.Call(std::move(request), deadline,
              [question = std::move(question)](absl::StatusOr<ClientResponse> response) mutable {
                Question<T>& asked = *question;
                absl::StatusOr<T> answer = response.ok() ? asked.read(*response) : response.status();
                const bool none = absl::IsUnavailable(answer.status()) || !response.ok();
                if (!none || absl::IsCancelled(answer.status())) return asked.done(std::move(answer));
                KVORUM_LOG(*asked.logger, kDebug, "the member did not respond",
                           {"url", asked.urls[asked.next - 1] + asked.request.below},
                           {"error", answer.status()});
                // The connections may lead to a stranger. After a timeout, the client decides about them.
                if (response.ok() ? !IsBusy(*response) : !absl::IsDeadlineExceeded(response.status()))
                  asked.client->CloseIdle(asked.urls[asked.next - 1]);
                asked.last = answer.status();
                Ask(std::move(question));
              });
}

class Calls final : public member::PeerCalls {
 public:
  Calls(http::Client* client, Logger* logger, ClusterId cluster, JoinSecrets secrets,
        std::vector<http::Client*> for_client_urls)
      : client_(client),
        logger_(logger),
        cluster_(cluster),
        secrets_(std::move(secrets)),
        for_client_urls_(std::move(for_client_urls)) {}

  void RenewLease(Urls urls, LeaseId id, MonotonicTime deadline, Done<int64_t> done) override {
    Start<int64_t>(std::move(urls), Post("/leases", EncodeRenewal(id)), deadline, std::move(done),
                   [id](const ClientResponse& response) -> absl::StatusOr<int64_t> {
                     KVORUM_RETURN_IF_ERROR(CheckLeaseStatus(response));
                     KVORUM_ASSIGN_OR_RETURN(const Renewed renewed, Readable(ParseRenewed(response.body)));
                     if (renewed.id != id) return NoAnswer("lease: renew id mismatch");
                     return renewed.ttl_seconds;
                   });
  }

  void RenewLeases(Urls urls, const std::vector<LeaseId>& ids, MonotonicTime deadline,
                   Done<std::vector<int64_t>> done) override {
    std::vector<int64_t> numbers;
    numbers.reserve(ids.size());
    for (const LeaseId id : ids) numbers.push_back(id.value());
    Start<std::vector<int64_t>>(
        std::move(urls),
        {.method = "POST", .body = EncodeNumbers(numbers), .below = std::string(kRenewalsPath)}, deadline,
        std::move(done),
        [count = ids.size()](const ClientResponse& response) -> absl::StatusOr<std::vector<int64_t>> {
          if (response.status == 404) return absl::UnimplementedError("the leader renews one lease per call");
          if (response.status != 200) return UnexpectedStatus(response);
          KVORUM_ASSIGN_OR_RETURN(std::vector<int64_t> ttls, Readable(ParseNumbers(response.body)));
          if (ttls.size() != count) return NoAnswer("the response has the wrong number of lease renewals");
          return ttls;
        });
  }

  void LeaseTimeToLive(Urls urls, LeaseId id, bool with_keys, MonotonicTime deadline,
                       Done<lease::LeaseView> done) override {
    const std::string body = EncodeLeaseQuestion({.id = id, .with_keys = with_keys});
    Start<lease::LeaseView>(std::move(urls), Post("/leases/internal", body), deadline, std::move(done),
                            [id](const ClientResponse& response) -> absl::StatusOr<lease::LeaseView> {
                              KVORUM_RETURN_IF_ERROR(CheckLeaseStatus(response));
                              KVORUM_ASSIGN_OR_RETURN(lease::LeaseView view,
                                                      Readable(ParseLeaseView(response.body)));
                              if (view.id != id) return NoAnswer("lease: TTL id mismatch");
                              return view;
                            });
  }

  void PromoteMember(Urls urls, MemberId id, MonotonicTime deadline,
                     Done<std::vector<cluster::Member>> done) override {
    ClientRequest request = {.method = "POST", .below = fmt::format("/members/promote/{}", id.value())};
    Start<std::vector<cluster::Member>>(
        std::move(urls), std::move(request), deadline, std::move(done),
        [](const ClientResponse& response) -> absl::StatusOr<std::vector<cluster::Member>> {
          KVORUM_RETURN_IF_ERROR(CheckPromoteStatus(response));
          return Readable(cluster::MembersFromJson(response.body));
        });
  }

  void HashKv(Urls urls, ClusterId cluster, int64_t revision, MonotonicTime deadline,
              Done<mvcc::HashResult> done) override {
    ClientRequest request = {.body = HashRequestToJson(revision), .below = "/members/hashkv"};
    request.headers = {{"content-type", std::string(kJson)},
                       {"x-etcd-cluster-id", cluster::IdText(cluster.value())}};
    Start<mvcc::HashResult>(std::move(urls), std::move(request), deadline, std::move(done),
                            [revision](const ClientResponse& response) -> absl::StatusOr<mvcc::HashResult> {
                              KVORUM_RETURN_IF_ERROR(CheckHashStatus(response));
                              return Readable(HashResultFromJson(response.body, revision));
                            });
  }

  void Members(Urls urls, MonotonicTime deadline, Done<member::PeerMembers> done) override {
    Start<member::PeerMembers>(std::move(urls), {.below = "/members"}, deadline, std::move(done),
                               &ReadMembers);
  }

  void Versions(Urls urls, MonotonicTime deadline, Done<member::PeerVersions> done) override {
    Start<member::PeerVersions>(
        std::move(urls), {.below = "/version"}, deadline, std::move(done),
        [](const ClientResponse& response) -> absl::StatusOr<member::PeerVersions> {
          if (response.status == 503)
            return absl::AbortedError(absl::StripAsciiWhitespace(response.body.substr(0, 1024)));
          if (response.status != 200) return UnexpectedStatus(response);
          return Readable(VersionsFromJson(response.body));
        });
  }

  void Report(Urls urls, MonotonicTime deadline, Done<health::Report> done) override {
    Start<health::Report>(
        std::move(urls), {.below = fmt::format("{}?since={}", health::kReportPath, health::kEndOfTime)},
        deadline, std::move(done), [](const ClientResponse& response) -> absl::StatusOr<health::Report> {
          if (response.status == 412)
            return absl::FailedPreconditionError("a member of another cluster responds at this peer URL");
          if (response.status == 503) return UnexpectedStatus(response);  // it is starting
          if (response.status != 200) return member::NoReportError();
          kvorumpb::MemberReport report;
          if (!report.ParseFromString(response.body)) {
            return NoAnswer("kvorum: the member's response cannot be read");
          }
          return health::DecodeReport(report);
        });
  }

  void EtcdMetrics(Urls client_urls, MemberId id, MonotonicTime deadline, Done<std::string> done) override {
    if (for_client_urls_.empty()) return PeerCalls::EtcdMetrics({}, id, deadline, std::move(done));
    FetchMetrics(for_client_urls_.size(), std::move(client_urls), id, deadline, std::move(done));
  }

  void Disconnect(const Urls& urls) override {
    for (const std::string& url : urls) client_->CloseIdle(url);
  }

  void DowngradeEnabled(Urls urls, MonotonicTime deadline, Done<bool> done) override {
    Start<bool>(std::move(urls), {.below = "/downgrade/enabled"}, deadline, std::move(done),
                [](const ClientResponse& response) -> absl::StatusOr<bool> {
                  // Releases that know no downgrade do not know the path.
                  if (response.status == 404) return false;
                  if (response.status != 200) return UnexpectedStatus(response);
                  if (response.body != "true" && response.body != "false") {
                    return NoAnswer("the response is neither true nor false");
                  }
                  return response.body == "true";
                });
  }

  void Greet(std::string url, const member::Greeting& own, MonotonicTime deadline,
             Done<member::Greeting> done) override {
    ClientRequest request = Post(std::string(kGreetPath), EncodeGreeting(own));
    request.headers.emplace_back(kProofHeader, secrets_.Prove(request.body, ""));
    auto read = [secrets = secrets_,
                 sent = request.body](const ClientResponse& response) -> absl::StatusOr<member::Greeting> {
      if (response.status == 404) return absl::UnimplementedError("that machine was not started with --join");
      if (response.status != 200 && response.status != 401) return UnexpectedStatus(response);
      const std::string* const proof = response.Find(kProofHeader);
      if (proof == nullptr || !secrets.Accepts(*proof, sent, response.body))
        return absl::PermissionDeniedError(
            "the join secrets differ, or only one of the two machines has --join-secret-file");
      return Readable(DecodeGreeting(response.body));
    };
    Start<member::Greeting>({std::move(url)}, std::move(request), deadline, std::move(done), std::move(read));
  }

  void Defragment(Urls urls, MonotonicTime deadline, Done<bool> done) override {
    Start<bool>(std::move(urls), Post(std::string(kDefragmentPath), ""), deadline, std::move(done),
                [](const ClientResponse& response) -> absl::StatusOr<bool> {
                  if (response.status != 200)
                    return absl::InternalError(UnexpectedStatus(response).message());
                  return true;
                });
  }

 private:
  static ClientRequest Post(std::string path, std::string body) {
    return {.method = "POST",
            .headers = {{"content-type", std::string(kProtobuf)}},
            .body = std::move(body),
            .below = std::move(path)};
  }

  template <typename T, typename Read>
  void Start(Urls urls, ClientRequest request, MonotonicTime deadline, Done<T> done, Read read) {
    const auto names_cluster = [](const auto& header) { return header.first == "x-etcd-cluster-id"; };
    if (cluster_ != ClusterId(0) && std::ranges::none_of(request.headers, names_cluster)) {
      request.headers.emplace_back("x-etcd-cluster-id", cluster::IdText(cluster_.value()));
    }
    // Each route has its own few connections, so that a storm of one kind of call delays no other kind.
    // member::RenewalForwarder limits single renewals, and needs more connections to a distant leader.
    if (request.below != "/leases")
      request.lane = request.below.substr(0, request.below.find_first_of("?0123456789"));
    auto question = std::make_shared<Question<T>>();
    question->client = client_;
    question->logger = logger_;
    question->urls = std::move(urls);
    question->request = std::move(request);
    question->deadline = deadline;
    question->read = std::move(read);
    question->done = std::move(done);
    Ask(std::move(question));
  }

  /// Tries up to `attempts` clients, beginning with the one that has worked last.
  void FetchMetrics(size_t attempts, Urls urls, MemberId id, MonotonicTime deadline, Done<std::string> done) {
    const size_t index =
        (working_client_.load() + for_client_urls_.size() - attempts) % for_client_urls_.size();
    auto question = std::make_shared<Question<std::string>>();
    question->client = for_client_urls_[index];
    question->logger = logger_;
    question->urls = urls;
    question->request = {.below = "/metrics"};
    question->deadline = deadline;
    question->read = [id](ClientResponse& response) -> absl::StatusOr<std::string> {
      if (response.status != 200)
        return NoAnswer(fmt::format("/metrics returned status {}", response.status));
      // A client URL such as http://localhost:2379 leads to a different member from each machine.
      if (!absl::StrContains(response.body, fmt::format("etcd_server_id{{server_id=\"{:x}\"}}", id.value())))
        return NoAnswer("a different server responds at the member's client URL");
      return std::move(response.body);
    };
    question->done = [this, index, attempts, urls = std::move(urls), id, deadline,
                      done = std::move(done)](absl::StatusOr<std::string> metrics) mutable {
      if (metrics.ok()) working_client_.store(index);
      if (!absl::IsUnavailable(metrics.status()) || attempts == 1) return done(std::move(metrics));
      FetchMetrics(attempts - 1, std::move(urls), id, deadline, std::move(done));
    };
    Ask(std::move(question));
  }

  static absl::Status CheckLeaseStatus(const ClientResponse& response) {
    if (response.status == 200) return absl::OkStatus();
    if (response.status == 404) return lease::NotFoundError();
    if (response.status == 408) return member::AppliedWaitTimeoutError();
    return NoAnswer(fmt::format("lease: unknown error({})", response.body.substr(0, 256)));
  }

  static absl::Status CheckPromoteStatus(const ClientResponse& response) {
    if (response.status == 200) return absl::OkStatus();
    if (response.status == 404) return absl::NotFoundError("membership: ID not found");
    if (response.status == 408) return member::TimeoutError();
    if (response.status == 401 && response.body.starts_with(kPromotionNeedsRoot)) {
      return absl::UnauthenticatedError(std::string(kPromotionNeedsRoot));
    }
    for (const std::string_view text :
         {"etcdserver: can only promote a learner member which is in sync with leader",
          "membership: can only promote a learner member"}) {
      if (response.status == 412 && response.body.find(text) != std::string::npos) {
        return absl::FailedPreconditionError(absl::string_view(text.data(), text.size()));
      }
    }
    return NoAnswer(fmt::format("member promote: unknown error({})", response.body.substr(0, 256)));
  }

  static absl::Status CheckHashStatus(const ClientResponse& response) {
    if (response.status == 200) return absl::OkStatus();
    for (const absl::Status& error : {mvcc::CompactedError(), mvcc::FutureRevisionError()}) {
      if (response.status == 400 && response.body.find(std::string(error.message())) != std::string::npos) {
        return error;
      }
    }
    if (response.status == 412 && response.body.find("cluster ID mismatch") != std::string::npos) {
      return absl::FailedPreconditionError("cluster ID mismatch");
    }
    return UnexpectedStatus(response);
  }

  static absl::StatusOr<member::PeerMembers> ReadMembers(const ClientResponse& response) {
    if (response.status != 200) return UnexpectedStatus(response);
    const std::string* id = response.Find("x-etcd-cluster-id");
    if (id == nullptr) return NoAnswer("the response has no cluster ID");
    uint64_t number = 0;
    const auto [end, error] = std::from_chars(id->data(), id->data() + id->size(), number, 16);
    if (error != std::errc() || end != id->data() + id->size()) {
      return NoAnswer("the response has a malformed cluster ID");
    }
    KVORUM_ASSIGN_OR_RETURN(std::vector<cluster::Member> members,
                            Readable(cluster::MembersFromJson(response.body)));
    return member::PeerMembers{.cluster_id = ClusterId(number), .members = std::move(members)};
  }

  http::Client* const client_;
  Logger* const logger_;
  const ClusterId cluster_;
  const JoinSecrets secrets_;
  const std::vector<http::Client*> for_client_urls_;
  std::atomic<size_t> working_client_{0};
};

}  // namespace

std::unique_ptr<member::PeerCalls> NewCalls(http::Client* client, Logger* logger, ClusterId cluster,
                                            JoinSecrets secrets, std::vector<http::Client*> for_client_urls) {
  return std::make_unique<Calls>(client, logger, cluster, std::move(secrets), std::move(for_client_urls));
}

}  // namespace kvorum::peer
