#include "sim/net/tap.h"

namespace kvorum::sim {

Tap::Line::Line(Tap* tap, MemberId id, member::PeerTransport* transport, Executor* loop)
    : tap_(*tap), id_(id), transport_(*transport), loop_(*loop) {
  tap_.lines_[id_] = this;
}

void Tap::Line::Send(std::vector<raft::Message> messages) {
  for (const raft::Message& message : messages) tap_.recorder_.Sent(message);
  tap_.messages_ += messages.size();
  transport_.Send(std::move(messages));
}

void Tap::Line::SendSnapshot(member::OutgoingSnapshot snapshot) {
  tap_.recorder_.Sent(snapshot.message);
  ++tap_.snapshots_;
  transport_.SendSnapshot(std::move(snapshot));
}

void Tap::Line::Receive(raft::Message message) {
  const MessageManner& manner = tap_.manner_;
  const auto happens = [this](uint64_t one_in) {
    return one_in != 0 && tap_.scheduler_.chance().OneIn(1, one_in);
  };
  if (happens(manner.lost_one_in)) return;
  // The receiver could not detect a duplicate of a forwarded proposal.
  if (message.type != raft::MessageType::kProp && happens(manner.doubled_one_in)) Deliver(message);
  if (!happens(manner.late_one_in)) return Deliver(std::move(message));
  loop_.PostAfter(std::chrono::nanoseconds(tap_.scheduler_.Between(0, manner.late)),
                  [this, message = std::move(message)]() mutable { Deliver(std::move(message)); });
}

void Tap::Line::Deliver(raft::Message message) {
  if (tap_.filter_ && !tap_.filter_(message)) return;
  tap_.scheduler_.Note(message.from.value() << 32 ^ message.to.value() << 16 ^
                       static_cast<uint64_t>(message.type) ^ message.index.value() << 20);
  receiver_->Receive(std::move(message));
}

void Tap::Inject(raft::Message message) {
  member::PeerReceiver& receiver = *lines_.at(MemberId(message.to.value()))->receiver_;
  receiver.Receive(std::move(message));
}

}  // namespace kvorum::sim
