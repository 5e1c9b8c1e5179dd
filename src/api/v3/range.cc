#include "api/v3/range.h"

#include <algorithm>
#include <utility>

#include "api/v3/errors.h"
#include "api/v3/requests.h"
#include "base/wire.h"

namespace kvorum::api_v3 {
namespace {

constexpr uint32_t kMore = 3;
constexpr uint32_t kCount = 4;

/// gRPC's limit of a message that is sent (docs/reference/v3-api.md, "Limits and keep-alive").
constexpr size_t kMaxSendBytes = INT32_MAX;

/// A response that is copied out of the database while it is sent. A damaged record breaks it off.
class RangeSource final : public grpc::MessageSource {
 public:
  RangeSource(std::string head, reads::Records records, std::string tail)
      : head_(std::move(head)), records_(std::move(records)), tail_(std::move(tail)) {}

  size_t size() const override { return head_.size() + records_.size() + tail_.size(); }
  absl::Status Fill(char* out, size_t room) override {
    const size_t head = head_.copy(out, room, head_sent_);
    const size_t records = std::min(room - head, records_.size() - records_sent_);
    if (absl::Status status = records_.Read(out + head, records); !status.ok()) return ToClientError(status);
    head_sent_ += head;
    records_sent_ += records;
    tail_sent_ += tail_.copy(out + head + records, room - head - records, tail_sent_);
    return absl::OkStatus();
  }

 private:
  const std::string head_;
  reads::Records records_;
  const std::string tail_;
  size_t head_sent_ = 0;
  size_t records_sent_ = 0;
  size_t tail_sent_ = 0;
};

void ReplyWithRange(Call& call, uint64_t term, absl::StatusOr<reads::RangeAnswer>& answer) {
  metrics::Histogram& duration = call.core().range_duration(answer.ok());
  if (!answer.ok()) {
    duration.Observe(call.core().Now() - call.ready());
    return call.Fail(answer.status());
  }
  const ResponseHeader header = call.core().header();
  std::string tail = EncodeRangeTail(*answer);
  const size_t size = header.Size(answer->revision, term) + answer->records.size() + tail.size();
  if (answer->records.checked() && size <= call.member().options().read_limits.checked_bytes) {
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
  std::string head;
  header.Append(head, answer->revision, term);
  call.Reply(std::make_unique<RangeSource>(std::move(head), std::move(answer->records), std::move(tail)),
             answer->count);
}

/// On the call's loop, when the read may be made.
void ServeRange(Call call, uint64_t term, const apply::RangeRequestView& request) {
  const absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  absl::StatusOr<reads::RangeRead> read = call.member().reads().Open(*caller).Range(request);
  if (!read.ok()) return call.Fail(read.status());
  if (auto answer = read->TryNow()) return ReplyWithRange(call, term, *answer);

  auto cancelled = std::make_shared<std::atomic<bool>>(false);  // shared with the thread that reads
  call.OnCancel([cancelled] { cancelled->store(true, std::memory_order_relaxed); });
  const reads::Threads threads{.home = &call.loop(), .bulk = &call.core().bulk_executor()};
  std::move(*read).Finish(threads, std::move(cancelled),
                          [call = std::move(call), term](absl::StatusOr<reads::RangeAnswer> answer) mutable {
                            ReplyWithRange(call, term, answer);
                          });
}

}  // namespace

std::string EncodeRangeTail(const reads::RangeAnswer& answer) {
  std::string tail;
  if (answer.more) wire::AppendUint(tail, kMore, 1);
  if (answer.count != 0) wire::AppendUint(tail, kCount, static_cast<uint64_t>(answer.count));
  return tail;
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
