#include <algorithm>
#include <charconv>
#include <utility>

#include "base/alive.h"
#include "base/status.h"
#include "fmt/format.h"
#include "net/http/route_table.h"
#include "node/health/report_format.h"
#include "node/member/errors.h"
#include "node/member/observation.h"
#include "node/peer/calls.h"
#include "node/peer/calls_format.h"
#include "node/peer/stop_turn.h"
#include "store/cluster/members_json.h"

namespace kvorum::peer {
namespace {

constexpr size_t kMaxBodyBytes = 64 << 10;
constexpr std::string_view kPromotePrefix = "/members/promote/";
constexpr std::string_view kPlain = "text/plain; charset=utf-8";

struct Response {
  int status = 200;
  http::Headers headers;
  std::string body;
};

/// Go's plain error.
Response Error(int status, std::string_view text) {
  return {.status = status,
          .headers = {{"content-type", std::string(kPlain)}, {"x-content-type-options", "nosniff"}},
          .body = std::string(text) + "\n"};
}

/// The way back to whoever asked, for answers from any thread.
class WayBack {
 public:
  WayBack(http::ResponseWriter& writer, Alive::Handle alive)
      : writer_(&writer), loop_(&writer.loop()), alive_(std::move(alive)) {}

  http::Loop& loop() const { return *loop_; }
  void Send(Response answer) const {
    loop_->Post([writer = writer_, alive = alive_, answer = std::move(answer)]() mutable {
      if (alive) writer->Reply(answer.status, std::move(answer.headers), answer.body);
    });
  }

 private:
  http::ResponseWriter* writer_;
  http::Loop* loop_;
  Alive::Handle alive_;  // of the sink
};

/// Collects a body and hands it on with the way back.
class Sink final : public http::RequestSink {
 public:
  using Handle = absl::AnyInvocable<void(const std::string& body, const WayBack& back)>;
  Sink(http::ResponseWriter& writer, Handle handle)
      : body_(http::CollectBody(writer, kMaxBodyBytes,
                                [handle = std::move(handle), back = WayBack(writer, alive_.handle())](
                                    const std::string& body) mutable { handle(body, back); })) {}

  void OnData(std::string_view data) override { body_->OnData(data); }
  void OnEnd() override { body_->OnEnd(); }
  void OnAbort() override {
    alive_.End();
    body_->OnAbort();
  }

 private:
  Alive alive_;
  const std::unique_ptr<http::RequestSink> body_;
};

class CallsHandler final : public http::Handler {
 public:
  CallsHandler(member::Member* member, Logger* logger, http::RootCheck check_root,
               MeasurementsSince measurements, StopTurn* stop_turn)
      : member_(*member),
        logger_(*logger),
        check_root_(std::move(check_root)),
        measurements_(std::move(measurements)),
        stop_turn_(stop_turn),
        cluster_id_(cluster::IdText(member->cluster_id().value())) {
    // etcd would act on a shadow's wrong hash, and a joining member on a shadow's stale list.
    const bool is_trusted = member->profile().is_data_trusted();
    routes_.Add("/members", {"GET", is_trusted ? &CallsHandler::Members : &CallsHandler::RefuseAsShadow});
    routes_.Add("/members/hashkv",
                {"GET", is_trusted ? &CallsHandler::HashKv : &CallsHandler::RefuseAsShadow});
    routes_.Add(fmt::format("{}*", kPromotePrefix),
                {"POST", member->profile().affects_cluster() ? &CallsHandler::Promote
                                                             : &CallsHandler::RefuseAsShadow});
    routes_.Add("/leases", {"POST", &CallsHandler::Renew});
    routes_.Add(std::string(kRenewalsPath), {"POST", &CallsHandler::RenewBatch});
    routes_.Add("/leases/internal", {"POST", &CallsHandler::TimeToLive});
    routes_.Add("/downgrade/enabled", {"GET", &CallsHandler::DowngradeEnabled});
    routes_.Add(std::string(health::kReportPath), {"GET", &CallsHandler::Report});
    routes_.Add(std::string(kDefragmentPath), {"POST", &CallsHandler::Defragment});
    if (stop_turn_ == nullptr) return;
    routes_.Add(std::string(kStopTurnPath), {"POST", &CallsHandler::RequestStopTurn});
    routes_.Add(std::string(kStoppingPath), {"GET", &CallsHandler::Stopping});
  }

  std::vector<std::string> Routes() const override { return routes_.Patterns(); }

  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override {
    return std::make_unique<Sink>(writer, [this, &request](const std::string& body, const WayBack& back) {
      Handle(request, body, back);
    });
  }

 private:
  struct Route {
    std::string_view method;
    void (CallsHandler::*answer)(const http::Request& request, const std::string& body, const WayBack& back);
  };

