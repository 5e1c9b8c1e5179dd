#include "client/cluster.h"

#include <algorithm>
#include <map>
#include <set>
#include <thread>
#include <utility>

#include "absl/synchronization/notification.h"
#include "grpc/channel.h"
#include "http/io/system_loop.h"
#include "proto/rpc.pb.h"

namespace kvorum::client {
namespace {

constexpr std::chrono::milliseconds kFirstPause(25);
constexpr std::chrono::milliseconds kLongestPause(1000);

/// Shorter interruptions, such as an election or a restart, are not reported.
constexpr std::chrono::seconds kInterruption(3);
constexpr std::chrono::seconds kProbeInterval(3);
/// Users and roles may change again between a login and the request.
constexpr int kMostLogins = 4;

constexpr std::string_view kAuthIsOff = "authentication is not enabled";
constexpr std::string_view kLearner = "not supported for learner";
constexpr char kAuthenticate[] = "/etcdserverpb.Auth/Authenticate";
constexpr char kUncertain[] = "kvorum/may-have-happened";

/// Errors are matched by text, because their codes and prefixes vary between RPCs and etcd releases.
bool Says(const absl::Status& status, std::string_view text) {
  return std::string_view(status.message().data(), status.message().size()).find(text) !=
         std::string_view::npos;
}

/// Whether a retry may succeed, later or on another member.
bool IsPassing(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kOk:  // the server has ended a stream
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kCancelled:
    case absl::StatusCode::kAborted:
    case absl::StatusCode::kInternal:
      return true;
    case absl::StatusCode::kUnknown:
      return !Says(status, "permission denied");
    default:
      return Says(status, kLearner) || Says(status, "too many requests");
  }
}

/// Whether the request may have entered the Raft log despite the error.
bool IsUncertain(const absl::Status& status) {
  switch (status.code()) {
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

thread_local bool runs_callbacks = false;

}  // namespace

bool RunsCallbacks() { return runs_callbacks; }

bool IsTooLong(const absl::Status& status) { return Says(status, "received message larger than max"); }

bool IsForLogin(const absl::Status& status) {
  return Says(status, "invalid auth token") || Says(status, "revision of auth store is old") ||
         Says(status, "revision in header is old") || Says(status, "etcdserver: user name is empty") ||
         Says(status, "auth: user name is empty");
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
      if (done) done(Marked(Stopped(), sent && options.repeat == Repeat::kNo));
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
    std::chrono::nanoseconds pause = kFirstPause;
    int logins = 0;
    size_t learners = 0;  ///< refusals by learners
    uint64_t moves = 0;   ///< the client's count before the last attempt
    bool sent = false;    ///< the last attempt awaits a response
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
    channel.max_receive_bytes = options.max_receive_bytes;
    channel.max_send_bytes = options.max_send_bytes;
    channel.logger = options.logger;
    channel_ = std::make_unique<grpc::Channel>(loop, std::move(channel));
  }

  void End() {
    stopped_ = true;
    for (auto& [id, follower] : std::exchange(followers_, {})) follower.on_stop();
    channel_.reset();
    std::exchange(paused_, {}).clear();
    std::exchange(for_login_, {}).clear();
  }

  void Try(const RequestPtr& request) {
    if (stopped_) return;
    if (request->method == kAuthenticate) return Send(request);
    WithLogin([self = shared_from_this(), request](const absl::Status& login) {
      if (login.ok()) return self->Send(request);
      if (self->stopped_) return;
      if (request->options.repeat != Repeat::kUntilAnswered || !self->Insist(request, login))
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

  FollowerId Follow(Follower follower) {
    if (stopped_) {
      follower.on_stop();
    } else {
      followers_.emplace(++last_follower_, std::move(follower));
    }
    return last_follower_;
  }
  void Unfollow(FollowerId follower) {
    followers_.erase(follower);
    if (followers_.empty() && paused_.empty() && !is_interrupted_) NoteContact();
  }
  size_t followers() const { return followers_.size(); }

  bool Recover(const absl::Status& status) {
    const bool for_login = IsForLogin(status);
    if (stopped_ || (for_login ? options.user.empty() : !IsPassing(status))) return false;
    for_login ? ForgetToken() : Move();
    NoteTrouble(status);
    return true;
  }

  void NoteContact() {
    if (trouble_timer_ != 0) loop.CancelTimer(std::exchange(trouble_timer_, 0));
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
  void Move() {
    if (options.endpoints.size() < 2 || channel_->connected_to().empty()) return;
    ++moves_;
    channel_->TryAnother();
    loop.Post([self = shared_from_this()] {
      for (auto& [id, follower] : self->followers_) follower.on_move();
    });
  }

  void NoteTrouble(const absl::Status& status) {
    trouble_ = status.ok() ? absl::UnavailableError("the server has ended the stream") : status;
    if (!options.on_interruption || is_interrupted_ || trouble_timer_ != 0) return;
    trouble_timer_ = loop.PostAfter(kInterruption, [this] {
      trouble_timer_ = 0;
      is_interrupted_ = true;
      if (!stopped_) options.on_interruption(trouble_);
    });
  }

  void Send(const RequestPtr& request) {
    request->sent = true;
    request->moves = moves_;
    if (request->options.repeat == Repeat::kUntilAnswered) request->SetDeadline();
    channel_->Unary(
        request->method, request->body, request->deadline,
        [self = shared_from_this(), request](const absl::Status& status, std::string_view response) {
          if (!status.ok()) return self->OnError(request, status);
          if (request->options.repeat == Repeat::kUntilAnswered) self->NoteContact();
          Finish(*request, std::string(response));
        },
        request->method == kAuthenticate ? http::Headers() : Metadata(), request->options.max_response_bytes);
  }

  void OnError(const RequestPtr& request, const absl::Status& status) {
    if (stopped_) return;
    request->sent = false;
    const bool for_login = IsForLogin(status) && request->method != kAuthenticate;
    if (for_login && !options.user.empty() && ++request->logins <= kMostLogins) {
      ForgetToken();
      return Try(request);
    }
    const bool by_learner = Says(status, kLearner);
    const bool uncertain = !by_learner && IsUncertain(status);
    const bool is_away = grpc::WasSent(status) && absl::IsUnavailable(status);
    if ((by_learner || is_away || absl::IsDeadlineExceeded(status)) && request->moves == moves_) Move();
    // A restored member blocks on an older token until the Raft log reaches the token's index again.
    if (absl::IsDeadlineExceeded(status) && !options.user.empty()) token_.clear();
    const Repeat repeat = request->options.repeat;
    if (repeat == Repeat::kUntilAnswered) {
      if (for_login || !Insist(request, status)) Finish(*request, status);
      return;
    }
    const bool may_help = by_learner ? ++request->learners <= 2 * (options.endpoints.size() - 1)
                                     : is_away && (repeat == Repeat::kYes || !uncertain);
    if (may_help && loop.clock().Now() + request->pause < request->deadline) return TryLater(request);
    Finish(*request, Marked(status, uncertain && repeat == Repeat::kNo));
  }

  /// Returns false if a retry cannot help, or is no longer wanted.
  bool Insist(const RequestPtr& request, const absl::Status& status) {
    if (!IsPassing(status) || (request->options.is_wanted && !request->options.is_wanted())) return false;
    request->logins = 0;
    NoteTrouble(status);
    TryLater(request);
    return true;
  }

  void TryLater(const RequestPtr& request) {
    paused_.insert(request);
    loop.PostAfter(request->pause, [this, weak = std::weak_ptr(request)] {
      const RequestPtr due = weak.lock();
      if (paused_.erase(due) != 0) Try(due);
    });
    request->pause = std::min<std::chrono::nanoseconds>(2 * request->pause, kLongestPause);
  }

  static void Finish(Request& request, absl::StatusOr<std::string> result) {
    std::exchange(request.done, nullptr)(std::move(result));
  }

  /// Runs `done` immediately if there is a token, or none is needed.
  void WithLogin(LoginDone done) {
    if (options.user.empty() || !token_.empty() || auth_is_off_) return done(absl::OkStatus());
    for_login_.push_back(std::move(done));
    if (for_login_.size() > 1) return;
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
    if (Says(result, kAuthIsOff)) {
      auth_is_off_ = true;
      result = absl::OkStatus();
    }
    for (LoginDone& waiting : std::exchange(for_login_, {})) waiting(result);
  }

  std::string token_;
  bool auth_is_off_ = false;
  bool stopped_ = false;
  std::map<FollowerId, Follower> followers_;
  FollowerId last_follower_ = 0;
  uint64_t moves_ = 0;
  MonotonicTime next_probe_{};
  absl::Status trouble_;
  Executor::TimerId trouble_timer_ = 0;  // delays on_interruption
  bool is_interrupted_ = false;
  std::set<RequestPtr> paused_;       // waiting for a retry
  std::vector<LoginDone> for_login_;  // not empty while a login is in flight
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
  impl_->loop.Post([impl = impl_, shared = std::move(shared)] { impl->Try(shared); });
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

Cluster::FollowerId Cluster::Follow(Follower follower) { return impl_->Follow(std::move(follower)); }
void Cluster::Unfollow(FollowerId follower) { impl_->Unfollow(follower); }
size_t Cluster::followers() const { return impl_->followers(); }
bool Cluster::Recover(const absl::Status& status) { return impl_->Recover(status); }
void Cluster::NoteContact() { impl_->NoteContact(); }
bool Cluster::IsProbeDue() { return impl_->IsProbeDue(); }

http::Loop& Cluster::loop() { return impl_->loop; }
Logger& Cluster::logger() const { return *impl_->options.logger; }

}  // namespace kvorum::client
