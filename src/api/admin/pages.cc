#include "api/admin/pages.h"

#include <sys/resource.h>

#include <algorithm>
#include <cctype>
#include <optional>

#include "api/admin/exchange.h"
#include "api/admin/gzip.h"
#include "base/version.h"
#include "boost/json/parse.hpp"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "net/http/text.h"
#include "store/cluster/version.h"

namespace kvorum::api_admin {
namespace {

bool AllowGet(const http::Request& request, http::ResponseWriter& writer) {
  if (request.method == "GET") return true;
  ReplyMethodNotAllowed(writer, "GET");
  return false;
}

std::string JsonStrings(const std::vector<std::string>& texts) {
  std::vector<std::string> quoted;
  for (const std::string& text : texts) quoted.push_back(JsonString(text));
  return fmt::format("[{}]", fmt::join(quoted, ","));
}

std::optional<LogLevel> ParseLevel(std::string_view text) {
  static constexpr std::pair<std::string_view, LogLevel> kLevels[] = {
      {"debug", LogLevel::kDebug},  {"info", LogLevel::kInfo},   {"warn", LogLevel::kWarn},
      {"warning", LogLevel::kWarn}, {"error", LogLevel::kError}, {"panic", LogLevel::kPanic},
      {"fatal", LogLevel::kFatal}};
  const std::string lower = http::LowerCase(text);
  for (const auto& [name, level] : kLevels) {
    if (name == lower) return level;
  }
  return std::nullopt;
}

/// The member "Level" (in any case, as Go's decoder has it) of a JSON object; null where the body is none.
std::optional<std::string> LevelOf(std::string_view body) {
  boost::system::error_code error;
  const boost::json::value value = boost::json::parse({body.data(), body.size()}, error);
  if (error || !value.is_object()) return std::nullopt;
  for (const auto& member : value.get_object()) {
    if (http::LowerCase({member.key().data(), member.key().size()}) != "level") continue;
    if (!member.value().is_string()) return std::nullopt;
    return std::string(member.value().get_string());
  }
  return "";
}

bool AcceptsGzip(const http::Request& request) {
  const std::string_view* accepted = request.Find("accept-encoding");
  if (accepted == nullptr) return false;
  for (std::string_view rest = *accepted; !rest.empty();) {
    const size_t end = std::min(rest.find(','), rest.size());
    std::string_view item = rest.substr(0, end);
    rest.remove_prefix(std::min(end + 1, rest.size()));
    item.remove_prefix(std::min(item.find_first_not_of(" \t"), item.size()));
    if (item.substr(0, 4) == "gzip") return item.find("q=0") == std::string_view::npos;
  }
  return false;
}

}  // namespace

void ServeVersion(member::Member& member, std::string_view release, std::string_view more,
                  const http::Request& request, http::ResponseWriter& writer) {
  if (!AllowGet(request, writer)) return;
  const std::string cluster = member.cluster().version();
  const std::string storage = cluster::StorageVersionOf(cluster);
  writer.Reply(
      200, {{"content-type", "application/json"}},
      fmt::format(R"({{"etcdserver":"{}","etcdcluster":"{}","storage":"{}"{}}})", release,
                  cluster.empty() ? "not_decided" : cluster, storage.empty() ? "unknown" : storage, more));
}

MetricsPage::MetricsPage(metrics::Registry* registry)
    : registry_(*registry),
      in_flight_(registry->NewGauge("promhttp_metric_handler_requests_in_flight",
                                    "Current number of scrapes being served.")),
      ok_(registry
              ->NewCounterFamily("promhttp_metric_handler_requests_total",
                                 "Total number of scrapes by HTTP status code.", {"code"})
              .With({"200"})) {
  auto& requests = registry->NewCounterFamily("promhttp_metric_handler_requests_total", "", {"code"});
  requests.With({"500"});
  requests.With({"503"});
}

void MetricsPage::Serve(const http::Request& request, http::ResponseWriter& writer) {
  in_flight_.Add(1);
  const std::string text = registry_.Text();
  http::Headers headers = {{"content-type", "text/plain; version=0.0.4; charset=utf-8"}};
  if (AcceptsGzip(request)) {
    headers.emplace_back("content-encoding", "gzip");
    writer.Reply(200, std::move(headers), Gzip(text));
  } else {
    writer.Reply(200, std::move(headers), text);
  }
  ok_.Add();
  in_flight_.Add(-1);
}

namespace {

std::string RaftStatusJson(const raft::Status& status) {
  std::vector<std::string> progress;
  progress.reserve(status.progress.size());
  for (const auto& [id, peer] : status.progress) {
    progress.push_back(fmt::format(R"("{:x}":{{"match":{},"next":{},"state":"{}"}})", id.value(),
                                   peer.match.value(), peer.next.value(),
                                   raft::ProgressStateName(peer.state)));
  }
  return fmt::format(
      R"({{"id":"{:x}","term":{},"vote":"{:x}","commit":{},"lead":"{:x}","raftState":"{}","applied":{},)"
      R"("progress":{{{}}},"leadtransferee":"{:x}"}})",
      status.id.value(), status.hard_state.term.value(), status.hard_state.vote.value(),
      status.hard_state.commit.value(), status.soft_state.lead.value(),
      raft::RoleName(status.soft_state.role), status.applied.value(), fmt::join(progress, ","),
      status.lead_transferee.value());
}

void ReplyWithVars(const HandlerOptions& options, const absl::StatusOr<raft::Status>& status,
                   http::ResponseWriter& writer) {
  if (!status.ok()) return writer.ReplyError(503, std::string(status.status().message()));
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  writer.Reply(200, {{"content-type", "application/json; charset=utf-8"}},
               fmt::format("{{\n\"cmdline\": {},\n\"file_descriptor_limit\": {},\n\"raft.status\": {}\n}}\n",
                           JsonStrings(options.command_line), files.rlim_cur, RaftStatusJson(*status)));
}

}  // namespace

std::unique_ptr<http::RequestSink> ServeVars(const HandlerOptions& options, const http::Request& request,
                                             http::ResponseWriter& writer) {
  auto sink = std::make_unique<Exchange>();
  if (!AllowGet(request, writer)) return sink;
  options.member->GetRaftStatus([&options, &writer, &loop = writer.loop(),
                                 alive = sink->alive()](absl::StatusOr<raft::Status> status) mutable {
    loop.Post([&options, &writer, alive = std::move(alive), status = std::move(status)] {
      if (alive) ReplyWithVars(options, status, writer);
    });
  });
  return sink;
}

namespace {

class LogLevelSink final : public http::RequestSink {
 public:
  LogLevelSink(const HandlerOptions& options, const http::Request& request, http::ResponseWriter& writer)
      : options_(options),
        writer_(writer),
        body_(http::CollectBody(writer, kMaxBody, [this, &request](std::string body) {
          http::CheckRoot(options_.check_root, request, writer_.loop(),
                          [this, alive = alive_.handle(), body = std::move(body)](http::RootVerdict verdict) {
                            if (alive) Answer(verdict, body);
                          });
        })) {}

