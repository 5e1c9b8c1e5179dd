#pragma once

#include <map>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "node/member/ports.h"
#include "sim/recorder.h"
#include "sim/scheduler.h"

namespace kvorum::sim {

/// Fault rates for single Raft messages, as one in N (0: never). Over TCP, these faults need a connection to
/// break at the right moment, which is too rare in a run.
struct MessageManner {
  uint64_t lost_one_in = 0;
  uint64_t doubled_one_in = 0;
  uint64_t late_one_in = 0;  ///< later messages overtake the delayed one
  Instant late = 300'000'000;
};

/// Wraps each member's transport, to record sent messages and inject faults on arrival. Not thread-safe.
class Tap {
 public:
  /// The wrapper for one process.
  class Line final : public member::PeerTransport, public member::PeerReceiver {
   public:
    /// All borrowed. `loop` is the transport's.
    Line(Tap* tap, MemberId id, member::PeerTransport* transport, Executor* loop);
    ~Line() override { tap_.lines_.erase(id_); }
    void Connect(member::PeerReceiver* receiver) { receiver_ = receiver; }

    void Send(std::vector<raft::Message> messages) override;
    void SendSnapshot(member::OutgoingSnapshot snapshot) override;
    void AddPeer(raft::NodeId id, const std::vector<std::string>& urls) override {
      transport_.AddPeer(id, urls);
    }
    void RemovePeer(raft::NodeId id) override { transport_.RemovePeer(id); }
    void UpdatePeer(raft::NodeId id, const std::vector<std::string>& urls) override {
      transport_.UpdatePeer(id, urls);
    }
    void SetHistory(const identity::HistoryId& history) override { transport_.SetHistory(history); }
    std::optional<MonotonicTime> ActiveSince(raft::NodeId id) const override {
      return transport_.ActiveSince(id);
    }
    bool LooksAtTerms(raft::NodeId id) const override { return transport_.LooksAtTerms(id); }

    void Receive(raft::Message message) override;
    void ReceiveSnapshot(raft::Message message, absl::AnyInvocable<void(absl::Status)> done) override {
      receiver_->ReceiveSnapshot(std::move(message), std::move(done));
    }
    void ReportUnreachable(raft::NodeId id) override { receiver_->ReportUnreachable(id); }
    void ReportGone(raft::NodeId id) override { receiver_->ReportGone(id); }
    void ReportSnapshot(raft::NodeId id, bool finished) override { receiver_->ReportSnapshot(id, finished); }
    void OnRefused(const member::Refusal& refusal) override { receiver_->OnRefused(refusal); }
    void OnConflict(member::Conflict conflict) override { receiver_->OnConflict(std::move(conflict)); }

   private:
    friend class Tap;
    void Deliver(raft::Message message);

    Tap& tap_;
    const MemberId id_;
    member::PeerTransport& transport_;
    Executor& loop_;
    member::PeerReceiver* receiver_ = nullptr;
  };

  Tap(Scheduler* scheduler, MessageManner manner, Recorder* recorder)
      : scheduler_(*scheduler), manner_(manner), recorder_(*recorder) {}

  MessageManner& manner() { return manner_; }
  Recorder* recorder() { return &recorder_; }
  /// Whether a process runs as this member.
  bool Runs(MemberId id) const { return lines_.contains(id); }
  uint64_t messages() const { return messages_; }
  uint64_t snapshots() const { return snapshots_; }

  // For scenarios.

  /// Called for each arriving message. Returning false drops the message.
  using Filter = absl::AnyInvocable<bool(const raft::Message& message)>;
  void SetFilter(Filter filter) { filter_ = std::move(filter); }
  /// Delivers `message` now, regardless of network faults.
  void Inject(raft::Message message);

 private:
  Scheduler& scheduler_;
  MessageManner manner_;
  Recorder& recorder_;
  std::map<MemberId, Line*> lines_;
  Filter filter_;
  uint64_t messages_ = 0;
  uint64_t snapshots_ = 0;
};

}  // namespace kvorum::sim
