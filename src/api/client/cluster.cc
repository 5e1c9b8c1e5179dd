#include "api/client/cluster.h"

#include <algorithm>
#include <list>
#include <map>
#include <set>
#include <thread>
#include <utility>

#include "absl/synchronization/notification.h"
#include "base/status.h"
#include "net/grpc/channel.h"
#include "net/http/io/system_loop.h"
#include "proto/rpc.pb.h"

namespace kvorum::client {
namespace {

constexpr std::chrono::milliseconds kInitialBackoff(25);
constexpr std::chrono::milliseconds kMaxBackoff(1000);

/// Shorter interruptions, such as an election or a restart, are not reported.
constexpr std::chrono::seconds kInterruption(3);
constexpr std::chrono::seconds kProbeInterval(3);
/// Users and roles may change again between a login and the request.
constexpr int kMaxLogins = 4;

constexpr std::string_view kAuthIsOff = "authentication is not enabled";
constexpr std::string_view kLearner = "not supported for learner";
constexpr char kAuthenticate[] = "/etcdserverpb.Auth/Authenticate";
constexpr char kUncertain[] = "kvorum/may-have-happened";

/// Errors are matched by text, because their codes and prefixes vary between RPCs and etcd releases.
bool HasText(const absl::Status& status, std::string_view text) { return MessageView(status).contains(text); }

/// Whether a retry may succeed, later or on another member.
bool IsTransient(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kOk:  // the server has ended a stream
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kCancelled:
    case absl::StatusCode::kAborted:
    case absl::StatusCode::kInternal:
      return true;
    case absl::StatusCode::kUnknown:
      return !HasText(status, "permission denied");
    default:
      return HasText(status, kLearner) || HasText(status, "too many requests");
  }
}

/// Whether the member has certainly not executed the request, although the error's code leaves that open.
bool IsRefusal(const absl::Status& status) {
  constexpr std::string_view kRefusals[] = {"etcdserver: no leader",
                                            "etcdserver: unhealthy cluster",
                                            "etcdserver: too many ",
                                            "etcdserver: re-configuration failed",
                                            "etcdserver: not capable",
                                            "etcdserver: unknown method",
                                            "raft proposal dropped",
                                            "auth: ",
                                            "bcrypt: ",
                                            "election: ",
                                            "httpproxy: zero endpoints",
                                            "membership: "};
  const std::string_view text = MessageView(status);
  return std::ranges::any_of(kRefusals, [text](std::string_view start) { return text.starts_with(start); });
}

/// Whether the request may have entered the Raft log despite the error.
bool IsUncertain(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kResourceExhausted:
      return IsResponseTooLarge(status) || HasText(status, "the request was applied");
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kCancelled:
    case absl::StatusCode::kUnknown:
    case absl::StatusCode::kInternal:
      return grpc::WasSent(status) && !grpc::IsUntouched(status);
    default:
      return false;
  }
}

bool MayChangeKeys(std::string_view method) {
  return method.ends_with("/Put") || method.ends_with("/DeleteRange") || method.ends_with("/Txn") ||
         method.ends_with("/LeaseRevoke");
}

/// Whether an etcd member has refused a method that only Kvorum has. A hold is optional, and not worth moving
/// a paged read to a member that may lag.
bool NeedsKvorum(std::string_view method, const absl::Status& status) {
  return IsRefusedByEtcd(status) && method != "/kvorumpb.History/Hold";
}

thread_local bool runs_callbacks = false;

}  // namespace

bool RunsCallbacks() { return runs_callbacks; }

bool IsResponseTooLarge(const absl::Status& status) {
  return HasText(status, "received message larger than max");
}

bool IsTokenError(const absl::Status& status) {
  return HasText(status, "invalid auth token") || HasText(status, "revision of auth store is old") ||
         HasText(status, "revision in header is old") || HasText(status, "etcdserver: user name is empty") ||
         HasText(status, "auth: user name is empty");
}

