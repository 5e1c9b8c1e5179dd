#include "cmd/cli/connection.h"

#include "absl/strings/str_join.h"
#include "base/env.h"
#include "base/status.h"
#include "base/thread_executor.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/exit.h"
#include "cmd/cli/terminal.h"
#include "fmt/format.h"
#include "net/grpc/channel.h"

namespace kvorum::cli {
namespace {

/// Exists on a machine where the script of `kvorumutl setup` has run.
constexpr const char* kFileOfSetup = "/etc/kvorum/.kvorum.yaml.setup";

/// Covers only the codes that the client itself produces.
std::string_view NameOf(absl::StatusCode code) {
  return code == absl::StatusCode::kResourceExhausted ? "ResourceExhausted" : "Internal";
}

client::ClusterOptions WithNotices(client::ClusterOptions options) {
  options.on_interruption = [endpoints = absl::StrJoin(options.endpoints, ", ")](const absl::Status& why) {
    // A blocked pipe must delay neither renewals nor the exit, so a thread prints and is never joined.
    static auto* const printer = new ThreadExecutor("notices");
    printer->Post([text = why.ok() ? fmt::format("{} is available again\n", endpoints)
                                   : fmt::format("Warning: {} is unavailable; still trying ({})\n", endpoints,
                                                 why)] { PrintNotice(text); });
  };
  return options;
}

}  // namespace

Connection::Connection(Settings settings)
    : settings_(std::move(settings)), cluster_(client::Cluster::Create(WithNotices(settings_.cluster))) {}

absl::StatusOr<std::unique_ptr<Connection>> Connection::Open(const Settings& settings) {
  auto connection = std::make_unique<Connection>(settings);
  if (settings.cluster.user.empty()) return connection;
  Ending ended;
  connection->cluster_->LogIn([&](const absl::Status& status) { ended.Set(status); });
  const absl::Status login = ended.Wait();
  if (login.ok()) return connection;
  const absl::Status error = connection->Explain(login);
  return ExitWith(kExitBadConnection, MessageView(error), AdviceOf(error));
}

absl::StatusOr<std::unique_ptr<Connection>> Connection::OpenTo(Settings settings, std::string endpoint) {
  settings.cluster.endpoints = {std::move(endpoint)};
  return Open(settings);
}

client::CallOptions Connection::OptionsFor(TimeLimit time_limit, client::Retry retry) const {
  client::CallOptions options{.retry = time_limit == TimeLimit::kRetryForever ? client::Retry::kUntilAnswered
                                                                              : retry};
  if (time_limit != TimeLimit::kNoTimeout) options.timeout = settings_.command_timeout;
  return options;
}

absl::Status Connection::ReadStream(std::string method, std::string request,
                                    std::optional<std::chrono::nanoseconds> timeout,
                                    absl::FunctionRef<void(std::string_view)> on_message) {
  struct State {
    Ending ended;  // set only on the connection's thread, so `on_message` never runs after the return
    std::unique_ptr<grpc::ClientConnection::Stream> stream;
  };
  const auto state = std::make_shared<State>();  // shared with late callbacks
  const auto end = [state](const absl::Status& status) { state->ended.Set(status); };
  grpc::ClientConnection::StreamCallbacks callbacks;
  callbacks.on_message = [state, on_message](std::string_view message) {
    if (!state->ended.IsSet()) on_message(message);
  };
  callbacks.on_end = end;
  auto on_open = [state, request = std::move(request)](auto stream) {
    if (!stream.ok()) return state->ended.Set(stream.status());
    state->stream = *std::move(stream);
    state->stream->Send(request);
    state->stream->HalfClose();
  };
  cluster_->OpenStream(std::move(method), std::move(callbacks), std::move(on_open));
  http::Loop& loop = cluster_->loop();
  if (timeout)
    loop.PostAfter(*timeout, [end] { end(absl::DeadlineExceededError("context deadline exceeded")); });
  const absl::Status status = state->ended.Wait();
  loop.Post([state] { state->stream.reset(); });
  return status.ok() ? status : Explain(status);
}

absl::StatusOr<etcdserverpb::StatusResponse> Connection::ReadStatus() {
  return Read<etcdserverpb::StatusResponse>("/etcdserverpb.Maintenance/Status",
                                            etcdserverpb::StatusRequest());
}

absl::StatusOr<etcdserverpb::MemberListResponse> Connection::ListMembers() {
  return Read<etcdserverpb::MemberListResponse>("/etcdserverpb.Cluster/MemberList",
                                                etcdserverpb::MemberListRequest());
}

absl::StatusOr<etcdserverpb::AlarmResponse> Connection::ListAlarms() {
  return Read<etcdserverpb::AlarmResponse>("/etcdserverpb.Maintenance/Alarm", etcdserverpb::AlarmRequest());
}

client::PairReader Connection::ReadPairs(etcdserverpb::RangeRequest range, TimeLimit time_limit) {
  return client::PairReader(std::make_shared<client::Pages>(
                                cluster_, std::move(range),
                                client::Pages::Options{.call = OptionsFor(time_limit, client::Retry::kYes)}),
                            [this](const absl::Status& status) { return Explain(status); });
}

absl::Status Connection::Explain(const absl::Status& status) const {
  if (HasExitStatus(status)) return status;
  if (client::IsRefusedByEtcd(status)) {
    return ExitWith(kExitError, "this command needs a Kvorum member, but only etcd answered",
                    "Pass the client URL of a Kvorum member in --endpoints.");
  }
  std::string text(status.message());
  // Client-side errors are worded as in the Go client.
  if (text.starts_with("grpc: ")) {
    text = fmt::format("rpc error: code = {} desc = {}", NameOf(status.code()), text.substr(6));
  }
  std::string advice;
  const bool is_unreachable = absl::IsUnavailable(status) && !grpc::WasSent(status);
  if (is_unreachable || absl::IsDeadlineExceeded(status)) {
    advice = fmt::format("{} did not answer in time{}", absl::StrJoin(settings_.cluster.endpoints, ", "),
                         text == "context deadline exceeded" ? "" : ": " + text);
    if (settings_.cluster.tls == nullptr &&
        settings_.cluster.endpoints == client::ClusterOptions().endpoints &&
        PosixEnv().Exists(kFileOfSetup).value_or(false))
      advice += "\nThe member on this machine needs TLS and a login. Run `sudo kvorumctl`, which has both.";
  }
  if (text == "etcdserver: unhealthy cluster") {
    advice =
        "Nothing was changed: too few of the other voters are connected, or they connected only seconds ago. "
        "Run `kvorumctl status` to see which voters are unhealthy. To replace a dead member, remove that "
        "member first.";
  } else if (client::MayHaveHappened(status)) {
    advice += std::string(advice.empty() ? "" : "\n") +
              "The change may have been made anyway. Check before you try again.";
  }
  return ExitWith(kExitError, is_unreachable ? "context deadline exceeded" : text, advice);
}

}  // namespace kvorum::cli
