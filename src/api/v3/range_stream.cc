#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <utility>

#include "api/v3/disk_reads.h"
#include "api/v3/errors.h"
#include "api/v3/range.h"
#include "api/v3/requests.h"
#include "api/v3/stream.h"
#include "apply/read_cost.h"
#include "base/alive.h"
#include "base/status.h"
#include "base/wire.h"

namespace kvorum::api_v3 {
namespace {

using apply::RangeRequestView;
using member::RangeReader;

constexpr int64_t kFirstChunkRecords = 10;
constexpr uint32_t kRangeResponse = 1;  // the one field of RangeStreamResponse

/// The records of a sorted range. They are copies, because the client may take its time.
struct SortedCopy {
  Bytes storage;
  apply::RangeSelection selection;
};

absl::StatusOr<SortedCopy> ReadSorted(RangeReader& range, const std::atomic<bool>& cancelled) {
  KVORUM_RETURN_IF_ERROR(range.Next(kInlineRecords, kInlineBytes));
  KVORUM_ASSIGN_OR_RETURN(SelectedRecords selected, SelectAll(range, cancelled));
  SortedCopy copy{.storage = {}, .selection = std::move(selected.selection)};
  int64_t bytes = 0;
  for (const std::string_view record : copy.selection.records) bytes += std::ssize(record);
  if (bytes > apply::kMaxReadCost.bytes) return apply::ReadsTooMuchError();
  copy.storage = Bytes::Build(bytes, [&copy](char* out) {
    for (std::string_view& record : copy.selection.records) {
      record = {out, record.copy(out, record.size())};
      out += record.size();
    }
  });
  return copy;
}

/// One KV.RangeStream: chunks of records, all of the revision that the first one saw, sent as fast as the
/// client takes them.
class RangeStreamHandler final : public grpc::StreamHandler {
 public:
  RangeStreamHandler(Core* core, MethodStats* stats, grpc::StreamWriter& writer)
      : core_(core),
        writer_(writer),
        counter_(core, stats),
        guard_(core, &writer, [this] { End(NoLeaderError()); }) {}
  ~RangeStreamHandler() override { StopReading(); }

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
    http::Loop& loop = writer_.loop();
    absl::AnyInvocable<void(absl::Status)> done = [this, &loop,
                                                   alive = alive_.handle()](absl::Status status) {
      loop.Post([this, alive, status = std::move(status)] {
        if (!alive || ended_) return;
        if (!status.ok()) return End(ToClientError(status));
        Begin();
      });
    };
    if (core_->member().ConfirmRead(core_->Deadline(writer_.info(), SystemClock().Now()), &done)) Begin();
  }

  void OnHalfClose() override {}
  void OnCancel() override {
    ended_ = true;
    StopReading();
  }
  void OnWritable() override {
    if (begun_ && !ended_) Pump();
  }

 private:
  struct Chunk {
    std::span<const std::string_view> records;
    bool last = false;
    // Of the last one:
    bool more = false;
    int64_t count = 0;
  };

  /// No order was asked for by name: by another field than the key it is ascending then.
  static bool HasPlainOrder(const RangeRequestView& request) {
    return request.sort_order == RangeRequestView::Order::kNone ||
           (request.sort_order == RangeRequestView::Order::kAscend &&
            request.sort_target == RangeRequestView::Target::kKey);
  }

  void Begin() {
    const absl::StatusOr<auth::Identity> caller = core_->gate().Identify(writer_.info());
    if (!caller.ok()) return End(ToClientError(caller.status()));
    absl::StatusOr<RangeReader> range =
        core_->member().OpenRead(*caller).Range(request_, RangeReader::Checks::kLater);
    core_->Audit(writer_.info(), *encoded_, ToClientError(range.status()));
    if (!range.ok()) return End(ToClientError(range.status()));
    range_ = std::make_unique<RangeReader>(*std::move(range));
    if (!range_->plain() && !range_->request().count_only) return Sort();
    begun_ = true;
    Pump();
  }

  /// Reads all of the range elsewhere: the first record to be sent may be the last one found.
  void Sort() {
    struct Read {
      std::shared_ptr<const std::string> encoded;
      std::unique_ptr<RangeReader> range;
      std::shared_ptr<std::atomic<bool>> cancelled;
    };
    reading_ = std::make_shared<std::atomic<bool>>(false);
    core_->bulk_executor().Post([read = Read{encoded_, std::move(range_), reading_}, &loop = writer_.loop(),
                                 this, alive = alive_.handle()]() mutable {
      absl::StatusOr<SortedCopy> sorted = ReadSorted(*read.range, *read.cancelled);
      loop.Post([this, alive = std::move(alive), range = std::move(read.range),
                 sorted = std::move(sorted)]() mutable {
        if (!alive || ended_) return;
        if (!sorted.ok()) return End(ToClientError(sorted.status()));
        range_ = std::move(range);
        sorted_ = *std::move(sorted);
        begun_ = true;
        Pump();
      });
    });
  }