bool IsRefusedByEtcd(const absl::Status& status) {
  return absl::IsUnimplemented(status) && HasText(status, "unknown service kvorumpb.");
}

bool MayHaveHappened(const absl::Status& status) { return status.GetPayload(kUncertain).has_value(); }

/// All mutable state except `loop` belongs to the loop's thread.
class Cluster::Impl final : public std::enable_shared_from_this<Impl> {
 public:
  using LoginDone = absl::AnyInvocable<void(const absl::Status&)>;

  explicit Impl(ClusterOptions given) : options(std::move(given)), token_(options.token) {}

  static absl::Status Stopped() { return absl::CancelledError("the client was closed"); }
  static absl::Status Marked(absl::Status status, bool uncertain) {
    if (uncertain) status.SetPayload(kUncertain, absl::Cord());
    return status;
  }

  /// One request across all attempts. A request that Stop drops completes with Cancelled.
  struct Request {
    ~Request() {
      if (done) done(Marked(Stopped(), sent && options.retry == Retry::kNo));
    }
    void SetDeadline() {
      const MonotonicTime now = SystemClock().Now();
      deadline = options.timeout < MonotonicTime::max() - now ? now + options.timeout : MonotonicTime::max();
    }
    std::string method;
    std::string body;
    CallOptions options;
    Done done;
    MonotonicTime deadline{};
    std::chrono::nanoseconds backoff = kInitialBackoff;
    int logins = 0;
    size_t learners = 0;      ///< refusals by learners
    size_t etcd_members = 0;  ///< refusals by members that lack the method
    uint64_t failovers = 0;   ///< the client's count before the last attempt
    bool sent = false;        ///< the last attempt awaits a response
  };
  using RequestPtr = std::shared_ptr<Request>;  // shared by the attempts' callbacks

  void Start() {
    runs_callbacks = true;
    grpc::ChannelOptions channel;
    channel.endpoints = options.endpoints;
    channel.tls = options.tls;
    channel.dial_timeout = options.dial_timeout;
    channel.keepalive_time = options.keepalive_time;
    channel.keepalive_timeout = options.keepalive_timeout;
    channel.prefers_serving = true;
    channel.max_receive_bytes = options.max_receive_bytes;
    channel.max_send_bytes = options.max_send_bytes;
    channel.logger = options.logger;
    channel_ = std::make_unique<grpc::Channel>(loop, std::move(channel));
  }

  void End() {
    stopped_ = true;
    for (auto& [id, subscriber] : std::exchange(subscribers_, {})) subscriber.on_stop();
    channel_.reset();
    std::exchange(paused_, {}).clear();
    std::exchange(held_, {}).clear();
    std::exchange(login_waiters_, {}).clear();
  }

  void Begin(const RequestPtr& request) {
    if (stopped_ || holds_.empty() || !MayChangeKeys(request->method)) return Try(request);
    held_.emplace_back(last_hold_, request);
    if (request->deadline == MonotonicTime::max() || request->options.retry == Retry::kUntilAnswered) return;
    loop.PostAt(request->deadline, [this, weak = std::weak_ptr(request)] {
      const RequestPtr due = weak.lock();
      if (due == nullptr ||
          std::erase_if(held_, [&due](const auto& held) { return held.second == due; }) == 0)
        return;
      Finish(*due,
             absl::DeadlineExceededError("the write was not sent, because an earlier watch has not started"));
    });
  }

  HoldId HoldWrites() { return *holds_.insert(++last_hold_).first; }

  void ReleaseWrites(HoldId hold) {
    holds_.erase(hold);
    while (!held_.empty() && (holds_.empty() || held_.front().first < *holds_.begin())) {
      const RequestPtr request = std::move(held_.front().second);
      held_.pop_front();
      Try(request);
    }
  }

  void Try(const RequestPtr& request) {
    if (stopped_) return;
    if (request->method == kAuthenticate) return Send(request);
    WithLogin([self = shared_from_this(), request](const absl::Status& login) {
      if (login.ok()) return self->Send(request);
      if (self->stopped_) return;
      if (request->options.retry != Retry::kUntilAnswered || !self->RetryIfTransient(request, login))
        Finish(*request, login);
    });
  }

