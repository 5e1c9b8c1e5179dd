#include "api/v3/stream.h"

#include "api/v3/errors.h"
#include "net/admission/client.h"

namespace kvorum::api_v3 {

constexpr int kMaxTicksWithoutLeader = 3;
constexpr size_t kFreeBytes = 1 << 10;

bool LacksMemoryForUnread(const grpc::StreamWriter& writer, size_t waiting_bytes) {
  admission::Client* const client = writer.info().client();
  const bool is_little = writer.buffered() + waiting_bytes <= 2 * http::ResponseWriter::kHighWater;
  if (is_little || client == nullptr || client->Fits(waiting_bytes + http::ResponseWriter::kHighWater))
    return false;
  client->CountRefusal();
  return true;
}

LeaderGuard::LeaderGuard(Core* core, grpc::StreamWriter* writer, absl::AnyInvocable<void()> lost)
    : core_(core), loop_(writer->loop()), lost_(std::move(lost)) {
  const std::string_view* wanted = writer->info().Find("hasleader");
  // Whoever uses a replica cannot tell that it is cut off, and may not have thought of it.
  const member::Member& member = core->member();
  const bool is_replica = member.serves() && member.cluster().local_role() == cluster::Role::kLearner;
  if (is_replica || (wanted != nullptr && *wanted == "true")) Arm();
}

LeaderGuard::~LeaderGuard() {
  if (armed_) loop_.CancelTimer(timer_);
}

void LeaderGuard::Arm() {
  armed_ = true;
  timer_ = loop_.PostAfter(core_->member().options().election_timeout, [this] { Tick(); });
}

void LeaderGuard::Tick() {
  armed_ = false;
  const bool has_leader = core_->member().status().leader != MemberId(0);
  ticks_without_leader_ = has_leader ? 0 : ticks_without_leader_ + 1;
  if (ticks_without_leader_ >= kMaxTicksWithoutLeader) {
    auto lost = std::move(lost_);
    lost();
    return;
  }
  Arm();
}

void GuardedStream::OnMessage(std::string_view message) {
  if (handler_ != nullptr) return handler_->OnMessage(message);
  waiting_bytes_ += message.size();
  // The first message is a part of the stream's fixed cost, so that a lease renewal is never refused.
  if (!waiting_.empty() || message.size() > kFreeBytes) {
    const auto bytes = static_cast<ptrdiff_t>(sizeof(std::string) + message.size());
    if (!writer_.Keep(bytes)) return Finish(StreamOverloadError());
    kept_bytes_ += bytes;
  }
  waiting_.emplace_back(message);
  Begin();
}

void GuardedStream::OnHalfClose() {
  if (handler_ != nullptr) return handler_->OnHalfClose();
  half_closed_ = true;
  Begin();
}

void GuardedStream::OnCancel() {
  ended_ = true;
  if (handler_ != nullptr) handler_->OnCancel();
}

void GuardedStream::Begin() {
  if (std::exchange(begun_, true)) return;
  if (!core_->gate().IsAhead(writer_.info())) return Admit();
  core_->member().reads().ConfirmOn(writer_.loop(), core_->Deadline(writer_.info(), core_->Now()),
                                    [this, alive = alive_.handle()](const absl::Status& status) {
                                      if (!alive || ended_) return;
                                      status.ok() ? Admit() : Finish(ToClientError(status));
                                    });
}

void GuardedStream::Admit() {
  const absl::Status admitted = core_->admission().AdmitUser(writer_.info(), audience_, waiting_bytes_);
  if (!admitted.ok()) {
    core_->auditor().Record(writer_.info(), waiting_.empty() ? "" : waiting_.front(),
                            ToClientError(admitted));
    return Finish(ToClientError(admitted));
  }
  writer_.Keep(-std::exchange(kept_bytes_, 0));
  handler_ = make_();
  const Alive::Handle alive = alive_.handle();
  for (const std::string& message : std::exchange(waiting_, {})) {
    handler_->OnMessage(message);
    if (!alive) return;
  }
  if (half_closed_) handler_->OnHalfClose();
}

void GuardedStream::Finish(const absl::Status& status) {
  ended_ = true;
  writer_.Finish(status);
}

}  // namespace kvorum::api_v3
