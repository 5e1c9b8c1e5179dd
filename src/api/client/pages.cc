#include "api/client/pages.h"

#include <algorithm>
#include <utility>

#include "base/prefix.h"
#include "base/status.h"
#include "kvorum/call.h"

namespace kvorum::client {
namespace {

constexpr int64_t kPageBytes = 2 << 20;
constexpr size_t kMaxPageBytes = 8 << 20;
/// The maximum ratio between the key limits of consecutive pages.
constexpr int64_t kPageFactor = 16;
constexpr std::chrono::seconds kHoldInterval(5);

}  // namespace

Pages::Pages(std::shared_ptr<Cluster> cluster, etcdserverpb::RangeRequest range, Options options)
    : cluster_(std::move(cluster)), options_(std::move(options)), request_(std::move(range)) {
  request_.set_limit(options_.first_keys);
}

void Pages::Next(Done done) {
  CallOptions call = options_.call;
  if (request_.limit() > 1) call.max_response_bytes = kMaxPageBytes;
  cluster_->CallMessage<etcdserverpb::RangeResponse>(
      "/etcdserverpb.KV/Range", request_, std::move(call),
      [self = shared_from_this(),
       done = std::move(done)](absl::StatusOr<etcdserverpb::RangeResponse> page) mutable {
        if (IsResponseTooLarge(page.status()) && self->request_.limit() > 1) {
          self->request_.set_limit(std::max<int64_t>(self->request_.limit() / kPageFactor, 1));
          return self->Next(std::move(done));
        }
        if (page.ok()) self->Take(*page);
        done(std::move(page));
      });
}

void Pages::Take(const etcdserverpb::RangeResponse& page) {
  if (request_.revision() <= 0) request_.set_revision(page.header().revision());
  more_ = page.more() && !page.kvs().empty();
  if (!more_) return;
  request_.set_key(page.kvs().rbegin()->key() + '\0');
  const int64_t fitting = page.kvs_size() * kPageBytes / static_cast<int64_t>(page.ByteSizeLong());
  request_.set_limit(
      std::clamp<int64_t>(std::min(fitting, page.kvs_size() * kPageFactor), 1, options_.max_keys));
}

absl::StatusOr<kvorumpb::HoldResponse> Pages::Hold(kvorumpb::HoldRequest::Rollback rollback) const {
  kvorumpb::HoldRequest request;
  request.set_rollback(rollback);
  request.set_revision(revision());
  request.set_key(request_.key());
  request.set_range_end(request_.range_end());
  return cluster_->Await<kvorumpb::HoldResponse>("/kvorumpb.History/Hold", request, options_.call);
}

void Pages::SkipTo(const std::string& key) {
  if (key > request_.key()) request_.set_key(key);
  // The next keys are likely to be skipped too.
  request_.set_limit(std::min(request_.limit(), kPageFactor));
}

absl::StatusOr<mvccpb::KeyValue*> PairReader::Next() {
  while (true) {
    KVORUM_ASSIGN_OR_RETURN(mvccpb::KeyValue* const pair, NextOfAll());
    if (pair == nullptr || !seek_) return pair;
    const std::optional<std::string> next = seek_(pair->key());
    if (!next) return nullptr;
    if (*next == pair->key()) return pair;
    if (at_ == page_.kvs_size()) pages_->SkipTo(*next);
  }
}

absl::StatusOr<mvccpb::KeyValue*> PairReader::NextOfAll() {
  if (next_hold_ != MonotonicTime::max() && pages_->more() && pages_->revision() > 0 &&
      SystemClock().Now() >= next_hold_) {
    // If the hold fails and the revision is compacted, the next page reports the error.
    const bool is_unknown = absl::IsUnimplemented(pages_->Hold().status());
    next_hold_ = is_unknown ? MonotonicTime::max() : SystemClock().Now() + kHoldInterval;
  }
  if (at_ == page_.kvs_size() && pages_->more()) {
    page_ = {};
    at_ = 0;
    absl::StatusOr<etcdserverpb::RangeResponse> page =
        Call<etcdserverpb::RangeResponse>([this](Pages::Done done) { pages_->Next(std::move(done)); }).Wait();
    if (!page.ok()) return explain_ ? explain_(page.status()) : page.status();
    page_ = *std::move(page);
  }
  return at_ == page_.kvs_size() ? nullptr : page_.mutable_kvs(at_++);
}

void PairReader::SkipPrefix(const std::string& prefix) {
  while (at_ < page_.kvs_size() && page_.kvs(at_).key().starts_with(prefix)) ++at_;
  if (at_ == page_.kvs_size()) pages_->SkipTo(PrefixEnd(prefix));
}

absl::Status PairReader::ForEach(absl::FunctionRef<absl::Status(mvccpb::KeyValue& pair)> visit) {
  while (true) {
    KVORUM_ASSIGN_OR_RETURN(mvccpb::KeyValue* const pair, Next());
    if (pair == nullptr) return absl::OkStatus();
    KVORUM_RETURN_IF_ERROR(visit(*pair));
  }
}

absl::Status ForEachOfBoth(PairSource& a, PairSource& b,
                           absl::FunctionRef<absl::Status(mvccpb::KeyValue* a, mvccpb::KeyValue* b)> visit) {
  KVORUM_ASSIGN_OR_RETURN(mvccpb::KeyValue * of_a, a.Next());
  KVORUM_ASSIGN_OR_RETURN(mvccpb::KeyValue * of_b, b.Next());
  while (of_a != nullptr || of_b != nullptr) {
    const int order = of_a == nullptr ? 1 : of_b == nullptr ? -1 : of_a->key().compare(of_b->key());
    KVORUM_RETURN_IF_ERROR(visit(order <= 0 ? of_a : nullptr, order >= 0 ? of_b : nullptr));
    if (order <= 0) {
      KVORUM_ASSIGN_OR_RETURN(of_a, a.Next());
    }
    if (order >= 0) {
      KVORUM_ASSIGN_OR_RETURN(of_b, b.Next());
    }
  }
  return absl::OkStatus();
}

}  // namespace kvorum::client
