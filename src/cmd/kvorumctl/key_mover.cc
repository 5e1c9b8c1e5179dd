#include "cmd/kvorumctl/key_mover.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "cmd/cli/exit.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/session.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

/// Whether a transaction with this error has certainly changed nothing.
bool IsRefusal(const absl::Status& status) {
  if (client::MayHaveHappened(status)) return false;
  return absl::IsInvalidArgument(status) || absl::IsResourceExhausted(status) ||
         absl::IsPermissionDenied(status) || absl::IsNotFound(status);
}

}  // namespace

absl::Status KeyMover::Add(mvccpb::KeyValue source, std::string destination) {
  const size_t bytes = 2 * (source.key().size() + destination.size()) + source.value().size();
  if (pending_.size() >= max_keys_ || pending_bytes_ + bytes > kMaxBatchBytes)
    KVORUM_RETURN_IF_ERROR(Flush());
  pending_bytes_ += bytes;
  pending_.push_back({.source = std::move(source), .destination = std::move(destination)});
  return absl::OkStatus();
}

etcdserverpb::TxnRequest KeyMover::RequestFor(std::span<const Move> moves) const {
  etcdserverpb::TxnRequest txn;
  for (const auto& [source, destination] : moves) {
    *txn.add_compare() = HasModRevision(source.key(), source.mod_revision());
    if (spared_after_ != 0) *txn.add_compare() = UnchangedAfter(destination, spared_after_);
    etcdserverpb::PutRequest* put = txn.add_success()->mutable_request_put();
    put->set_key(destination);
    put->set_value(source.value());
    put->set_lease(source.lease());
    txn.add_success()->mutable_request_delete_range()->set_key(source.key());
  }
  return txn;
}

absl::Status KeyMover::Flush() {
  const std::vector<Move> moves = std::exchange(pending_, {});
  pending_bytes_ = 0;
  size_t limit = max_keys_;
  for (std::span<const Move> left = moves; !left.empty();) {
    const size_t count = std::min(left.size(), limit);
    const auto response = connection_.CallRaw<etcdserverpb::TxnResponse>(
        "/etcdserverpb.KV/Txn", RequestFor(left.first(count)), client::Retry::kNo);
    if (response.ok() && response->succeeded()) {
      moved_ += count;
      left = left.subspan(count);
    } else if (count > 1 && (response.ok() || IsRefusal(response.status()))) {
      limit = count / 2;
      // Only the server's limits also apply to later transactions.
      if (absl::IsInvalidArgument(response.status())) max_keys_ = limit;
    } else if (!response.ok()) {
      return connection_.Explain(response.status());
    } else {
      return cli::ExitWith(
          cli::kExitError,
          fmt::format("{} or its destination was changed in the meantime, so the key was not moved",
                      Quoted(left.front().source.key())));
    }
  }
  return absl::OkStatus();
}

}  // namespace kvorum::ctl
