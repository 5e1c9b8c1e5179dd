#include <algorithm>
#include <memory>
#include <utility>

#include "api/v3/errors.h"
#include "api/v3/range.h"
#include "api/v3/requests.h"
#include "api/v3/stream.h"
#include "base/alive.h"
#include "base/wire.h"

namespace kvorum::api_v3 {
namespace {

using apply::RangeRequestView;

constexpr int64_t kFirstChunkRecords = 10;
// A chunk ends with the record that reaches this size.
constexpr size_t kChunkBytes = 512 << 10;
constexpr size_t kTightChunkBytes = 32 << 10;
constexpr uint32_t kRangeResponse = 1;  // the one field of RangeStreamResponse

/// One KV.RangeStream: chunks of records, all of the revision that the first one saw, sent as fast as the
/// client takes them.
class RangeStreamHandler final : public grpc::StreamHandler {
 public:
  RangeStreamHandler(Core* core, MethodStats* stats, grpc::StreamWriter& writer)
      : core_(core),
        writer_(writer),
        counter_(core, stats),
        guard_(core, &writer, [this] { End(NoLeaderError()); }) {}

  void OnMessage(std::string_view message) override {
    counter_.Received(message.size());
    if (encoded_ != nullptr) return End(absl::InternalError("grpc: more than one request message"));
    encoded_ = std::make_shared<const std::string>(message);
    const absl::StatusOr<RangeRequestView> request = ParseRange(*encoded_);
    if (!request.ok()) return End(request.status());
    if (!HasPlainOrder(*request)) {
      return End(absl::UnimplementedError("RangeStream does not support custom sort orders"));
    }
    if (request->min_mod_revision != 0 || request->max_mod_revision != 0 ||
        request->min_create_revision != 0 || request->max_create_revision != 0) {
      return End(absl::UnimplementedError("RangeStream does not support revision filters"));
    }
    request_ = *request;
    if (request->serializable) return Begin();
    core_->member().reads().ConfirmOn(writer_.loop(), core_->Deadline(writer_.info(), core_->Now()),
                                      [this, alive = alive_.handle()](const absl::Status& status) {
                                        if (!alive || ended_) return;
                                        status.ok() ? Begin() : End(ToClientError(status));
                                      });
  }

  void OnHalfClose() override {}
  void OnCancel() override {
    ended_ = true;
    chunks_.reset();
  }
  void OnWritable() override {
    if (chunks_ != nullptr && !ended_) Pump();
  }

 private:
  /// No order was asked for by name: by another field than the key it is ascending then.
  static bool HasPlainOrder(const RangeRequestView& request) {
    return request.sort_order == RangeRequestView::Order::kNone ||
           (request.sort_order == RangeRequestView::Order::kAscend &&
            request.sort_target == RangeRequestView::Target::kKey);
  }

  void Begin() {
    const absl::StatusOr<auth::Identity> caller = core_->gate().Identify(writer_.info());
    if (!caller.ok()) return End(ToClientError(caller.status()));
    auto chunks = core_->member().reads().Open(*caller).Chunks(request_, encoded_);
    core_->auditor().Record(writer_.info(), *encoded_, ToClientError(chunks.status()));
    if (!chunks.ok()) return End(ToClientError(chunks.status()));
    chunks_ = *std::move(chunks);
    // One reservation for both, because streams that each hold a part could wait for each other for ever.
    const int64_t bytes = chunks_->SelectionBytes();
    if (Reserve(bytes == 0 ? 0 : bytes + ChunkBytes(), selection_memory_)) Pump();
  }

  /// A chunk has at least one record, however large that is.
  int64_t ChunkBytes() const {
    return static_cast<int64_t>(
        std::min<size_t>(core_->member().options().max_request_bytes, 2 * kChunkBytes));
  }

  bool tight() const { return client_ != nullptr && client_->admission().tight(); }

