#include "api/client/watcher.h"

#include <algorithm>
#include <bit>

#include "fmt/format.h"

namespace kvorum::client {
namespace {

constexpr std::chrono::milliseconds kTick(1000);
/// With many watches, ticks are slower, so that a client asks a hundred times a second at most.
constexpr std::chrono::milliseconds kTickPerStream(10);
constexpr int kMaxBackoffTicks = 8;
/// Old etcd releases report progress even while past events or a compaction error are still pending.
constexpr int kTicksToSettle = 2;
constexpr std::chrono::seconds kProbeTimeout(3);
/// The watch ID in the response to a progress request.
constexpr int64_t kAllWatches = -1;

}  // namespace

absl::Status RefusalOf(const etcdserverpb::WatchResponse& response) {
  if (response.compact_revision() != 0) {
    return absl::OutOfRangeError(
        fmt::format("etcdserver: mvcc: required revision has been compacted: watch from revision {} on",
                    response.compact_revision()));
  }
  if (!response.canceled()) return absl::OkStatus();
  // "rpc error: code = PermissionDenied desc = …"
  const std::string& reason = response.cancel_reason();
  if (reason.contains("ermission")) return absl::PermissionDeniedError(reason);
  if (reason.contains("code = Unavailable")) return absl::UnavailableError(reason);
  return absl::FailedPreconditionError(reason.empty() ? "the server ended the watch" : reason);
}

std::shared_ptr<Watcher> Watcher::Start(std::shared_ptr<Cluster> cluster,
                                        etcdserverpb::WatchCreateRequest request, Callbacks callbacks) {
  auto watcher = std::make_shared<Watcher>(std::move(cluster), std::move(request), std::move(callbacks));
  watcher->cluster_->loop().Post([watcher] { watcher->Begin(); });
  return watcher;
}

void Watcher::Begin() {
  if (ended_) return;
  if (next_ == 0) hold_ = cluster_->HoldWrites();
  ReopenedStream::Callbacks callbacks;
  callbacks.on_open = [this] { return OnOpen(); };
  callbacks.on_message = [this](std::string_view message) { shared_from_this()->OnMessage(message); };
  callbacks.on_end = [this](const absl::Status& status) { shared_from_this()->Fail(status); };
  stream_ = std::make_shared<ReopenedStream>(cluster_, "/etcdserverpb.Watch/Watch", std::move(callbacks));
  stream_->Begin();
  TickLater();
}

void Watcher::RequestProgress() {
  is_progress_wanted_ = true;
  SendProgressRequest();
}

void Watcher::SendProgressRequest() {
  etcdserverpb::WatchRequest request;
  request.mutable_progress_request();
  if (stream_ != nullptr) stream_->Send(request.SerializeAsString());
}

void Watcher::End() {
  ended_ = true;
  cluster_->loop().Post([self = shared_from_this()] {
    if (self->stream_ != nullptr) self->stream_->End();
    self->cluster_->ReleaseWrites(self->hold_);
  });
}

std::string Watcher::OnOpen() {
  quiet_ticks_ = unanswered_ticks_ = 0;
  is_created_ = false;
  if (newest_ != 0) Probe();
  if (last_put_) CheckLastPut();
  etcdserverpb::WatchRequest request;
  *request.mutable_create_request() = request_;
  request.mutable_create_request()->set_start_revision(next_);
  return request.SerializeAsString();
}

void Watcher::OnMessage(std::string_view message) {
  etcdserverpb::WatchResponse response;
  if (!response.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    return Fail(absl::InternalError("the server's response cannot be read"));
  }
  if (ended_ || !IsSameHistory(response.header(), 0)) return;
  unanswered_ticks_ = 0;
  if (!RefusalOf(response).ok()) return OnCanceled(response);
  if (!response.created()) return response.events().empty() ? OnProgress(response) : OnEvents(response);
  was_refused_ = false;
  is_created_ = true;
  quiet_ticks_ = 0;
  // Pins the start revision, so that a failover loses no event.
  if (next_ == 0) next_ = response.header().revision() + 1;
  cluster_->ReleaseWrites(hold_);
}

void Watcher::OnCanceled(etcdserverpb::WatchResponse& response) {
  if (response.compact_revision() != 0 && progress_ >= std::max(next_, response.compact_revision() - 1)) {
    next_ = std::exchange(progress_, 0) + 1;
    return stream_->Reopen();
  }
  absl::Status refusal = RefusalOf(response);
  // etcd 3.4 reports an expired token as "permission denied".
  if (absl::IsPermissionDenied(refusal) && !std::exchange(was_refused_, true))
    refusal = absl::UnauthenticatedError("etcdserver: invalid auth token");
  if (cluster_->Recover(refusal)) return stream_->Reopen();
  if (!ended_.exchange(true)) callbacks_.on_response(response);
  stream_->End();
  cluster_->ReleaseWrites(hold_);
}

void Watcher::OnProgress(etcdserverpb::WatchResponse& response) {
  if (IsSettled()) {
    next_ = std::max(next_, std::min(progress_, response.header().revision()) + 1);
    progress_ = std::max(progress_, response.header().revision());
  }
  if (response.watch_id() != kAllWatches || std::exchange(is_progress_wanted_, false))
    callbacks_.on_response(response);
}

void Watcher::OnEvents(etcdserverpb::WatchResponse& response) {
  quiet_ticks_ = 0;
  // A reopened stream may repeat events that were already delivered.
  auto* events = response.mutable_events();
  events->erase(events->begin(), std::ranges::find_if(*events, [this](const mvccpb::Event& event) {
                  return event.kv().mod_revision() > delivered_;
                }));
  if (events->empty()) return;
  // The header is no use here: etcd sends the store's revision even while older events are pending.
  delivered_ = events->rbegin()->kv().mod_revision();
  next_ = delivered_ + 1;
  progress_ = 0;
  if (const mvccpb::Event& last = *events->rbegin();
      last.type() == mvccpb::Event::PUT && request_.filters().empty())
    last_put_ = Put::Of(last.kv());
  callbacks_.on_response(response);
}

void Watcher::TickLater() {
  const auto tick = std::max(kTick, kTickPerStream * static_cast<int64_t>(cluster_->subscribers()));
  cluster_->loop().PostAfter(tick, [weak = weak_from_this()] {
    if (const auto self = weak.lock(); self != nullptr && !self->ended_) self->Tick();
  });
}

void Watcher::Tick() {
  ++quiet_ticks_;
  if (IsSettled()) {
    // etcd does not answer before the store has reached the watch's start, and its proxy never does.
    const auto unanswered = static_cast<unsigned>(++unanswered_ticks_);
    if (std::has_single_bit(unanswered) || unanswered % kMaxBackoffTicks == 0) SendProgressRequest();
  }
  if (quiet_ticks_ >= kTicksToSettle && !is_probing_ && cluster_->IsProbeDue()) Probe();
  TickLater();
}

bool Watcher::IsSettled() const { return is_created_ && quiet_ticks_ >= kTicksToSettle; }

CallOptions Watcher::ProbeOptions() {
  return {.timeout = kProbeTimeout, .retry = Retry::kUntilAnswered, .is_wanted = [weak = weak_from_this()] {
            const auto self = weak.lock();
            return self != nullptr && !self->ended_;
          }};
}

Watcher::Put Watcher::Put::Of(const mvccpb::KeyValue& pair) {
  return {.key = pair.key(),
          .revision = pair.mod_revision(),
          .value_hash = std::hash<std::string>()(pair.value())};
}

/// A restored cluster may have reached the same revision through different changes.
void Watcher::CheckLastPut() {
  etcdserverpb::RangeRequest request;
  request.set_key(last_put_->key);
  request.set_revision(last_put_->revision);
  cluster_->CallMessage<etcdserverpb::RangeResponse>(
      "/etcdserverpb.KV/Range", request, ProbeOptions(),
      [weak = weak_from_this(), put = *std::exchange(last_put_, std::nullopt)](
          const absl::StatusOr<etcdserverpb::RangeResponse>& found) {
        const auto self = weak.lock();
        if (self == nullptr || !found.ok()) return;
        if (found->kvs().empty() || Put::Of(found->kvs(0)) != put)
          return self->FailAsRestored(fmt::format("revision {} now holds a different change", put.revision));
        if (!self->last_put_) self->last_put_ = put;
      });
}

void Watcher::Probe() {
  if (std::exchange(is_probing_, true)) return;
  etcdserverpb::RangeRequest request;
  request.set_key(request_.key().empty() ? std::string(1, '\0') : request_.key());
  request.set_count_only(true);
  cluster_->CallMessage<etcdserverpb::RangeResponse>(
      "/etcdserverpb.KV/Range", request, ProbeOptions(),
      [weak = weak_from_this(),
       min_revision = newest_](const absl::StatusOr<etcdserverpb::RangeResponse>& found) {
        const auto self = weak.lock();
        if (self == nullptr) return;
        self->is_probing_ = false;
        if (found.ok()) self->IsSameHistory(found->header(), min_revision);
      });
}

bool Watcher::IsSameHistory(const etcdserverpb::ResponseHeader& header, int64_t min_revision) {
  if (cluster_id_ == 0) cluster_id_ = header.cluster_id();
  std::string change;
  if (header.cluster_id() != 0 && header.cluster_id() != cluster_id_) {
    change = fmt::format("its ID was {:x} and is {:x}", cluster_id_, header.cluster_id());
  } else if (header.revision() < min_revision) {
    change = fmt::format("its revision was {} and is {}", min_revision, header.revision());
  }
  newest_ = std::max(newest_, header.revision());
  if (!change.empty()) FailAsRestored(change);
  return change.empty();
}

void Watcher::FailAsRestored(std::string_view evidence) {
  Fail(absl::OutOfRangeError(
      fmt::format("the cluster was restored or replaced: {}; read the keys again", evidence)));
}

void Watcher::Fail(const absl::Status& status) {
  if (!ended_.exchange(true)) callbacks_.on_error(status);
  stream_->End();
  cluster_->ReleaseWrites(hold_);
}

}  // namespace kvorum::client
