#include "api/client/renewer.h"

#include <algorithm>
#include <utility>

namespace kvorum::client {
namespace {

/// How long one member may take for the renewal of a lease.
std::chrono::nanoseconds RenewalTimeout(std::chrono::nanoseconds ttl) {
  return std::clamp<std::chrono::nanoseconds>(ttl / 6, std::chrono::seconds(1), std::chrono::seconds(3));
}

}  // namespace

Renewer::Renewer(std::shared_ptr<Cluster> cluster, int64_t id, MonotonicTime until, Callbacks callbacks)
    : cluster_(std::move(cluster)),
      id_(id),
      callbacks_(std::move(callbacks)),
      until_(until),
      timeout_(RenewalTimeout(until - SystemClock().Now())) {}

std::shared_ptr<Renewer> Renewer::Start(std::shared_ptr<Cluster> cluster, int64_t id, MonotonicTime until,
                                        Callbacks callbacks) {
  auto renewer = std::make_shared<Renewer>(std::move(cluster), id, until, std::move(callbacks));
  renewer->cluster_->loop().Post([renewer] { renewer->Begin(); });
  return renewer;
}

void Renewer::Begin() {
  if (ended_) return;
  ReopenedStream::Callbacks callbacks;
  callbacks.on_open = [this] { return StartRenewal(); };
  callbacks.on_message = [this](std::string_view message) { shared_from_this()->OnResponse(message); };
  callbacks.on_end = [this](const absl::Status& status) { shared_from_this()->Lose(status); };
  stream_ =
      std::make_shared<ReopenedStream>(cluster_, "/etcdserverpb.Lease/LeaseKeepAlive", std::move(callbacks));
  AwaitExpiry();
  stream_->Begin();
}

void Renewer::End() {
  ended_ = true;
  cluster_->loop().Post([self = shared_from_this()] {
    if (self->stream_ == nullptr) return;
    self->stream_->End();
    self->cluster_->loop().CancelTimer(self->expiry_timer_);
  });
}

std::string Renewer::StartRenewal() {
  send_time_ = SystemClock().Now();
  Schedule(send_time_ + timeout_, &Renewer::OnTimeout);
  etcdserverpb::LeaseKeepAliveRequest request;
  request.set_id(id_);
  return request.SerializeAsString();
}

void Renewer::OnResponse(std::string_view message) {
  etcdserverpb::LeaseKeepAliveResponse response;
  if (!response.ParseFromArray(message.data(), static_cast<int>(message.size())) || ended_) return;
  if (response.ttl() <= 0) return Lose(absl::NotFoundError("etcdserver: requested lease not found"));
  const std::chrono::nanoseconds ttl = LeaseTime(response.ttl());
  until_ = send_time_ + ttl;
  timeout_ = RenewalTimeout(ttl);
  AwaitExpiry();
  Schedule(send_time_ + ttl / 3, &Renewer::Renew);
  if (callbacks_.on_renewed) callbacks_.on_renewed(response);
}

void Renewer::Schedule(MonotonicTime time, void (Renewer::*step)()) {
  cluster_->loop().PostAt(time, [weak = weak_from_this(), steps = ++steps_, step] {
    const auto self = weak.lock();
    if (self != nullptr && !self->ended_ && steps == self->steps_) ((*self).*step)();
  });
}

void Renewer::Renew() { stream_->Send(StartRenewal()); }

void Renewer::OnTimeout() {
  // Back off: all members may be slow or down.
  timeout_ = std::min(2 * timeout_, 4 * RenewalTimeout(until_.load() - send_time_));
  stream_->Break(absl::DeadlineExceededError("the member did not respond to a lease renewal"));
}

void Renewer::AwaitExpiry() {
  cluster_->loop().CancelTimer(expiry_timer_);
  expiry_timer_ = cluster_->loop().PostAt(until_.load(), [weak = weak_from_this()] {
    if (const auto self = weak.lock())
      self->Lose(absl::DeadlineExceededError("the lease was not renewed in time"));
  });
}

void Renewer::Lose(const absl::Status& why) {
  if (ended_.exchange(true)) return;
  stream_->End();
  callbacks_.on_lost(why);
}

}  // namespace kvorum::client
