#include "api/lock/queue_place.h"

#include <utility>

#include "base/planted_bug.h"
#include "base/prefix.h"
#include "fmt/format.h"

namespace kvorum::lock {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::LeaseGrantRequest;
using etcdserverpb::LeaseGrantResponse;
using etcdserverpb::PutRequest;
using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;
using etcdserverpb::WatchResponse;

constexpr int64_t kOwnLeaseSeconds = 60;

}  // namespace

TxnRequest IfCreatedAt(const std::string& key, int64_t revision) {
  TxnRequest txn;
  Compare* const compare = txn.add_compare();
  compare->set_key(key);
  compare->set_target(Compare::CREATE);
  compare->set_result(Compare::EQUAL);
  compare->set_create_revision(revision);
  return txn;
}

RangeRequest OldestUnder(const std::string& prefix) {
  RangeRequest range;
  range.set_key(prefix);
  range.set_range_end(PrefixEnd(prefix));
  range.set_sort_target(RangeRequest::CREATE);
  range.set_sort_order(RangeRequest::ASCEND);
  range.set_limit(1);
  return range;
}

absl::Status PlainError(const absl::Status& status) { return absl::UnknownError(status.message()); }

absl::Status CancelError(const WatchResponse& response) {
  // "rpc error: code = PermissionDenied desc = etcdserver: permission denied"
  const std::string& reason = response.cancel_reason();
  const size_t text = reason.find("desc = ");
  return absl::UnknownError(text == std::string::npos ? reason : reason.substr(text + 7));
}

template <typename Response>
std::function<void(absl::StatusOr<Response>)> QueuePlace::Then(Next<Response> next) {
  return [self = shared_from_this(), next](const absl::StatusOr<Response>& response) {
    self->writing_ = false;
    if (!response.ok()) return self->Fail(response.status());
    ((*self).*next)(*response);
  };
}

void QueuePlace::Enter(absl::AnyInvocable<void(absl::Status)> done) {
  done_ = std::move(done);
  if (options_.lease != 0) return TakePlace();
  LeaseGrantRequest grant;
  grant.set_ttl(kOwnLeaseSeconds);
  calls_->Grant(grant, Then(&QueuePlace::OnLease));
}

void QueuePlace::OnLease(const LeaseGrantResponse& response) {
  options_.lease = response.id();
  TakePlace();
}

void QueuePlace::TakePlace() {
  // Go's %x: a negative number with its sign.
  const int64_t lease = options_.lease;
  key_ = lease < 0 ? fmt::format("{}/-{:x}", options_.name, uint64_t{0} - static_cast<uint64_t>(lease))
                   : fmt::format("{}/{:x}", options_.name, lease);
  TxnRequest txn = IfCreatedAt(key_, 0);
  PutRequest* const put = txn.add_success()->mutable_request_put();
  put->set_key(key_);
  put->set_value(options_.value);
  put->set_lease(lease);
  txn.add_failure()->mutable_request_range()->set_key(key_);
  for (auto* ops : {txn.mutable_success(), txn.mutable_failure()}) {
    *ops->Add()->mutable_request_range() = OldestUnder(options_.name + "/");
  }
  writing_ = true;
  calls_->Write(txn, Then(&QueuePlace::OnPlace));
}

void QueuePlace::OnPlace(const TxnResponse& response) {
  entered_ = held_ = response.header();
  if (response.succeeded()) {
    revision_ = written_ = response.header().revision();
    removable_ = true;
    return OnWritten(response.responses(1).response_range());
  }
  revision_ = response.responses(0).response_range().kvs(0).create_revision();
  // A separate step, so that a call that was abandoned while queued in a socket never claims the key.
  if (done_) Claim();
}

void QueuePlace::Claim() {
  TxnRequest txn = IfCreatedAt(key_, revision_);
  PutRequest* const put = txn.add_success()->mutable_request_put();
  put->set_key(key_);
  put->set_lease(options_.lease);
  // A repeated claim keeps the value that a later call has written.
  written_ == 0 ? put->set_value(options_.value) : put->set_ignore_value(true);
  *txn.add_success()->mutable_request_range() = OldestUnder(options_.name + "/");
  writing_ = true;
  calls_->Write(txn, Then(&QueuePlace::OnClaimed));
}

