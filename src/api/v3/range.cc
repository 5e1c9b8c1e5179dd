#include "api/v3/range.h"

#include <algorithm>
#include <utility>

#include "api/v3/errors.h"
#include "api/v3/requests.h"
#include "api/v3/turns.h"

namespace kvorum::api_v3 {
namespace {

/// gRPC's limit of a message that is sent (docs/internals/etcd/v3-api.md, "Limits and keep-alive").
constexpr size_t kMaxSendBytes = INT32_MAX;

class BodySource final : public grpc::MessageSource {
 public:
  explicit BodySource(reads::ResponseBody body) : body_(std::move(body)) {}

  size_t size() const override { return body_.size(); }
  absl::Status Fill(char* out, size_t room) override { return ToClientError(body_.Read(out, room)); }
  bool is_repeatable() const override { return true; }
  size_t held_bytes() const override { return body_.held_bytes(); }
  absl::Status Pause() override { return ToClientError(body_.Pause()); }

 private:
  reads::ResponseBody body_;
};

/// While memory is tight, only a small response is copied before the client can take it.
bool MayCopyNow(const Call& call, size_t size) {
  constexpr size_t kSmallBytes = 4 << 10;
  if (size > call.member().options().read_limits.checked_bytes) return false;
  return size <= kSmallBytes || call.client() == nullptr || !call.client()->admission().tight();
}

void ReplyWithRange(Call& call, uint64_t term, absl::StatusOr<reads::RangeAnswer>& answer) {
  metrics::Histogram& duration = call.core().metrics().range_duration(answer.ok());
  if (!answer.ok()) {
    duration.Observe(call.core().Now() - call.ready());
    return call.Fail(answer.status());
  }
  const ResponseHeader header = call.core().header();
  const std::string tail = reads::EncodeRangeTail(*answer);
  const size_t size = header.Size(answer->revision, term) + answer->records_bytes() + tail.size();
  if (answer->records.checked() && MayCopyNow(call, size)) {
    const MonotonicTime end = call.ReplyInPlace(size, answer->count, [&](char* out) {
      std::ranges::copy(tail, answer->records.CopyTo(header.Put(out, answer->revision, term)));
    });
    return duration.Observe(end - call.ready());
  }
  duration.Observe(call.core().Now() - call.ready());
  if (size > kMaxSendBytes) {
    return call.FailWith(absl::ResourceExhaustedError(
        fmt::format("grpc: trying to send message larger than max ({} vs. {})", size, kMaxSendBytes)));
  }
  reads::ResponseBody body;
  if (const absl::Status added = body.AppendRecords(*answer); !added.ok()) return call.Fail(added);
  body.Append(tail);
  ReplyFromDatabase(call, answer->revision, term, std::move(body), answer->count);
}

void FinishRange(Call call, uint64_t term, reads::RangeRead read, Ticket ticket) {
  auto cancelled = std::make_shared<std::atomic<bool>>(false);  // shared with the thread that reads
  call.OnCancel([cancelled] { cancelled->store(true, std::memory_order_relaxed); });
  const reads::Threads threads{.home = &call.loop(), .bulk = &call.core().workers().NextBulk()};
  std::move(read).Finish(
      threads, std::move(cancelled),
      [call = std::move(call), term, ticket = std::move(ticket)](
          absl::StatusOr<reads::RangeAnswer> answer) mutable { ReplyWithRange(call, term, answer); });
}

void FinishLongRange(Call call, uint64_t term, reads::RangeRead read) {
  if (const int64_t bytes = read.selection_bytes(); !TryReserve(call, bytes)) {
    read.Pause();
    return AwaitMemory(std::move(call), bytes, [term, read = std::move(read)](Call admitted) mutable {
      FinishLongRange(std::move(admitted), term, std::move(read));
    });
  }
  const admission::Cost cost = admission::kRequestCost + admission::ReadCost(read.keys_needed());
  call.AddCost(cost);
  if (call.client() == nullptr) return FinishRange(std::move(call), term, std::move(read), Ticket());
  admission::Turnstile& turnstile = call.client()->admission().long_reads();
  if (std::optional<Ticket> ticket = turnstile.TryEnter(cost, call.ready())) {
    return FinishRange(std::move(call), term, std::move(read), *std::move(ticket));
  }
  read.Pause();
  AwaitTurn(std::move(call), turnstile, cost, std::nullopt,
            [term, read = std::move(read)](Call admitted, Ticket ticket) mutable {
              FinishRange(std::move(admitted), term, std::move(read), std::move(ticket));
            });
}

void ReadRange(Call call, uint64_t term, const apply::RangeRequestView& request) {
  const absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  absl::StatusOr<reads::RangeRead> read = call.member().reads().Open(*caller).Range(request);
  if (!read.ok()) return call.Fail(read.status());
  auto answer = read->TryNow();
  if (!request.range_end.empty()) ChargeShortRead(call, admission::ReadCost(read->keys_read()));
  if (answer) return ReplyWithRange(call, term, *answer);
  if (read->is_long()) return FinishLongRange(std::move(call), term, *std::move(read));
  FinishRange(std::move(call), term, *std::move(read), Ticket());
}

/// On the call's loop, when the read may be made.
void ServeRange(Call call, uint64_t term, const apply::RangeRequestView& request) {
  if (request.range_end.empty()) return ReadRange(std::move(call), term, request);
  const int64_t most = call.member().options().read_limits.inline_records;
  InTurnForShortRead(std::move(call), request.limit > 0 ? std::min(request.limit, most) : most,
                     [term, request](Call admitted) { ReadRange(std::move(admitted), term, request); });
}

}  // namespace

void ReplyFromDatabase(Call& call, int64_t revision, uint64_t term, reads::ResponseBody body, int64_t count) {
  std::string header;
  call.core().header().Append(header, revision, term);
  body.Prepend(header);
  call.Reply(std::make_unique<BodySource>(std::move(body)), count);
}

void Range(Call call) {
  const absl::StatusOr<apply::RangeRequestView> request = ParseRange(call.request());
  if (!request.ok()) return call.FailWith(request.status());
  const member::MemberStatus status = call.member().status();
  if (request->serializable) return ServeRange(std::move(call), status.term, *request);
  if (!call.member().serves()) return call.FailWith(NotSupportedForLearnerError());
  WhenReadConfirmed(std::move(call), [request = *request, term = status.term](Call confirmed) {
    ServeRange(std::move(confirmed), term, request);
  });
}

}  // namespace kvorum::api_v3
