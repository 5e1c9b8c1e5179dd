#include "api/v3/range.h"

#include <algorithm>
#include <utility>

#include "api/v3/disk_reads.h"
#include "api/v3/errors.h"
#include "api/v3/requests.h"
#include "base/status.h"
#include "base/wire.h"

namespace kvorum::api_v3 {
namespace {

using apply::RangeRequestView;
using apply::RangeSelection;
using member::RangeReader;

constexpr uint32_t kKvs = 2;
constexpr uint32_t kMore = 3;
constexpr uint32_t kCount = 4;

/// gRPC's limit of a message that is sent (docs/reference/v3-api.md, "Limits and keep-alive").
constexpr size_t kMaxSendBytes = INT32_MAX;

/// A response of records up to this size is made at once; a larger one while it is sent.
constexpr size_t kWholeBytes = 64 << 10;

/// Of one long answer, before it is sent. More might push its beginning out of memory again.
constexpr size_t kMostLoadedBytes = 256 << 20;

absl::Status TooLargeToSend(size_t size) {
  return absl::ResourceExhaustedError(
      fmt::format("grpc: trying to send message larger than max ({} vs. {})", size, kMaxSendBytes));
}

/// Writes the kvs of whole records at `out` and returns the byte after them.
char* PutRecords(char* out, std::span<const std::string_view> records) {
  for (const std::string_view record : records) {
    *out++ = static_cast<char>(wire::Tag(kKvs, wire::Type::kLength));
    out = wire::PutVarint(out, record.size());
    std::memcpy(out, record.data(), record.size());
    out += record.size();
  }
  return out;
}

/// The fields more and count, where they are not at their defaults.
std::string Tail(bool more, int64_t count) {
  std::string tail;
  if (more) wire::AppendUint(tail, kMore, 1);
  if (count != 0) wire::AppendUint(tail, kCount, static_cast<uint64_t>(count));
  return tail;
}

void Reply(Call call, uint64_t term, int64_t revision, const RangeRequestView& request,
           const RangeSelection& selection) {
  Core& core = call.core();
  const ResponseHeader& header = core.header();
  const MonotonicTime begin = call.ready();
  const size_t size = header.Size(revision, term) + apply::RangeBodySize(request, selection);
  if (size > kMaxSendBytes) return call.FailWith(TooLargeToSend(size));
  const MonotonicTime end = call.ReplyInPlace(size, selection.count, [&](char* out) {
    out = header.Put(out, revision, term);
    if (request.keys_only) {
      std::string body;
      apply::AppendRangeBody(body, request, selection);
      std::memcpy(out, body.data(), body.size());
      return;
    }
    out = PutRecords(out, selection.records);
    const std::string tail = Tail(selection.more, selection.count);
    std::memcpy(out, tail.data(), tail.size());
  });
  core.range_duration(true).Observe(end - begin);
}

/// Answers with whole records as they come, written while they are sent.
void ReplyWhileSending(Call call, uint64_t term, int64_t revision, std::vector<RecordPiece> pieces,
                       std::string tail, int64_t count) {
  std::string head;
  call.core().header().Append(head, revision, term);
  auto source = std::make_unique<RecordSource>(std::move(head), std::move(pieces), std::move(tail));
  if (source->size() > kMaxSendBytes) return call.FailWith(TooLargeToSend(source->size()));
  call.Reply(std::move(source), count);
}

/// What a response says besides its records.
struct Summary {
  uint64_t term;
  int64_t revision;
  int64_t count;
  bool more;
};

/// The answer of a range that checks later and that one piece was enough for.
void ReplyRecords(Call call, const Summary& summary, RecordPiece piece) {
  Core& core = call.core();
  const ResponseHeader& header = core.header();
  const MonotonicTime begin = call.ready();
  const uint64_t term = summary.term;
  const int64_t revision = summary.revision;
  const int64_t count = summary.count;
  std::string tail = Tail(summary.more, count);
  const size_t size = header.Size(revision, term) + piece.EncodedSize() + tail.size();
  if (size > kWholeBytes) {
    std::vector<RecordPiece> pieces;
    pieces.push_back(std::move(piece));
    core.range_duration(true).Observe(SystemClock().Now() - begin);
    return ReplyWhileSending(std::move(call), term, revision, std::move(pieces), std::move(tail), count);
  }
  if (const absl::Status status = piece.Check(); !status.ok()) {
    core.range_duration(false).Observe(SystemClock().Now() - begin);
    return call.Fail(status);
  }
  const MonotonicTime end = call.ReplyInPlace(size, count, [&](char* out) {
    out = header.Put(out, revision, term);
    out = PutRecords(out, piece.records());
    std::memcpy(out, tail.data(), tail.size());
  });
  core.range_duration(true).Observe(end - begin);
}

/// Answers when the records are in memory: a read from the disk holds up nobody else on the loop.
void ReplyWhenInMemory(Call call, uint64_t term, RangeReader& range) {
  const Summary summary{
      .term = term, .revision = range.revision(), .count = range.count(), .more = range.more()};
  RecordPiece piece = range.TakePiece();
  if (!FindCold(&piece)) return ReplyRecords(std::move(call), summary, std::move(piece));
  Core& core = call.core();
  http::Loop& loop = call.loop();
  WhenInMemory(core, loop, std::move(piece), [call = std::move(call), summary](RecordPiece loaded) mutable {
    ReplyRecords(std::move(call), summary, std::move(loaded));
  });
}

/// A read that is too long for an I/O loop: on a thread of its own, then back on the loop.
struct LongRead {
  Call call;
  RangeRequestView request;
  uint64_t term;
  std::shared_ptr<std::atomic<bool>> cancelled;  // shared with the call's loop
};

/// What a long read gave: the response behind its header.
struct LongReply {
  int64_t revision = 0;
  int64_t count = 0;
  std::vector<RecordPiece> records;  // if there are any, `body` is what follows them
  std::string body;
};

// These give the error of the store.

absl::Status ReadRecords(const LongRead& read, RangeReader& range, LongReply* reply) {
  size_t loaded_bytes = 0;
  while (true) {
    const bool more = range.more();
    reply->records.push_back(range.TakePiece());
    // This thread waits for the disk, so that the loop need not when it sends them.
    if (loaded_bytes < kMostLoadedBytes) loaded_bytes += LoadIntoMemory(&reply->records.back());
    if (range.complete() || read.cancelled->load(std::memory_order_relaxed)) {
      reply->body = Tail(more, range.count());
      return absl::OkStatus();
    }
    if (absl::Status status = range.Next(kPieceRecords); !status.ok()) return status;
  }
}

absl::Status ReadKeys(const LongRead& read, RangeReader& range, LongReply* reply) {
  while (true) {
    for (const std::string_view record : range.LimitedPiece()) {
      apply::AppendKvField(reply->body, kKvs, record, /*keys_only=*/true);
    }
    if (range.complete() || read.cancelled->load(std::memory_order_relaxed)) break;
    if (absl::Status status = range.Next(kPieceRecords); !status.ok()) return status;
  }
  reply->body += Tail(range.more(), range.count());
  return absl::OkStatus();
}

absl::Status ReadSelected(const LongRead& read, RangeReader& range, LongReply* reply) {
  KVORUM_ASSIGN_OR_RETURN(SelectedRecords selected, SelectAll(range, *read.cancelled));
  RangeSelection& selection = selected.selection;
  if (read.request.keys_only) {
    const size_t size = apply::RangeBodySize(read.request, selection);
    if (size > kMaxSendBytes) return TooLargeToSend(size);
    apply::AppendRangeBody(reply->body, read.request, selection);
    return absl::OkStatus();
  }
  // One piece with all records, which are checked by now. Pieces are let go in order, so the pins follow it.
  RecordPiece& all = reply->records.emplace_back();
  all.count = selection.records.size();
  all.found.records = std::move(selection.records);
  all.found.unchecked.resize(all.count);
  for (mvcc::RangeResult& pin : selected.pins) reply->records.emplace_back().found = std::move(pin);
  reply->body = Tail(selection.more, selection.count);
  return absl::OkStatus();
}

absl::Status ReadAll(const LongRead& read, RangeReader& range, LongReply* reply) {
  if (range.checks_later()) return ReadRecords(read, range, reply);
  return range.plain() ? ReadKeys(read, range, reply) : ReadSelected(read, range, reply);
}

/// Back on the call's loop.
void ReplyLong(Call call, uint64_t term, LongReply reply) {
  if (!reply.records.empty()) {
    return ReplyWhileSending(std::move(call), term, reply.revision, std::move(reply.records),
                             std::move(reply.body), reply.count);
  }
  grpc::Payload payload;
  call.core().header().Append(payload.head, reply.revision, term);
  const size_t size = payload.head.size() + reply.body.size();
  if (size > kMaxSendBytes) return call.FailWith(TooLargeToSend(size));
  payload.shared.push_back(Bytes::Copy(reply.body));
  call.Reply(std::move(payload), reply.count);
}

/// On a bulk thread.
void ReadLong(LongRead read, RangeReader range) {
  absl::Status status;
  LongReply reply;
  // A read of the newest revision that is overtaken by a compaction starts again at a newer one.
  constexpr int kAttempts = 5;
  for (int attempt = 1;; ++attempt) {
    reply = {};
    if (attempt > 1) {
      range.Restart();
      status = range.Next(kPieceRecords);
    }
    if (status.ok()) status = ReadAll(read, range, &reply);
    if (!mvcc::IsCompacted(status) || read.request.revision > 0 || attempt == kAttempts) break;
  }
  reply.revision = range.revision();
  reply.count = range.count();
  const auto elapsed = SystemClock().Now() - read.call.ready();
  read.call.core().range_duration(status.ok()).Observe(elapsed);
  http::Loop& loop = read.call.loop();
  loop.Post([call = std::move(read.call), term = read.term, status = std::move(status),
             reply = std::move(reply)]() mutable {
    if (!status.ok()) return call.Fail(status);
    ReplyLong(std::move(call), term, std::move(reply));
  });
}

/// On the call's loop, when the read may be made.
void Serve(Call call, uint64_t term, const RangeRequestView& request) {
  Core& core = call.core();
  const absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  absl::StatusOr<RangeReader> opened =
      call.member().OpenRead(*caller).Range(request, RangeReader::Checks::kLater);
  if (!opened.ok()) return call.Fail(opened.status());
  RangeReader& range = *opened;
  if (absl::Status status = range.Next(kInlineRecords, kInlineBytes); !status.ok()) {
    core.range_duration(false).Observe(SystemClock().Now() - call.ready());
    return call.Fail(status);
  }
  if (range.complete()) {
    if (range.checks_later()) return ReplyWhenInMemory(std::move(call), term, range);
    const RangeSelection selection =
        apply::SelectRecords(range.request(), std::move(range.piece()), range.count());
    return Reply(std::move(call), term, range.revision(), range.request(), selection);
  }
  auto cancelled = std::make_shared<std::atomic<bool>>(false);
  call.OnCancel([cancelled] { cancelled->store(true, std::memory_order_relaxed); });
  core.bulk_executor().Post(
      [read = LongRead{std::move(call), request, term, std::move(cancelled)},
       range = std::move(range)]() mutable { ReadLong(std::move(read), std::move(range)); });
}

}  // namespace

absl::StatusOr<SelectedRecords> SelectAll(RangeReader& range, const std::atomic<bool>& cancelled) {
  SelectedRecords selected;
  std::vector<std::string_view> records;
  while (true) {
    const std::vector<std::string_view> piece = std::move(range.piece());
    records.insert(records.end(), piece.begin(), piece.end());
    selected.pins.emplace_back().pin = range.TakeFound().pin;
    if (cancelled.load(std::memory_order_relaxed)) return absl::CancelledError("context canceled");
    if (range.complete()) break;
    if (absl::Status status = range.Next(kPieceRecords); !status.ok()) return status;
  }
  selected.selection = apply::SelectRecords(range.request(), std::move(records), range.count());
  return selected;
}

void Range(Call call) {
  const absl::StatusOr<RangeRequestView> request = ParseRange(call.request());
  if (!request.ok()) return call.FailWith(request.status());
  const member::MemberStatus status = call.member().status();
  if (request->serializable) return Serve(std::move(call), status.term, *request);
  if (status.is_learner) return call.FailWith(NotSupportedForLearnerError());
  WhenReadConfirmed(std::move(call), [request = *request, term = status.term](Call confirmed) {
    Serve(std::move(confirmed), term, request);
  });
}

}  // namespace kvorum::api_v3
