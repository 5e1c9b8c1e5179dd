#pragma once

#include <functional>

#include "node/member/address_book.h"
#include "node/member/metrics.h"
#include "node/member/ports.h"
#include "store/apply/observer.h"
#include "store/apply/state.h"

namespace kvorum::member {

/// Propagates state changes to the metrics, the transport and the hooks. On the apply executor unless noted.
class StateObserver final : public apply::Observer {
 public:
  struct Hooks {
    std::function<void()> on_removed;
    std::function<void()> on_cluster_change;  ///< of members, their capabilities, or the version
    std::function<void()> on_compaction;
    std::function<void(uint64_t index)> on_digest_request;
    std::function<void(const raft::Entry&, WallTime)> on_v2_time;
    std::function<void()> on_quota_exceeded;  ///< on any thread
  };
  /// `transport` is null if there are no other members.
  StateObserver(Metrics* metrics, PeerTransport* transport, AddressBook* addresses, Hooks hooks)
      : metrics_(*metrics), transport_(transport), addresses_(*addresses), hooks_(std::move(hooks)) {}
  /// Call before the state is opened.
  void Connect(const apply::State* state) { state_ = state; }

  void OnAlarms() override { metrics_.SetAlarms(state_->alarms().List(apply::AlarmType::kNone)); }
  void OnPermissions() override {
    metrics_.auth_revision.Set(static_cast<int64_t>(state_->auth().revision()));
  }
  void OnCluster() override {
    metrics_.SetAbilities(state_->cluster().abilities_in_use());
    metrics_.SetLearner(state_->cluster().local_role() == cluster::Role::kLearner);
    if (const std::string version = state_->cluster().version(); !version.empty()) {
      metrics_.SetClusterVersion(version);
    }
    hooks_.on_cluster_change();
  }
  void OnAbilities() override {
    metrics_.SetAbilities(state_->cluster().abilities_in_use());
    hooks_.on_cluster_change();
  }
  void OnPeerAdded(const cluster::Member& peer) override {
    if (transport_ != nullptr) transport_->AddPeer(NodeOf(peer.id), addresses_.Of(peer));
  }
  void OnPeerUrls(const cluster::Member& peer) override {
    if (transport_ != nullptr) transport_->UpdatePeer(NodeOf(peer.id), addresses_.Of(peer));
  }
  void OnPeerRemoved(MemberId peer) override {
    addresses_.Erase(peer);
    if (transport_ != nullptr) transport_->RemovePeer(NodeOf(peer));
  }
  void OnRemoved() override { hooks_.on_removed(); }
  void OnCompaction() override { hooks_.on_compaction(); }
  void OnDigestRequest(uint64_t index) override { hooks_.on_digest_request(index); }
  void OnV2Time(const raft::Entry& entry, WallTime time) override { hooks_.on_v2_time(entry, time); }
  void OnQuotaExceeded() override { hooks_.on_quota_exceeded(); }

 private:
  static raft::NodeId NodeOf(MemberId id) { return raft::NodeId(id.value()); }

  Metrics& metrics_;
  PeerTransport* const transport_;
  AddressBook& addresses_;
  const Hooks hooks_;
  const apply::State* state_ = nullptr;
};

}  // namespace kvorum::member
