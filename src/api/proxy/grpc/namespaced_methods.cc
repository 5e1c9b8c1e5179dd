#include "api/proxy/grpc/namespaced_methods.h"

#include <string>
#include <utility>

#include "api/methods/methods.h"
#include "api/proxy/grpc/kv_messages.h"
#include "proto/history.pb.h"
#include "proto/v3election.pb.h"
#include "proto/v3lock.pb.h"

namespace kvorum::proxy_grpc {
namespace {

// An empty key stays empty, so that the cluster refuses it. A lock or an election may have an empty name.

void AddTo(const KeyPrefix& prefix, std::string* key) {
  if (!key->empty()) *key = prefix.Key(*key);
}
void StripFrom(const KeyPrefix& prefix, std::string* key) {
  if (key->starts_with(prefix.Key(""))) *key = std::string(prefix.Strip(*key));
}
void AddTo(const KeyPrefix& prefix, v3electionpb::LeaderKey* leader) {
  leader->set_name(prefix.Key(leader->name()));
  AddTo(prefix, leader->mutable_key());
}

/// `change` gets the prefix and a pointer to the parsed message.
template <typename Message, typename Change>
grpc::Translation::Function Rewrite(const KeyPrefix* prefix, Change change) {
  return [prefix, change](std::string_view encoded) -> absl::StatusOr<std::string> {
    Message message;
    if (!message.ParseFromArray(encoded.data(), static_cast<int>(encoded.size())))
      return absl::InternalError("grpc: error unmarshalling message");
    change(*prefix, &message);
    return message.SerializeAsString();
  };
}

constexpr auto kAddToName = [](const KeyPrefix& prefix, auto* request) {
  request->set_name(prefix.Key(request->name()));
};
constexpr auto kAddToKey = [](const KeyPrefix& prefix, auto* request) {
  AddTo(prefix, request->mutable_key());
};
constexpr auto kAddToLeader = [](const KeyPrefix& prefix, auto* request) {
  if (request->has_leader()) AddTo(prefix, request->mutable_leader());
};
constexpr auto kAddToRange = [](const KeyPrefix& prefix, auto* request) {
  auto [key, end] = prefix.Range(request->key(), request->range_end());
  request->set_key(std::move(key));
  request->set_range_end(std::move(end));
};

void AddToRangeRequest(const KeyPrefix& prefix, etcdserverpb::RangeRequest* request) {
  if (!AddPrefix(prefix, request)) request->clear_range_end();
}
void StripRange(const KeyPrefix& prefix, etcdserverpb::RangeStreamResponse* response) {
  if (response->has_range_response()) StripPrefix(prefix, response->mutable_range_response());
}
void StripChanges(const KeyPrefix& prefix, kvorumpb::ChangesResponse* response) {
  for (kvorumpb::Change& change : *response->mutable_changes()) {
    mvccpb::Event& event = *change.mutable_event();
    StripFrom(prefix, event.mutable_kv()->mutable_key());
    if (event.has_prev_kv()) StripFrom(prefix, event.mutable_prev_kv()->mutable_key());
  }
}
void StripLock(const KeyPrefix& prefix, v3lockpb::LockResponse* response) {
  StripFrom(prefix, response->mutable_key());
}
void StripCampaign(const KeyPrefix& prefix, v3electionpb::CampaignResponse* response) {
  StripFrom(prefix, response->mutable_leader()->mutable_name());
  StripFrom(prefix, response->mutable_leader()->mutable_key());
}
void StripLeader(const KeyPrefix& prefix, v3electionpb::LeaderResponse* response) {
  if (response->has_kv()) StripFrom(prefix, response->mutable_kv()->mutable_key());
}

}  // namespace

absl::StatusOr<grpc::Translation> TranslationOf(const KeyPrefix* prefix, std::string_view method) {
  using grpc::Translation;
  if (prefix->empty()) return Translation();
  const api_methods::Method* const row = api_methods::FindMethod(method);
  if (row != nullptr && row->namespacing == api_methods::Namespacing::kRelayed) return Translation();
  // One branch for each row with kTranslated.
  if (method == "/etcdserverpb.KV/RangeStream")
    return Translation{Rewrite<etcdserverpb::RangeRequest>(prefix, &AddToRangeRequest),
                       Rewrite<etcdserverpb::RangeStreamResponse>(prefix, &StripRange)};
  if (method == "/kvorumpb.History/Changes")
    return Translation{Rewrite<kvorumpb::ChangesRequest>(prefix, kAddToKey),
                       Rewrite<kvorumpb::ChangesResponse>(prefix, &StripChanges)};
  if (method == "/kvorumpb.History/Hold")
    return Translation{Rewrite<kvorumpb::HoldRequest>(prefix, kAddToRange)};
  if (method == "/v3lockpb.Lock/Lock")
    return Translation{Rewrite<v3lockpb::LockRequest>(prefix, kAddToName),
                       Rewrite<v3lockpb::LockResponse>(prefix, &StripLock)};
  if (method == "/v3lockpb.Lock/Unlock")
    return Translation{Rewrite<v3lockpb::UnlockRequest>(prefix, kAddToKey)};
  if (method == "/v3electionpb.Election/Campaign")
    return Translation{Rewrite<v3electionpb::CampaignRequest>(prefix, kAddToName),
                       Rewrite<v3electionpb::CampaignResponse>(prefix, &StripCampaign)};
  if (method == "/v3electionpb.Election/Proclaim")
    return Translation{Rewrite<v3electionpb::ProclaimRequest>(prefix, kAddToLeader)};
  if (method == "/v3electionpb.Election/Resign")
    return Translation{Rewrite<v3electionpb::ResignRequest>(prefix, kAddToLeader)};
  if (method == "/v3electionpb.Election/Leader" || method == "/v3electionpb.Election/Observe")
    return Translation{Rewrite<v3electionpb::LeaderRequest>(prefix, kAddToName),
                       Rewrite<v3electionpb::LeaderResponse>(prefix, &StripLeader)};
  return absl::UnimplementedError(
      "a proxy with --namespace does not relay this method, which could reach keys outside the namespace; "
      "connect to a member instead");
}

}  // namespace kvorum::proxy_grpc