void QueuePlace::OnClaimed(const TxnResponse& response) {
  if (!response.succeeded()) {
    // The earlier call has deleted the key meanwhile.
    if (written_ == 0 && done_) return TakePlace();
    return Fail(absl::UnknownError(options_.lost_error));
  }
  held_ = response.header();
  written_ = response.header().revision();
  const RangeResponse& oldest = response.responses(1).response_range();
  removable_ = oldest.kvs(0).create_revision() != revision_;
  OnWritten(oldest);
}

void QueuePlace::OnWritten(const RangeResponse& oldest) {
  if (!done_) return Withdraw();
  oldest.kvs(0).create_revision() == revision_ ? Complete() : FindPredecessor();
}

void QueuePlace::FindPredecessor() {
  // Waits only for the immediate predecessor, so that each deletion wakes one waiter.
  RangeRequest range = OldestUnder(options_.name + "/");
  range.set_sort_order(RangeRequest::DESCEND);
  range.set_max_create_revision(revision_ - 1);
  calls_->Range(range, Then(&QueuePlace::OnPredecessor));
}

void QueuePlace::OnPredecessor(const RangeResponse& response) {
  if (response.kvs().empty()) return CheckPlace();
  WaitForDeletion(response.kvs(0).key(), response.header().revision());
  if (options_.on_wait) options_.on_wait();
}

void QueuePlace::WaitForDeletion(const std::string& key, int64_t revision) {
  etcdserverpb::WatchCreateRequest request;
  request.set_key(key);
  request.set_start_revision(revision);
  request.add_filters(etcdserverpb::WatchCreateRequest::NOPUT);
  calls_->Watch(request, Then(&QueuePlace::OnEvents));
}

void QueuePlace::OnEvents(const WatchResponse& response) {
  if (response.canceled() && response.compact_revision() == 0) {
    calls_->Cancel();
    return Fail(CancelError(response));
  }
  // If a compaction has cancelled the watch, the queue is read again.
  if (!response.canceled() && response.events().empty()) return;
  calls_->Cancel();
  // Keys older than the deleted one may still exist.
  IsPlanted(PlantedBug::kLockTakenInTurn) ? CheckPlace() : FindPredecessor();
}

void QueuePlace::CheckPlace() {
  RangeRequest range;
  range.set_key(key_);
  calls_->Range(range, Then(&QueuePlace::OnOwnKey));
}

void QueuePlace::OnOwnKey(const RangeResponse& response) {
  held_ = response.header();
  if (response.kvs().empty() || response.kvs(0).create_revision() != revision_) {
    removable_ = false;
    return Fail(absl::UnknownError(options_.lost_error));
  }
  response.kvs(0).mod_revision() == written_ ? Complete() : Claim();
}

void QueuePlace::Leave() {
  if (!done_) return;
  const std::shared_ptr<QueuePlace> self = shared_from_this();  // the callbacks may be the only owners
  done_ = nullptr;
  if (writing_ || !outcome_.ok()) return;
  calls_->Cancel();
  Withdraw();
}

void QueuePlace::Release() {
  TxnRequest txn = IfCreatedAt(key_, revision_);
  txn.add_success()->mutable_request_delete_range()->set_key(key_);
  calls_->Txn(txn, [self = shared_from_this()](const absl::StatusOr<TxnResponse>&) {});
}

void QueuePlace::Withdraw() {
  if (!removable_) return Complete();
  TxnRequest txn = IfCreatedAt(key_, revision_);
  if (!IsPlanted(PlantedBug::kLeaverTakesKey)) {
    txn.mutable_compare(0)->set_target(Compare::MOD);
    txn.mutable_compare(0)->set_mod_revision(written_);
  }
  txn.add_success()->mutable_request_delete_range()->set_key(key_);
  calls_->Withdraw(txn, [self = shared_from_this()] { self->Complete(); });
}

void QueuePlace::Fail(const absl::Status& status) {
  const std::shared_ptr<QueuePlace> self = shared_from_this();
  outcome_ = PlainError(status);
  // The caller gets the error after the key is deleted, or at once if the cluster is unavailable.
  if (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status)) Complete();
  Withdraw();
}

void QueuePlace::Complete() {
  if (done_) std::exchange(done_, nullptr)(outcome_);
}

}  // namespace kvorum::lock
