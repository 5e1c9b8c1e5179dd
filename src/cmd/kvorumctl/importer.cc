#include "cmd/kvorumctl/importer.h"

#include <utility>

#include "absl/strings/match.h"
#include "api/client/too_large.h"
#include "base/random.h"
#include "base/status.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/batch.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

constexpr char kTxnMethod[] = "/etcdserverpb.KV/Txn";
/// A lease may end between the check and the write.
constexpr int kMaxFlushes = 10;

}  // namespace

absl::Status Importer::Add(cli::Pair pair) {
  const size_t bytes = pair.key.size() + pair.value.size();
  const bool is_full = waiting_.size() >= options_.max_ops && !waiting_.contains(pair.key);
  if (is_full || bytes_ + bytes > kMaxBatchBytes) KVORUM_RETURN_IF_ERROR(Flush());
  bytes_ += bytes;
  cli::Pair& place = waiting_[pair.key];
  place = std::move(pair);
  return absl::OkStatus();
}

absl::Status Importer::Flush() {
  if (waiting_.empty()) return absl::OkStatus();
  absl::Status status = TryFlush();
  for (int i = 1; i < kMaxFlushes && absl::StrContains(status.message(), "lease not found"); ++i) {
    is_lease_alive_.clear();
    status = TryFlush();
  }
  waiting_.clear();
  bytes_ = 0;
  return status;
}

absl::StatusOr<bool> Importer::IsLeaseAlive(int64_t lease) {
  if (const auto known = is_lease_alive_.find(lease); known != is_lease_alive_.end()) return known->second;
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(lease);
  KVORUM_ASSIGN_OR_RETURN(const auto response, to_.Read<etcdserverpb::LeaseTimeToLiveResponse>(
                                                   "/etcdserverpb.Lease/LeaseTimeToLive", request));
  return is_lease_alive_[lease] = response.grantedttl() > 0;
}

absl::StatusOr<int64_t> Importer::Grant(int64_t lease, int64_t ttl) {
  etcdserverpb::LeaseGrantRequest request;
  request.set_id(lease != 0 ? lease : static_cast<int64_t>(Random(SystemEntropy()).Next() >> 1 | 1));
  request.set_ttl(ttl);
  if (!options_.dry_run) {
    // With an ID, the grant is idempotent.
    const absl::Status status =
        to_.Read<etcdserverpb::LeaseGrantResponse>("/etcdserverpb.Lease/LeaseGrant", request).status();
    if (!absl::StrContains(status.message(), "lease already exists")) KVORUM_RETURN_IF_ERROR(status);
  }
  granted_.insert(request.id());
  is_lease_alive_[request.id()] = true;
  return request.id();
}

absl::StatusOr<std::optional<int64_t>> Importer::LeaseFor(const cli::Pair& pair) {
  const int64_t ttl = pair.ttl.value_or(0);
  int64_t own = pair.lease;
  int64_t& lease = own != 0 ? own : by_ttl_[ttl];
  KVORUM_ASSIGN_OR_RETURN(const bool is_alive, lease == 0 ? false : IsLeaseAlive(lease));
  if (is_alive) return lease;
  if (pair.lease != 0 && (ttl == 0 || granted_.contains(lease))) return std::nullopt;
  KVORUM_ASSIGN_OR_RETURN(lease, Grant(pair.lease, ttl));
  return lease;
}

absl::StatusOr<std::vector<mvccpb::KeyValue>> Importer::ReadWaiting() {
  etcdserverpb::TxnRequest all;
  for (const auto& [key, pair] : waiting_) all.add_success()->mutable_request_range()->set_key(key);
  client::CallOptions call = to_.OptionsFor(cli::TimeLimit::kCommandTimeout, client::Retry::kYes);
  call.max_response_bytes = 8 * kMaxBatchBytes;
  auto together = to_.cluster()->Await<etcdserverpb::TxnResponse>(kTxnMethod, all, call);
  if (!together.ok() && !absl::IsResourceExhausted(together.status())) return to_.Explain(together.status());
  std::vector<mvccpb::KeyValue> found;
  for (const auto& [key, pair] : waiting_) {
    const auto at = static_cast<int>(found.size());
    etcdserverpb::RangeResponse response;
    if (together.ok()) {
      response = std::move(*together->mutable_responses(at)->mutable_response_range());
    } else {
      KVORUM_ASSIGN_OR_RETURN(response, to_.Read<etcdserverpb::RangeResponse>(
                                            "/etcdserverpb.KV/Range", all.success(at).request_range()));
    }
    found.push_back(response.kvs().empty() ? mvccpb::KeyValue() : std::move(*response.mutable_kvs(0)));
    // A longer value is truncated, because only the fact that the values differ matters.
    if (found.back().value().size() > pair.value.size()) {
      found.back().mutable_value()->resize(pair.value.size() + 1);
      found.back().mutable_value()->shrink_to_fit();
    }
  }
  return found;
}

absl::Status Importer::Write(const etcdserverpb::TxnRequest& txn) {
  const client::CallOptions call = to_.OptionsFor(cli::TimeLimit::kCommandTimeout, client::Retry::kNo);
  absl::Status status = to_.cluster()->Await<etcdserverpb::TxnResponse>(kTxnMethod, txn, call).status();
  if (client::MayHaveHappened(status)) counts_.uncertain = static_cast<uint64_t>(txn.success_size());
  if (!client::IsRequestTooLarge(status)) return status.ok() ? status : to_.Explain(status);
  // A put alone is a few bytes smaller than any transaction.
  for (const etcdserverpb::RequestOp& op : txn.success()) {
    status = to_.cluster()
                 ->Await<etcdserverpb::PutResponse>("/etcdserverpb.KV/Put", op.request_put(), call)
                 .status();
    if (client::MayHaveHappened(status)) counts_.uncertain = 1;
    if (!status.ok()) return to_.Explain(status);
    ++counts_.written;
  }
  return absl::OkStatus();
}

absl::Status Importer::TryFlush() {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<mvccpb::KeyValue> found, ReadWaiting());
  Counts counts = counts_;
  etcdserverpb::TxnRequest txn;
  std::string left_out;
  auto next_old = found.begin();
  for (const auto& [key, pair] : waiting_) {
    const mvccpb::KeyValue& old = *next_old++;
    std::optional<int64_t> lease = 0;
    if (pair.lease != 0 || pair.ttl) {
      KVORUM_ASSIGN_OR_RETURN(lease, LeaseFor(pair));
    }
    if (!lease) {
      ++counts.left_out;
      left_out += fmt::format("~ {}: left out, because its lease has ended\n", cli::ReadableKey(key));
    } else if (!old.key().empty() && old.value() == pair.value && old.lease() == *lease) {
      ++counts.same;
    } else {
      ++counts.written;
      const bool is_new = old.key().empty();
      if (options_.dry_run) {
        session_.PrintResult(fmt::format("{} {}", is_new ? "+" : "~", cli::ReadableKey(key)),
                             cli::JsonObject().Text("key", key).Text("change", is_new ? "create" : "update"));
        continue;
      }
      etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
      put.set_key(key);
      put.set_value(pair.value);
      put.set_lease(*lease);
    }
  }
  if (txn.success_size() > 0) KVORUM_RETURN_IF_ERROR(Write(txn));
  if (!left_out.empty()) cli::PrintNotice(left_out);
  counts_ = counts;
  return absl::OkStatus();
}

}  // namespace kvorum::ctl