  void Handle(const http::Request& request, const std::string& body, const WayBack& back) {
    const Route* route = routes_.Find(request.path);
    if (route == nullptr) return back.Send(Error(404, "404 page not found"));
    if (request.method != route->method) {
      Response answer = Error(405, "Method Not Allowed");
      if (!request.path.starts_with("/leases"))
        answer.headers.emplace_back("allow", route->method);  // as etcd
      return back.Send(std::move(answer));
    }
    const std::string_view* cluster = request.Find("x-etcd-cluster-id");
    if (cluster != nullptr && !cluster->empty() && *cluster != cluster_id_) {
      return back.Send(Error(412, "cluster ID mismatch"));
    }
    (this->*route->answer)(request, body, back);
  }

  void Members(const http::Request&, const std::string&, const WayBack& back) {
    back.Send(Json(cluster::MembersToJson(member_.cluster().members())));
  }

  void RefuseAsShadow(const http::Request&, const std::string&, const WayBack& back) {
    back.Send(WithClusterId(Error(503, "this member is a Kvorum shadow; ask a voter")));
  }

  MonotonicTime Deadline(const WayBack& back) const {
    return back.loop().clock().Now() + member_.options().request_timeout();
  }

  Response WithClusterId(Response answer) const {
    answer.headers.emplace_back("x-etcd-cluster-id", cluster_id_);
    return answer;
  }
  Response Json(std::string body) const {
    return WithClusterId({.headers = {{"content-type", "application/json"}}, .body = std::move(body)});
  }
  static Response Protobuf(std::string body) {
    return {.headers = {{"content-type", "application/protobuf"}}, .body = std::move(body)};
  }

  void Promote(const http::Request& request, const std::string&, const WayBack& back) {
    const std::string_view id_text = request.path.substr(kPromotePrefix.size());
    uint64_t id = 0;
    const auto [end, error] = std::from_chars(id_text.data(), id_text.data() + id_text.size(), id);
    if (error != std::errc() || end != id_text.data() + id_text.size()) {
      return back.Send(WithClusterId(Error(404, fmt::format("member {} not found in cluster", id_text))));
    }
    http::CheckRoot(check_root_, request, back.loop(), [this, id, back](http::RootVerdict verdict) {
      if (verdict == http::RootVerdict::kUnknown)
        return back.Send(Error(408, MessageView(member::TimeoutError())));
      if (verdict != http::RootVerdict::kDenied) return PromoteNow(id, back);
      member_.membership().CheckPromotion(MemberId(id), [this, back](const absl::Status& status) {
        back.Send(WithClusterId(status.ok() ? Error(401, kPromotionNeedsRoot) : PromoteError(status)));
      });
    });
  }

  void PromoteNow(uint64_t id, const WayBack& back) {
    member_.membership().Promote(
        MemberId(id), Deadline(back),
        [this, id, back](const absl::StatusOr<std::vector<cluster::Member>>& members) {
          if (members.ok()) return back.Send(Json(cluster::MembersToJson(*members)));
          KVORUM_LOG(logger_, kWarn, "failed to promote a member", LogField::Id("member-id", id),
                     {"error", members.status()});
          back.Send(WithClusterId(PromoteError(members.status())));
        });
  }

  static Response PromoteError(const absl::Status& status) {
    const std::string_view text = MessageView(status);
    if (text == "membership: ID not found") return Error(404, text);
    if (text == "membership: can only promote a learner member" ||
        text == "etcdserver: can only promote a learner member which is in sync with leader") {
      return Error(412, text);
    }
    return {.status = 500,
            .headers = {{"content-type", "application/json"}},
            .body = R"({"message":"Internal Server Error"})"};
  }

  void HashKv(const http::Request&, const std::string& body, const WayBack& back) {
    const absl::StatusOr<int64_t> revision = HashRequestFromJson(body);
    if (!revision.ok()) return back.Send(Error(400, "error unmarshalling request"));
    member_.database().HashKv(*revision, [this, back](const absl::StatusOr<mvcc::HashResult>& hash) {
      back.Send(hash.ok() ? Json(HashResultToJson(*hash)) : Error(400, MessageView(hash.status())));
    });
  }

  /// Only a leader renews; one that is not must not ask the next.
  void Renew(const http::Request&, const std::string& body, const WayBack& back) {
    const absl::StatusOr<LeaseId> id = ParseRenewal(body);
    if (!id.ok()) return back.Send(Error(400, "error unmarshalling request"));
    if (!member_.status().is_leader) return back.Send(LeaseError(lease::NotPrimaryError(), 400));
    member_.leases().Renew(*id, [id = *id, back](const absl::StatusOr<int64_t>& ttl) {
      if (!ttl.ok()) return back.Send(LeaseError(ttl.status(), 400));
      back.Send(Protobuf(EncodeRenewed({.id = id, .ttl_seconds = *ttl})));
    });
  }