  void Open(const std::string& method, grpc::ClientConnection::StreamCallbacks callbacks, OnOpen on_open) {
    if (stopped_) return;
    auto shared = std::make_shared<grpc::ClientConnection::StreamCallbacks>(std::move(callbacks));
    WithLogin([self = shared_from_this(), method, shared,
               on_open = std::move(on_open)](const absl::Status& login) mutable {
      if (!login.ok()) return on_open(login);
      http::Headers metadata = self->Metadata();
      metadata.emplace_back("hasleader", "true");
      on_open(self->channel_->OpenStream(method, std::move(*shared), metadata));
    });
  }

  void LogIn(LoginDone done) {
    if (stopped_) return done(Stopped());
    WithLogin(std::move(done));
  }

  SubscriberId Subscribe(Subscriber subscriber) {
    if (stopped_) {
      subscriber.on_stop();
    } else {
      subscribers_.emplace(++last_subscriber_, std::move(subscriber));
    }
    return last_subscriber_;
  }
  void Unsubscribe(SubscriberId subscriber) {
    subscribers_.erase(subscriber);
    if (subscribers_.empty() && paused_.empty() && !is_interrupted_) NoteContact();
  }
  size_t subscribers() const { return subscribers_.size(); }

  bool Recover(const absl::Status& status) {
    const bool is_token_error = IsTokenError(status);
    if (stopped_ || (is_token_error ? options.user.empty() : !IsTransient(status))) return false;
    is_token_error ? ForgetToken() : FailOver();
    NoteError(status);
    return true;
  }

  void NoteContact() {
    if (interruption_timer_ != 0) loop.CancelTimer(std::exchange(interruption_timer_, 0));
    if (std::exchange(is_interrupted_, false)) options.on_interruption(absl::OkStatus());
  }

  bool IsProbeDue() {
    const MonotonicTime now = loop.clock().Now();
    if (now < next_probe_) return false;
    next_probe_ = now + kProbeInterval;
    return true;
  }

  const ClusterOptions options;
  http::SystemLoop loop{"kvorum-client"};

 private:
  http::Headers Metadata() const {
    http::Headers metadata = {{"client-api-version", "3.7"}};
    if (!token_.empty()) metadata.emplace_back("token", token_);
    return metadata;
  }

  /// Makes the next request log in again.
  void ForgetToken() {
    token_.clear();
    auth_is_off_ = false;
  }

  /// Switches to another member, and moves all streams too, so that one failure is detected only once.
  void FailOver() {
    if (options.endpoints.size() < 2 || channel_->connected_to().empty()) return;
    ++failovers_;
    channel_->TryAnother();
    loop.Post([self = shared_from_this()] {
      for (auto& [id, subscriber] : self->subscribers_) subscriber.on_failover();
    });
  }

  void NoteError(const absl::Status& status) {
    last_error_ = status.ok() ? absl::UnavailableError("the server has ended the stream") : status;
    if (!options.on_interruption || is_interrupted_ || interruption_timer_ != 0) return;
    interruption_timer_ = loop.PostAfter(kInterruption, [this] {
      interruption_timer_ = 0;
      is_interrupted_ = true;
      if (!stopped_) options.on_interruption(last_error_);
    });
  }

  void Send(const RequestPtr& request) {
    request->sent = true;
    request->failovers = failovers_;
    if (request->options.retry == Retry::kUntilAnswered) request->SetDeadline();
    channel_->Unary(
        request->method, request->body, request->deadline,
        [self = shared_from_this(), request](const absl::Status& status, std::string_view response) {
          if (!status.ok()) return self->OnError(request, status);
          if (request->options.retry == Retry::kUntilAnswered) self->NoteContact();
          Finish(*request, std::string(response));
        },
        request->method == kAuthenticate ? http::Headers() : Metadata(), request->options.max_response_bytes);
  }

