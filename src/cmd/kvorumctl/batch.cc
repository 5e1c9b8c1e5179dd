#include "cmd/kvorumctl/batch.h"

#include <utility>

#include "absl/strings/match.h"
#include "base/prefix.h"
#include "base/status.h"
#include "cmd/cli/exit.h"

namespace kvorum::ctl {
namespace {

constexpr std::chrono::hours kMaxPutDelay(1);
constexpr std::chrono::milliseconds kMinRestoreTime(100);
/// A gap of this many revisions between two of our writes indicates --bump-revision.
constexpr int64_t kMinRevisionBump = 100'000'000;

const std::string& KeyOf(const etcdserverpb::RequestOp& op) {
  return op.has_request_put() ? op.request_put().key() : op.request_delete_range().key();
}

}  // namespace

absl::Status Batch::FlushIfFull(size_t bytes) {
  const bool full =
      static_cast<size_t>(request_.success_size()) >= max_ops_ || bytes_ + bytes > kMaxBatchBytes;
  if (full && request_.success_size() > 0) KVORUM_RETURN_IF_ERROR(Flush());
  bytes_ += bytes;
  return absl::OkStatus();
}

absl::Status Batch::Put(std::string key, std::string value) {
  KVORUM_RETURN_IF_ERROR(FlushIfFull(2 * key.size() + value.size()));
  etcdserverpb::PutRequest* put = request_.add_success()->mutable_request_put();
  put->set_key(std::move(key));
  put->set_value(std::move(value));
  return absl::OkStatus();
}

absl::Status Batch::Delete(std::string key) {
  KVORUM_RETURN_IF_ERROR(FlushIfFull(2 * key.size()));
  request_.add_success()->mutable_request_delete_range()->set_key(std::move(key));
  return absl::OkStatus();
}

/// An attempt that timed out may be applied much later, and must not overwrite newer writes.
void Batch::SetGuards() {
  request_.clear_compare();
  if (!guards_ && spared_after_ == 0) return;
  for (const etcdserverpb::RequestOp& op : request_.success())
    *request_.add_compare() = UnchangedAfter(KeyOf(op), spared_after_ != 0 ? spared_after_ : revision_);
}

void Batch::NoteLatePuts(bool is_retried) {
  if (!is_retried && late_puts_.empty()) return;
  for (const etcdserverpb::RequestOp& op : request_.success()) {
    const auto late_put = late_puts_.find(KeyOf(op));
    if (is_retried && op.has_request_put()) {
      late_puts_[KeyOf(op)] = {.until = SystemClock().Now() + kMaxPutDelay};
    } else if (late_put != late_puts_.end()) {
      late_put->second.is_deleted = !op.has_request_put();
    }
  }
}

absl::Status Batch::UndoLatePuts() {
  std::erase_if(late_puts_,
                [now = SystemClock().Now()](const auto& late_put) { return late_put.second.until < now; });
  const uint64_t before = written_;
  for (const auto& [key, late_put] : late_puts_) {
    if (late_put.is_deleted) KVORUM_RETURN_IF_ERROR(Delete(key));
  }
  absl::Status status = Flush();
  written_ = before;
  return status;
}

/// A restore can keep the cluster ID and advance the revision. Reading back the last put detects that case.
absl::StatusOr<bool> Batch::HasSameHistory(const etcdserverpb::ResponseHeader& header) {
  if (revision_ == 0) return true;
  if (header.cluster_id() != cluster_ || header.revision() < revision_) return false;
  if (!guards_ || last_put_.key().empty() || header.revision() <= revision_ + 1 ||
      SystemClock().Now() < answered_ + kMinRestoreTime)
    return true;
  etcdserverpb::RangeRequest range = last_put_;
  const client::CallOptions call = to_.OptionsFor(time_limit_, client::Retry::kYes);
  auto found = to_.cluster()->Await<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", range, call);
  if (absl::IsOutOfRange(found.status())) {  // compacted
    if (is_last_put_deleted_) return true;
    range.set_revision(header.revision() - 1);
    found = to_.cluster()->Await<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", range, call);
    if (absl::IsOutOfRange(found.status())) return true;
    // Another client may have deleted the key.
    if (found.ok() && found->kvs().empty()) return header.revision() - revision_ < kMinRevisionBump;
  }
  if (!found.ok()) return to_.Explain(found.status());
  return !found->kvs().empty() && found->kvs(0).mod_revision() >= last_put_.revision();
}

void Batch::NoteLastPut() {
  for (const etcdserverpb::RequestOp& op : request_.success()) {
    if (op.has_request_put()) {
      last_put_.set_key(KeyOf(op));
      last_put_.set_revision(revision_);
      last_put_.set_keys_only(true);
    }
    if (KeyOf(op) == last_put_.key()) is_last_put_deleted_ = !op.has_request_put();
  }
}

absl::Status Batch::Flush() {
  if (request_.success_size() == 0) return absl::OkStatus();
  bool is_retried = false;
  for (bool is_written = false; !is_written;) {
    SetGuards();
    client::CallOptions call = to_.OptionsFor(time_limit_, client::Retry::kNo);
    call.is_wanted = [&is_retried] { return is_retried = true; };
    const auto response =
        to_.cluster()->Await<etcdserverpb::TxnResponse>("/etcdserverpb.KV/Txn", request_, call);
    // A user may be allowed to write keys, but not to read them.
    if (absl::StrContains(response.status().message(), "permission denied") && std::exchange(guards_, false))
      continue;
    if (!response.ok()) return to_.Explain(response.status());
    KVORUM_ASSIGN_OR_RETURN(const bool is_same, HasSameHistory(response->header()));
    if (!is_same) {
      return cli::ExitWith(cli::kExitError,
                           "the destination cluster was restored or replaced, and is missing changes",
                           "Delete the copied keys and start again.");
    }
    cluster_ = response->header().cluster_id();
    revision_ = response->header().revision();
    answered_ = SystemClock().Now();
    is_written = response->succeeded();
    if (!is_written && spared_after_ != 0)
      return cli::ExitWith(cli::kExitError, "a key at the destination was changed in the meantime");
  }
  NoteLatePuts(is_retried);
  NoteLastPut();
  written_ += static_cast<uint64_t>(request_.success_size());
  request_.Clear();
  bytes_ = 0;
  return absl::OkStatus();
}

etcdserverpb::Compare HasModRevision(const std::string& key, int64_t revision) {
  etcdserverpb::Compare compare;
  compare.set_key(key);
  compare.set_target(etcdserverpb::Compare::MOD);
  compare.set_result(etcdserverpb::Compare::EQUAL);
  compare.set_mod_revision(revision);
  return compare;
}

etcdserverpb::Compare UnchangedAfter(const std::string& key, int64_t revision) {
  etcdserverpb::Compare compare = HasModRevision(key, revision + 1);
  compare.set_result(etcdserverpb::Compare::LESS);
  return compare;
}

etcdserverpb::RangeRequest PrefixRange(const std::string& prefix) {
  etcdserverpb::RangeRequest range;
  range.set_key(prefix.empty() ? std::string(1, '\0') : prefix);
  range.set_range_end(PrefixEnd(prefix));
  return range;
}

}  // namespace kvorum::ctl
