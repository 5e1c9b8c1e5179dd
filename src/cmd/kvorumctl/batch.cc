#include "cmd/kvorumctl/batch.h"

#include <utility>

#include "absl/strings/match.h"
#include "base/prefix.h"
#include "base/status.h"

namespace kvorum::ctl {

absl::Status Batch::MakeRoomFor(size_t bytes) {
  const bool full =
      static_cast<size_t>(request_.success_size()) >= max_ops_ || bytes_ + bytes > kMaxBatchBytes;
  if (full && request_.success_size() > 0) KVORUM_RETURN_IF_ERROR(Flush());
  bytes_ += bytes;
  return absl::OkStatus();
}

absl::Status Batch::Put(std::string key, std::string value) {
  KVORUM_RETURN_IF_ERROR(MakeRoomFor(2 * key.size() + value.size()));
  etcdserverpb::PutRequest* put = request_.add_success()->mutable_request_put();
  put->set_key(std::move(key));
  put->set_value(std::move(value));
  return absl::OkStatus();
}

absl::Status Batch::Delete(std::string key) {
  KVORUM_RETURN_IF_ERROR(MakeRoomFor(2 * key.size()));
  request_.add_success()->mutable_request_delete_range()->set_key(std::move(key));
  return absl::OkStatus();
}

/// A try that has timed out may still be applied, long after the next one. It must not undo what came since.
void Batch::SetGuards() {
  request_.clear_compare();
  if (!guards_) return;
  for (const etcdserverpb::RequestOp& op : request_.success()) {
    etcdserverpb::Compare& compare = *request_.add_compare();
    compare.set_key(op.has_request_put() ? op.request_put().key() : op.request_delete_range().key());
    compare.set_target(etcdserverpb::Compare::MOD);
    compare.set_result(etcdserverpb::Compare::LESS);
    compare.set_mod_revision(revision_ + 1);
  }
}

absl::Status Batch::Flush() {
  if (request_.success_size() == 0) return absl::OkStatus();
  for (bool is_written = false; !is_written;) {
    SetGuards();
    const auto response = to_.Write<etcdserverpb::TxnResponse>("/etcdserverpb.KV/Txn", request_, within_);
    // A user may be allowed to write keys, but not to read them.
    if (absl::StrContains(response.status().message(), "permission denied") && std::exchange(guards_, false))
      continue;
    if (!response.ok()) return response.status();
    revision_ = response->header().revision();
    is_written = response->succeeded();
  }
  written_ += static_cast<uint64_t>(request_.success_size());
  request_.Clear();
  bytes_ = 0;
  return absl::OkStatus();
}

etcdserverpb::RangeRequest PrefixRange(const std::string& prefix) {
  etcdserverpb::RangeRequest range;
  range.set_key(prefix.empty() ? std::string(1, '\0') : prefix);
  range.set_range_end(PrefixEnd(prefix));
  return range;
}

}  // namespace kvorum::ctl
