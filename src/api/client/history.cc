#include "kvorum/history.h"

#include <utility>

#include "api/client/changes.h"
#include "api/client/client_impl.h"
#include "api/client/etcd_history.h"
#include "api/client/rollback.h"
#include "base/status.h"
#include "proto/history.pb.h"

namespace kvorum {

absl::Status client::ForEachChange(Client& client, const std::string& key, size_t limit,
                                   absl::FunctionRef<void(Change)> visit) {
  const std::shared_ptr<Client::Impl> impl = client.impl();
  size_t visited = 0;
  for (int64_t before = 0; visited < limit;) {
    kvorumpb::ChangesRequest request;
    request.set_key(impl->encoder.Key(key));
    request.set_before(before);
    request.set_limit(static_cast<int64_t>(std::min<size_t>(limit - visited, INT64_MAX)));
    auto rpc = impl->Make<kvorumpb::ChangesResponse, kvorumpb::ChangesResponse>(
        "/kvorumpb.History/Changes", std::move(request), client::Retry::kYes,
        [](auto& response) { return std::move(response); });
    absl::StatusOr<kvorumpb::ChangesResponse> response = std::move(rpc).Wait();
    if (absl::IsUnimplemented(response.status())) {
      KVORUM_ASSIGN_OR_RETURN(std::vector<Change> changes, HistoryOnEtcd(client, key, limit));
      for (size_t i = visited; i < changes.size(); ++i) visit(std::move(changes[i]));
      break;
    }
    if (!response.ok()) return response.status();
    for (kvorumpb::Change& encoded : *response->mutable_changes()) {
      Change change{
          .event = impl->encoder.Decode(*encoded.mutable_event()), .time = {}, .user = encoded.user()};
      if (encoded.unix_seconds() != 0) {
        change.time = std::chrono::system_clock::time_point(std::chrono::seconds(encoded.unix_seconds()));
      }
      before = change.event.pair.mod_revision;
      ++visited;
      visit(std::move(change));
    }
    if (!response->more()) break;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<Change>> HistoryOf(Client& client, const std::string& key, size_t most) {
  std::vector<Change> changes;
  KVORUM_RETURN_IF_ERROR(client::ForEachChange(
      client, key, most, [&changes](Change change) { changes.push_back(std::move(change)); }));
  return changes;
}

absl::StatusOr<int64_t> RevisionAt(Client& client, std::chrono::system_clock::time_point time) {
  kvorumpb::AtRequest request;
  request.set_unix_seconds(std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count());
  return client.impl()
      ->Make<int64_t, kvorumpb::AtResponse>(
          "/kvorumpb.History/At", std::move(request), client::Retry::kYes,
          [](auto& response) { return std::min(response.revision(), response.header().revision()); })
      .Wait();
}

absl::StatusOr<RollbackResult> Rollback(Client& client, const KeyRange& keys, int64_t revision,
                                        const RollbackOptions& options) {
  return client::RollBack(client, {.ranges = {keys}}, revision, options);
}

}  // namespace kvorum