  void StopReading() {
    if (reading_ != nullptr) reading_->store(true, std::memory_order_relaxed);
  }

  void Pump() {
    while (!loading_ && writer_.buffered() < http::ResponseWriter::kHighWater) {
      if (sorted_) {
        if (!Send(NextSorted())) return;
        continue;
      }
      if (absl::Status status = range_->Next(chunk_records_); !status.ok()) return End(ToClientError(status));
      Chunk chunk{.records = range_->LimitedPiece(),
                  .last = range_->complete(),
                  .more = range_->more(),
                  .count = range_->count()};
      if (!range_->checks_later()) {
        if (!Send(chunk)) return;
        continue;
      }
      RecordPiece piece = range_->TakePiece();
      if (FindCold(&piece)) return SendWhenInMemory(chunk, std::move(piece));
      if (!CheckAndSend(chunk, piece)) return;
    }
  }

  void SendWhenInMemory(const Chunk& chunk, RecordPiece piece) {
    loading_ = true;
    WhenInMemory(*core_, writer_.loop(), std::move(piece),
                 [this, alive = alive_.handle(), chunk](const RecordPiece& loaded) {
                   if (!alive || ended_) return;
                   loading_ = false;
                   if (CheckAndSend(chunk, loaded)) Pump();
                 });
  }

  // False: the stream has ended, and nothing of this may be touched.

  bool CheckAndSend(Chunk chunk, const RecordPiece& piece) {
    if (const absl::Status status = piece.Check(); !status.ok()) {
      End(ToClientError(status));
      return false;
    }
    chunk.records = piece.records();
    return Send(chunk);
  }

  bool Send(const Chunk& chunk) {
    Adapt(SendChunk(chunk));
    if (chunk.last) End(absl::OkStatus());
    return !chunk.last;
  }

  Chunk NextSorted() {
    const apply::RangeSelection& selection = sorted_->selection;
    const std::span<const std::string_view> rest = std::span(selection.records).subspan(next_);
    const size_t size = std::min(rest.size(), static_cast<size_t>(chunk_records_));
    next_ += size;
    return {.records = rest.first(size),
            .last = size == rest.size(),
            .more = selection.more,
            .count = selection.count};
  }

  size_t SendChunk(const Chunk& chunk) {
    std::string fields;
    if (chunk.last) core_->header().Append(fields, range_->revision(), core_->member().status().term);
    for (const std::string_view record : chunk.records) {
      apply::AppendKvField(fields, 2, record, range_->request().keys_only);
    }
    if (chunk.last && chunk.more) wire::AppendUint(fields, 3, 1);
    if (chunk.last && chunk.count != 0) wire::AppendUint(fields, 4, static_cast<uint64_t>(chunk.count));
    grpc::Payload payload;
    wire::AppendVarint(payload.head, wire::Tag(kRangeResponse, wire::Type::kLength));
    wire::AppendVarint(payload.head, fields.size());
    payload.head += fields;
    const size_t size = payload.size();
    counter_.Sent(size);
    writer_.Send(std::move(payload));
    return size;
  }

  /// Keeps chunks near the request limit in bytes.
  void Adapt(size_t sent) {
    const size_t target = core_->member().options().max_request_bytes;
    if (sent < target / 2) {
      chunk_records_ = std::min(chunk_records_ * 2, kPieceRecords);
    } else if (sent > target) {
      chunk_records_ = std::max<int64_t>(chunk_records_ / 2, 1);
    }
  }

  /// REQUIRES: the caller touches nothing of this afterwards.
  void End(const absl::Status& status) {
    ended_ = true;
    writer_.Finish(status);
  }

  Core* const core_;
  grpc::StreamWriter& writer_;
  StreamCounter counter_;
  std::shared_ptr<const std::string> encoded_;  // what request_ points into; shared with Sort's task
  RangeRequestView request_;
  std::unique_ptr<RangeReader> range_;
  std::optional<SortedCopy> sorted_;
  size_t next_ = 0;                             // of sorted_
  std::shared_ptr<std::atomic<bool>> reading_;  // set: nobody wants it; shared with Sort's task
  int64_t chunk_records_ = kFirstChunkRecords;
  bool begun_ = false;
  bool loading_ = false;  // the next chunk comes from the disk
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
