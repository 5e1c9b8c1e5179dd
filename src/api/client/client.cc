#include "kvorum/client.h"

#include <utility>

#include "api/client/client_impl.h"
#include "api/client/encryption.h"
#include "api/client/pages.h"
#include "base/status.h"

namespace kvorum {
namespace {

using client::Cluster;
using client::Retry;

/// Whether either branch has a write, including in nested transactions.
bool Writes(const etcdserverpb::TxnRequest& txn) {
  for (const auto* ops : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *ops) {
      if (!op.has_request_range() && !(op.has_request_txn() && !Writes(op.request_txn()))) return true;
    }
  }
  return false;
}

absl::StatusOr<std::shared_ptr<const http::TlsContext>> TlsOf(const ClientOptions& options) {
  const bool wanted = !options.ca_file.empty() || !options.cert_file.empty() ||
                      !options.server_name.empty() || options.insecure_skip_verify;
  if (!wanted) return nullptr;
  http::TlsOptions tls;
  tls.trusted_ca_file = options.ca_file;
  tls.cert_file = options.cert_file;
  tls.key_file = options.key_file;
  tls.server_name = options.server_name;
  tls.skip_verify = options.insecure_skip_verify;
  return http::TlsContext::ForClient(tls);
}

}  // namespace

bool internal::IsClientThread() { return client::RunsCallbacks(); }

bool MayHaveHappened(const absl::Status& status) { return client::MayHaveHappened(status); }

absl::StatusOr<std::unique_ptr<Client>> Client::Connect(const ClientOptions& options) {
  if (options.endpoints.empty()) return absl::InvalidArgumentError("no endpoints are given");
  if (!options.token.empty() && !options.user.empty()) {
    return absl::InvalidArgumentError("both a token and a user are given: use only one");
  }
  if (options.user.empty() && !options.password.empty())
    return absl::InvalidArgumentError("a password is given without a user");
  if (options.key_file.empty() != options.cert_file.empty()) {
    return absl::InvalidArgumentError("a certificate and its key must be given together");
  }
  client::ClusterOptions cluster;
  KVORUM_ASSIGN_OR_RETURN(cluster.tls, TlsOf(options));
  if (cluster.tls != nullptr) KVORUM_RETURN_IF_ERROR(client::CheckAllUseTls(options.endpoints));
  cluster.endpoints = options.endpoints;
  cluster.user = options.user;
  cluster.password = options.password;
  cluster.token = options.token;
  cluster.dial_timeout = options.dial_timeout;
  cluster.keepalive_time = options.keepalive_time;
  cluster.keepalive_timeout = options.keepalive_timeout;
  cluster.max_send_bytes = options.max_request_bytes;
  cluster.max_receive_bytes = options.max_response_bytes;
  cluster.on_interruption = options.on_interruption;
  return std::unique_ptr<Client>(
      new Client(std::make_shared<Impl>(Cluster::Create(std::move(cluster)), options)));
}

Client::Client(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

Client::~Client() {
  if (impl_->owns_cluster) impl_->cluster->Stop();
}

Call<GetResult> Client::Get(const KeyRange& keys, GetOptions options) {
  return impl_->Make<GetResult, etcdserverpb::RangeResponse>(
      "/etcdserverpb.KV/Range", impl_->encoder.Range(keys, options), Retry::kYes,
      [impl = impl_](auto& response) { return impl->encoder.Decode(response); });
}

Call<PutResult> Client::Put(const std::string& key, std::string value, PutOptions options) {
  return impl_->Make<PutResult, etcdserverpb::PutResponse>(
      "/etcdserverpb.KV/Put", impl_->encoder.Put(key, std::move(value), options), Retry::kNo,
      [impl = impl_](auto& response) { return impl->encoder.Decode(response); });
}

Call<DeleteResult> Client::Delete(const KeyRange& keys, DeleteOptions options) {
  return impl_->Make<DeleteResult, etcdserverpb::DeleteRangeResponse>(
      "/etcdserverpb.KV/DeleteRange", impl_->encoder.Delete(keys, options), Retry::kNo,
      [impl = impl_](auto& response) { return impl->encoder.Decode(response); });
}

Call<TxnResult> Client::Txn(const TxnSpec& txn) {
  etcdserverpb::TxnRequest request = impl_->encoder.Txn(txn);
  const Retry retry = Writes(request) ? Retry::kNo : Retry::kYes;
  return impl_->Make<TxnResult, etcdserverpb::TxnResponse>(
      "/etcdserverpb.KV/Txn", std::move(request), retry,
      [impl = impl_](auto& response) { return impl->encoder.Decode(response); });
}

Call<int64_t> Client::Compact(int64_t revision) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision);
  return impl_->Make<int64_t, etcdserverpb::CompactionResponse>(
      "/etcdserverpb.KV/Compact", std::move(request), Retry::kNo,
      [](auto& response) { return response.header().revision(); });
}

namespace {

void ScanOn(const std::shared_ptr<Client::Impl>& impl, const std::shared_ptr<client::Pages>& pages,
            Client::OnPage on_page, Call<int64_t>::Done done) {
  pages->Next([impl, pages, on_page = std::move(on_page),
               done = std::move(done)](absl::StatusOr<etcdserverpb::RangeResponse> page) mutable {
    if (!page.ok()) return done(page.status());
    const bool go_on = page->kvs().empty() || on_page(impl->encoder.Decode(*page).pairs);
    if (go_on && pages->more()) return ScanOn(impl, pages, std::move(on_page), std::move(done));
    done(pages->revision());
  });
}

}  // namespace

Call<int64_t> Client::Scan(const KeyRange& keys, OnPage on_page, int64_t page_size, GetOptions options) {
  page_size = std::max<int64_t>(page_size, 1);
  if (options.sort_by != SortBy::kKey || options.descending || options.limit != 0 || options.count_only) {
    return Call<int64_t>([error = absl::InvalidArgumentError("Scan cannot sort, limit or count the keys")](
                             Call<int64_t>::Done done) { done(error); });
  }
  auto pages = std::make_shared<client::Pages>(
      impl_->cluster, impl_->encoder.Range(keys, options),
      client::Pages::Options{
          .call = {.timeout = impl_->timeout}, .first_keys = page_size, .max_keys = page_size});
  return Call<int64_t>([impl = impl_, pages, on_page = std::move(on_page)](Call<int64_t>::Done done) mutable {
    ScanOn(impl, pages, std::move(on_page), std::move(done));
  });
}

Call<LeaseInfo> Client::LookUpLease(int64_t id, bool with_keys) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(id);
  request.set_keys(with_keys);
  return impl_->Make<LeaseInfo, etcdserverpb::LeaseTimeToLiveResponse>(
      "/etcdserverpb.Lease/LeaseTimeToLive", std::move(request), Retry::kYes, [impl = impl_](auto& response) {
        LeaseInfo info{.id = response.id(),
                       .granted_seconds = response.grantedttl(),
                       .remaining_seconds = response.ttl(),
                       .keys = {}};
        for (const std::string& key : response.keys()) {
          if (impl->encoder.HasPrefix(key)) info.keys.push_back(impl->encoder.StripPrefix(key));
        }
        return info;
      });
}

}  // namespace kvorum