  /// Whether the server refused to read the request. gRPC has the same error for a response that is too
  /// large, so only the size in the message tells the two apart.
  bool WasTooLargeToReceive(const Request& request, const absl::Status& status) const {
    const size_t size = request.body.size();
    return size <= std::min(options.max_receive_bytes, request.options.max_response_bytes) &&
           HasText(status, "received message larger than max (" + std::to_string(size) + " vs.");
  }

  void OnError(const RequestPtr& request, const absl::Status& status) {
    if (stopped_) return;
    request->sent = false;
    const bool is_token_error = IsTokenError(status) && request->method != kAuthenticate;
    if (is_token_error && !options.user.empty() && ++request->logins <= kMaxLogins) {
      ForgetToken();
      return Try(request);
    }
    if (NeedsKvorum(request->method, status) && ++request->etcd_members < options.endpoints.size()) {
      if (request->failovers == failovers_) FailOver();
      return Try(request);
    }
    const bool by_learner = HasText(status, kLearner);
    const bool uncertain = !by_learner && IsUncertain(status) && !WasTooLargeToReceive(*request, status);
    const bool is_unavailable = grpc::WasSent(status) && absl::IsUnavailable(status);
    if ((by_learner || is_unavailable || absl::IsDeadlineExceeded(status)) &&
        request->failovers == failovers_)
      FailOver();
    // A restored member blocks on an older token until the Raft log reaches the token's index again.
    if (absl::IsDeadlineExceeded(status) && !options.user.empty()) token_.clear();
    const Retry retry = request->options.retry;
    if (retry == Retry::kUntilAnswered) {
      if (is_token_error || !RetryIfTransient(request, status)) Finish(*request, status);
      return;
    }
    const bool may_help = by_learner ? ++request->learners <= 2 * (options.endpoints.size() - 1)
                                     : is_unavailable && (retry == Retry::kYes || !uncertain);
    if (may_help && loop.clock().Now() + request->backoff < request->deadline) return TryLater(request);
    Finish(*request, Marked(status, uncertain && !IsRefusal(status) && retry == Retry::kNo));
  }

  /// Returns false if a retry cannot help, or is no longer wanted.
  bool RetryIfTransient(const RequestPtr& request, const absl::Status& status) {
    if (!IsTransient(status) || (request->options.is_wanted && !request->options.is_wanted())) return false;
    request->logins = 0;
    NoteError(status);
    TryLater(request);
    return true;
  }

  void TryLater(const RequestPtr& request) {
    paused_.insert(request);
    loop.PostAfter(request->backoff, [this, weak = std::weak_ptr(request)] {
      const RequestPtr due = weak.lock();
      if (paused_.erase(due) != 0) Try(due);
    });
    request->backoff = std::min<std::chrono::nanoseconds>(2 * request->backoff, kMaxBackoff);
  }

  static void Finish(Request& request, absl::StatusOr<std::string> result) {
    std::exchange(request.done, nullptr)(std::move(result));
  }

  /// Runs `done` immediately if there is a token, or none is needed.
  void WithLogin(LoginDone done) {
    if (options.user.empty() || !token_.empty() || auth_is_off_) return done(absl::OkStatus());
    login_waiters_.push_back(std::move(done));
    if (login_waiters_.size() > 1) return;
    etcdserverpb::AuthenticateRequest request;
    request.set_name(options.user);
    request.set_password(options.password);
    const RequestPtr login(new Request{.method = kAuthenticate,
                                       .body = request.SerializeAsString(),
                                       .options = {.timeout = options.dial_timeout},
                                       .done = std::bind_front(&Impl::OnLogin, shared_from_this())});
    login->SetDeadline();
    Send(login);
  }

  void OnLogin(const absl::StatusOr<std::string>& encoded) {
    etcdserverpb::AuthenticateResponse response;
    absl::Status result = encoded.status();
    if (encoded.ok() && response.ParseFromString(*encoded)) token_ = response.token();
    // As in etcd's client, credentials are ignored while authentication is off.
    if (HasText(result, kAuthIsOff)) {
      auth_is_off_ = true;
      result = absl::OkStatus();
    }
    for (LoginDone& waiting : std::exchange(login_waiters_, {})) waiting(result);
  }