  /// After false, Pump follows when `reservation` is made.
  bool Reserve(int64_t bytes, admission::Reservation& reservation) {
    if (client_ == nullptr || bytes == 0 || reservation != nullptr) return true;
    admission::ResponseMemory& memory = client_->admission().responses();
    reservation = memory.TryReserve(bytes).value_or(nullptr);
    if (reservation != nullptr) return true;
    waiting_ = true;
    memory_wait_.emplace(memory, client_->owner(), bytes, writer_.loop(),
                         [this, &reservation](absl::StatusOr<admission::Reservation> reserved) {
                           memory_wait_.reset();
                           waiting_ = false;
                           if (ended_) return;
                           if (!reserved.ok()) return End(reserved.status());
                           reservation = *std::move(reserved);
                           Pump();
                         });
    return false;
  }

  void Pump() {
    const size_t request_bytes = core_->member().options().max_request_bytes;
    while (!waiting_ && writer_.Room() > 0) {
      if (tight() && selection_memory_ == nullptr && !Reserve(ChunkBytes(), chunk_memory_)) return;
      auto chunk = chunks_->Next(chunk_records_,
                                 tight() ? kTightChunkBytes : std::min(request_bytes / 2, kChunkBytes));
      if (!chunk) return Wait();
      const absl::Status sent = chunk->ok() ? Send(**chunk) : chunk->status();
      if (!sent.ok()) return End(ToClientError(sent));
      if ((*chunk)->last) return End(absl::OkStatus());
    }
  }

  void Wait() {
    waiting_ = true;
    chunks_->Wait({.home = &writer_.loop(), .bulk = &core_->workers().NextBulk()}, [this] {
      waiting_ = false;
      if (!ended_) Pump();
    });
  }

  /// Only the last message has a header and a count. Nothing is sent of a chunk with a damaged record.
  absl::Status Send(reads::RangeAnswer& chunk) {
    std::string header;
    if (chunk.last) core_->header().Append(header, chunk.revision, core_->member().status().term);
    const std::string tail = chunk.last ? reads::EncodeRangeTail(chunk) : "";
    grpc::Payload payload;
    std::string& message = payload.head;
    wire::AppendVarint(message, wire::Tag(kRangeResponse, wire::Type::kLength));
    wire::AppendVarint(message, header.size() + chunk.records.size() + tail.size());
    message += header;
    absl::Status read;
    const size_t records_bytes = chunk.records.size();
    payload.shared.push_back(Bytes::Build(records_bytes + tail.size(), [&](char* out) {
      read = chunk.records.Read(out, records_bytes);
      std::ranges::copy(tail, out + records_bytes);
    }));
    if (!read.ok()) return read;
    counter_.Sent(payload.size());
    if (client_ != nullptr) {
      const auto keys = static_cast<int64_t>(chunk.records.count());
      client_->Count({.requests = chunk.last ? 1 : 0,
                      .cost = admission::kRequestCost + admission::ReadCost(keys) +
                              admission::TransferCost(payload.size()),
                      .sent_bytes = static_cast<int64_t>(payload.size())},
                     core_->Now(), [this] { return request_.key; });
    }
    chunk_records_ = 2 * static_cast<int64_t>(chunk.records.count());
    if (records_bytes <= 2 * kTightChunkBytes) chunk_memory_ = nullptr;
    writer_.Send(std::move(payload));
    return absl::OkStatus();
  }

  /// REQUIRES: the caller touches nothing of this afterwards.
  void End(const absl::Status& status) {
    ended_ = true;
    writer_.Finish(status);
  }

  Core* const core_;
  grpc::StreamWriter& writer_;
  admission::Client* const client_ = core_->admission().ClientOf(writer_.info());
  StreamCounter counter_;
  std::shared_ptr<const std::string> encoded_;  // what request_ points into; shared with chunks_
  RangeRequestView request_;
  std::unique_ptr<reads::RangeChunks> chunks_;
  int64_t chunk_records_ = kFirstChunkRecords;
  admission::Reservation selection_memory_;
  admission::Reservation chunk_memory_;
  std::optional<admission::MemoryWait> memory_wait_;
  bool waiting_ = false;  // for the next chunk
  bool ended_ = false;
  Alive alive_;
  LeaderGuard guard_;
};

}  // namespace

void RegisterRangeStream(Core* core, grpc::Server* server) {
  AddStream(core, server, "/etcdserverpb.KV/RangeStream", grpc::MethodKind::kServerStream,
            &MakeStream<RangeStreamHandler>);
}

}  // namespace kvorum::api_v3