  void OnData(std::string_view data) override { body_->OnData(data); }
  void OnEnd() override { body_->OnEnd(); }
  void OnAbort() override {
    alive_.End();
    body_->OnAbort();
  }

 private:
  static constexpr size_t kMaxBody = 4096;

  void Answer(http::RootVerdict verdict, const std::string& body) {
    if (verdict == http::RootVerdict::kDenied)
      return ReplyJsonError(writer_, 401, "Insufficient credentials");
    if (verdict == http::RootVerdict::kUnknown) return ReplyJsonError(writer_, 503, "Try again");
    if (const absl::Status admitted = writer_.Admit(verdict == http::RootVerdict::kRoot, body.size());
        !admitted.ok())
      return ReplyJsonError(writer_, 429, std::string(admitted.message()));
    const std::optional<std::string> text = LevelOf(body);
    if (!text.has_value()) return ReplyJsonError(writer_, 400, "Invalid json body");
    const std::optional<LogLevel> level = ParseLevel(*text);
    if (!level.has_value()) return ReplyJsonError(writer_, 400, fmt::format("Invalid log level {}", *text));
    options_.set_log_level(*level);
    KVORUM_LOG(*options_.logger, kInfo, "changed the log level", {"level", http::LowerCase(*text)});
    writer_.SendOnlyHead(204, {});
  }

  const HandlerOptions& options_;
  http::ResponseWriter& writer_;
  Alive alive_;
  const std::unique_ptr<http::RequestSink> body_;
};

}  // namespace

std::unique_ptr<http::RequestSink> ServeLogLevel(const HandlerOptions& options, const http::Request& request,
                                                 http::ResponseWriter& writer) {
  if (request.method != "PUT") {
    ReplyMethodNotAllowed(writer, "PUT");
    return std::make_unique<Exchange>();
  }
  if (options.open_passage) options.open_passage(request, request.path, writer);
  return std::make_unique<LogLevelSink>(options, request, writer);
}

}  // namespace kvorum::api_admin
