#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "api/v3/core.h"
#include "base/alive.h"

namespace kvorum::api_v3 {

/// Cuts a stream whose client sent `hasleader` after three election time-outs in a row without a leader
/// (docs/internals/etcd/v3-api.md, "Metadata"). On the stream's loop only.
class LeaderGuard {
 public:
  /// `lost` may destroy this.
  LeaderGuard(Core* core, grpc::StreamWriter* writer, absl::AnyInvocable<void()> lost);
  ~LeaderGuard();

 private:
  void Arm();
  void Tick();

  Core* const core_;
  http::Loop& loop_;
  absl::AnyInvocable<void()> lost_;
  bool armed_ = false;
  Executor::TimerId timer_ = 0;
  int ticks_without_leader_ = 0;
};

/// Counts the messages of a stream as they pass.
class StreamCounter {
 public:
  StreamCounter(Core* core, MethodStats* stats) : core_(core), stats_(stats) {}
  void Received(size_t bytes) {
    stats_->received->Add();
    core_->metrics().client_received_bytes().Add(bytes);
  }
  void Sent(size_t bytes, uint64_t messages = 1) {
    stats_->sent->Add(messages);
    core_->metrics().client_sent_bytes().Add(bytes);
  }

 private:
  Core* core_;
  MethodStats* stats_;
};

/// A stream that begins while authentication is on: its handler is made when the method is found to be for
/// the caller, and gets what came until then.
class GuardedStream final : public grpc::StreamHandler {
 public:
  using Make = std::function<std::unique_ptr<grpc::StreamHandler>()>;
  GuardedStream(Core* core, Audience audience, grpc::StreamWriter* writer, Make make)
      : core_(core), audience_(audience), writer_(*writer), make_(std::move(make)) {}

  void OnMessage(std::string_view message) override;
  void OnHalfClose() override;
  void OnCancel() override;
  void OnWritable() override {
    if (handler_ != nullptr) handler_->OnWritable();
  }

 private:
  /// These may end the stream, and this with it.
  void Begin();
  void Admit();
  void Finish(const absl::Status& status);

  Core* const core_;
  const Audience audience_;
  grpc::StreamWriter& writer_;
  const Make make_;
  std::unique_ptr<grpc::StreamHandler> handler_;
  std::vector<std::string> waiting_;
  size_t waiting_bytes_ = 0;
  ptrdiff_t kept_bytes_ = 0;
  bool begun_ = false;
  bool half_closed_ = false;
  bool ended_ = false;
  Alive alive_;
};

/// Adds a streaming method whose handler counts its messages itself: `make(Core*, MethodStats*,
/// StreamWriter&)`.
template <typename Make>
void AddStream(Core* core, grpc::Server* server, std::string_view path, grpc::MethodKind kind, Make make) {
  MethodStats* stats = core->metrics().Find(path);
  KVORUM_CHECK(stats != nullptr, "{} is in no service", path);
  stats->counts_itself = true;
  const Audience audience = stats->method->access.audience;
  server->AddStream(
      std::string(path), kind,
      [core, stats, audience, make](grpc::StreamWriter& writer) -> std::unique_ptr<grpc::StreamHandler> {
        if (!core->gate().closed()) return make(core, stats, writer);
        return std::make_unique<GuardedStream>(
            core, audience, &writer, [core, stats, make, &writer] { return make(core, stats, writer); });
      });
}

/// The usual `make` of AddStream.
template <typename Handler>
std::unique_ptr<grpc::StreamHandler> MakeStream(Core* core, MethodStats* stats, grpc::StreamWriter& writer) {
  return std::make_unique<Handler>(core, stats, writer);
}

/// Whether a stream has to end because the member has no memory for the responses that its client has not
/// read. `waiting_bytes`: responses that the writer does not have yet.
bool LacksMemoryForUnread(const grpc::StreamWriter& writer, size_t waiting_bytes = 0);

}  // namespace kvorum::api_v3