  void RenewBatch(const http::Request&, const std::string& body, const WayBack& back) {
    const absl::StatusOr<std::vector<int64_t>> numbers = ParseNumbers(body);
    if (!numbers.ok()) return back.Send(Error(400, "error unmarshalling request"));
    if (!member_.status().is_leader) return back.Send(Error(503, MessageView(lease::NotPrimaryError())));
    std::vector<LeaseId> ids;
    ids.reserve(numbers->size());
    for (const int64_t number : *numbers) ids.emplace_back(number);
    member_.leases().RenewAsLeader(std::move(ids), [back](const absl::StatusOr<std::vector<int64_t>>& ttls) {
      if (!ttls.ok()) return back.Send(Error(503, MessageView(ttls.status())));
      back.Send({.headers = {{"content-type", "application/octet-stream"}}, .body = EncodeNumbers(*ttls)});
    });
  }

  void TimeToLive(const http::Request&, const std::string& body, const WayBack& back) {
    const absl::StatusOr<LeaseQuestion> question = ParseLeaseQuestion(body);
    if (!question.ok()) return back.Send(Error(400, "error unmarshalling request"));
    // Not even that a lease is unknown: its grant may not be applied here yet.
    if (!member_.status().is_leader) return back.Send(LeaseError(lease::NotPrimaryError(), 500));
    member_.leases().TimeToLive(question->id, question->with_keys,
                                [back](const absl::StatusOr<lease::LeaseView>& view) {
                                  if (!view.ok()) return back.Send(LeaseError(view.status(), 500));
                                  back.Send(Protobuf(EncodeLeaseView(*view)));
                                });
  }

  static Response LeaseError(const absl::Status& status, int otherwise) {
    if (status == lease::NotFoundError()) return Error(404, MessageView(status));
    if (status == member::TimeoutError()) {
      return Error(408, "waiting for node to catch up its applied index has timed out");
    }
    return Error(otherwise, MessageView(status));
  }

  void DowngradeEnabled(const http::Request&, const std::string&, const WayBack& back) {
    member_.reads().Confirm(Deadline(back), [this, back](const absl::Status& status) {
      if (!status.ok()) {
        return back.Send(WithClusterId(Error(500, fmt::format("failed linearized read: {}", status))));
      }
      const bool enabled = member_.cluster().downgrade().enabled;
      back.Send(
          WithClusterId({.headers = {{"content-type", "text/plain"}}, .body = enabled ? "true" : "false"}));
    });
  }

  void Report(const http::Request& request, const std::string&, const WayBack& back) {
    constexpr std::string_view kSince = "since=";
    int64_t since = 0;
    if (request.query.starts_with(kSince)) {
      std::from_chars(request.query.data() + kSince.size(), request.query.data() + request.query.size(),
                      since);
    }
    health::MemberHealth self;
    self.id = member_.id();
    self.versions = member::VersionsOf(member_);
    self.report = member_.health().Current().local.report;
    self.report->data_summary = member::DescribeData(member_);
    kvorumpb::MemberReport report = health::EncodeReport(self);
    if (measurements_) *report.mutable_measurements() = measurements_(since);
    back.Send(Protobuf(report.SerializeAsString()));
  }

  void Defragment(const http::Request& request, const std::string&, const WayBack& back) {
    if (!member_.options().profile.maintains_space &&
        member_.cluster().settings().Number(settings::kAutoMaintenance) == 0)
      return back.Send(Error(404, "404 page not found"));
    if (request.Find("x-etcd-cluster-id") == nullptr) return back.Send(Error(412, "cluster ID mismatch"));
    if (member_.condition().is_defragmenting)
      return back.Send(Error(409, "a defragmentation is already running"));
    member_.database().Defragment([back](const absl::Status& status) {
      back.Send(status.ok() ? Response() : Error(500, MessageView(status)));
    });
  }

  void RequestStopTurn(const http::Request&, const std::string&, const WayBack& back) {
    stop_turn_->Request([back](bool is_granted) {
      back.Send(is_granted ? Response() : Error(409, "quorum depends on this member"));
    });
  }

  void Stopping(const http::Request&, const std::string&, const WayBack& back) {
    back.Send(Json(stop_turn_->IsClaimed() ? "true" : "false"));
  }

  member::Member& member_;
  Logger& logger_;
  const http::RootCheck check_root_;
  const MeasurementsSince measurements_;
  StopTurn* const stop_turn_;
  const std::string cluster_id_;
  http::RouteTable<Route> routes_;
};

}  // namespace

std::unique_ptr<http::Handler> NewCallsHandler(member::Member* member, Logger* logger,
                                               http::RootCheck check_root, MeasurementsSince measurements,
                                               StopTurn* stop_turn) {
  return std::make_unique<CallsHandler>(member, logger, std::move(check_root), std::move(measurements),
                                        stop_turn);
}

}  // namespace kvorum::peer