  std::string token_;
  bool auth_is_off_ = false;
  bool stopped_ = false;
  std::map<SubscriberId, Subscriber> subscribers_;
  SubscriberId last_subscriber_ = 0;
  uint64_t failovers_ = 0;
  MonotonicTime next_probe_{};
  absl::Status last_error_;
  Executor::TimerId interruption_timer_ = 0;  // delays on_interruption
  bool is_interrupted_ = false;
  std::set<HoldId> holds_;
  HoldId last_hold_ = 0;
  std::list<std::pair<HoldId, RequestPtr>> held_;  // each waits for the holds up to that ID
  std::set<RequestPtr> paused_;                    // waiting for a retry
  std::vector<LoginDone> login_waiters_;           // not empty while a login is in flight
  std::unique_ptr<grpc::Channel> channel_;
};

std::shared_ptr<Cluster> Cluster::Create(ClusterOptions options) {
  return std::shared_ptr<Cluster>(new Cluster(std::move(options)));
}

Cluster::Cluster(ClusterOptions options) : impl_(std::make_shared<Impl>(std::move(options))) {
  impl_->loop.Post([impl = impl_] { impl->Start(); });
}

Cluster::~Cluster() { Stop(); }

void Cluster::Stop() {
  if (stopped_.exchange(true)) return;
  if (impl_->loop.InThread()) {
    impl_->End();
    // A thread cannot join itself.
    std::thread([impl = impl_] { impl->loop.Stop(); }).detach();
    return;
  }
  // End must finish first: a stopping loop accepts no tasks, so a watch that a callback starts meanwhile
  // would never be cancelled.
  absl::Notification ended;
  impl_->loop.Post([this, &ended] {
    impl_->End();
    ended.Notify();
  });
  ended.WaitForNotification();
  impl_->loop.Stop();
}

void Cluster::Call(std::string method, std::string request, CallOptions options, Done done) {
  Impl::RequestPtr shared(new Impl::Request{.method = std::move(method),
                                            .body = std::move(request),
                                            .options = std::move(options),
                                            .done = std::move(done)});
  shared->SetDeadline();
  impl_->loop.Post([impl = impl_, shared = std::move(shared)] { impl->Begin(shared); });
}

void Cluster::LogIn(absl::AnyInvocable<void(const absl::Status&)> done) {
  impl_->loop.Post([impl = impl_, done = std::move(done)]() mutable { impl->LogIn(std::move(done)); });
}

void Cluster::OpenStream(std::string method, grpc::ClientConnection::StreamCallbacks callbacks,
                         OnOpen on_open) {
  impl_->loop.Post([impl = impl_, method = std::move(method), callbacks = std::move(callbacks),
                    on_open = std::move(on_open)]() mutable {
    impl->Open(method, std::move(callbacks), std::move(on_open));
  });
}

Cluster::SubscriberId Cluster::Subscribe(Subscriber subscriber) {
  return impl_->Subscribe(std::move(subscriber));
}
void Cluster::Unsubscribe(SubscriberId subscriber) { impl_->Unsubscribe(subscriber); }
size_t Cluster::subscribers() const { return impl_->subscribers(); }
Cluster::HoldId Cluster::HoldWrites() { return impl_->HoldWrites(); }
void Cluster::ReleaseWrites(HoldId hold) { impl_->ReleaseWrites(hold); }
bool Cluster::Recover(const absl::Status& status) { return impl_->Recover(status); }
void Cluster::NoteContact() { impl_->NoteContact(); }
bool Cluster::IsProbeDue() { return impl_->IsProbeDue(); }

http::Loop& Cluster::loop() { return impl_->loop; }
Logger& Cluster::logger() const { return *impl_->options.logger; }

}  // namespace kvorum::client
