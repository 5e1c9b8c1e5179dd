#include "net/http/connection_limit.h"

#include <algorithm>

namespace kvorum::http {
namespace {

/// Connections that are compared to find one to close. The next search looks at the next ones.
constexpr size_t kSampleSize = 256;
constexpr size_t kOperatorConnections = 8;

}  // namespace

class ConnectionLimit::Slot::Stream final : public ByteStream {
 public:
  Stream(std::shared_ptr<Slot> slot, std::unique_ptr<ByteStream> socket)
      : slot_(std::move(slot)), socket_(std::move(socket)) {
    slot_->stream_ = this;
  }
  ~Stream() override { Close(); }

  // Users start the next read when the previous one has brought data.
  void Read(char* buffer, size_t size, std::shared_ptr<User> user) override {
    Touch();
    socket_->Read(buffer, size, std::move(user));
  }
  void WaitReadable(std::shared_ptr<User> user) override {
    Touch();
    socket_->WaitReadable(std::move(user));
  }
  ssize_t Write(const iovec* pieces, int count) override {
    Touch();
    return socket_->Write(pieces, count);
  }
  void WaitWritable(std::shared_ptr<User> user) override { socket_->WaitWritable(std::move(user)); }
  void Close() override {
    socket_->Close();
    LeaveSlot();
  }
  void CloseWrite() override { socket_->CloseWrite(); }
  int Release() override {
    LeaveSlot();
    return socket_->Release();
  }
  const std::string& remote() const override { return socket_->remote(); }

 private:
  void Touch() {
    if (slot_ != nullptr) slot_->Touch();
  }
  void LeaveSlot() {
    if (slot_ != nullptr) std::exchange(slot_, nullptr)->stream_ = nullptr;
  }

  std::shared_ptr<Slot> slot_;  // null once closed
  const std::unique_ptr<ByteStream> socket_;
};

std::unique_ptr<ByteStream> ConnectionLimit::Slot::Wrap(std::unique_ptr<ByteStream> socket) {
  auto stream = std::make_unique<Stream>(shared_from_this(), std::move(socket));
  if (must_close_) stream->Close();
  return stream;
}

void ConnectionLimit::Slot::CloseStream() {
  must_close_ = true;
  if (stream_ != nullptr) stream_->Close();
}

ConnectionLimit::Admission ConnectionLimit::Admit(const std::string& address, Executor& executor,
                                                  Circumstances circumstances) {
  Admission admission;
  const absl::MutexLock lock(&mutex_);
  if (open_ >= max_connections() + (circumstances.has_spare_memory ? spare_connections_.value() : 0)) {
    const auto own = by_address_.find(address);
    const size_t own_connections = own == by_address_.end() ? 0 : own->second.size();
    const bool is_operator =
        circumstances.is_local && own_connections < std::min(kOperatorConnections, max_connections() / 8);
    auto top = by_count_.rbegin();
    // The first few local connections are not replaced.
    while (top->first <= kOperatorConnections && by_address_.at(top->second).front()->is_local_ &&
           std::next(top) != by_count_.rend())
      ++top;
    admission.top_connections = top->first;
    admission.top_address = top->second;
    admission.has_room_soon = closing_ >= kMaxClosing;
    if (admission.has_room_soon) return admission;
    Slot& victim = Quietest(admission.top_address);
    const bool is_idle =
        executor.clock().Now() - victim.active_at_.load(std::memory_order_relaxed) >= idle_after_;
    // With a difference of one, two addresses would take a slot from each other without end.
    if (!is_idle && !is_operator && admission.top_connections < own_connections + 2) return admission;
    Unlink(victim);
    victim.is_replaced_ = true;
    ++closing_;
    victim.executor_.Post([weak = victim.weak_from_this()] {
      if (const std::shared_ptr<Slot> slot = weak.lock()) slot->CloseStream();
    });
  }
  admission.slot = std::make_shared<Slot>(shared_from_this(), address, executor);
  admission.slot->is_local_ = circumstances.is_local;
  Link(*admission.slot);
  return admission;
}

ConnectionLimit::Slot& ConnectionLimit::Quietest(const std::string& address) {
  Slots& slots = by_address_.at(address);
  const auto end = std::next(slots.begin(), static_cast<ptrdiff_t>(std::min(slots.size(), kSampleSize)));
  Slot& quietest = **std::ranges::min_element(slots.begin(), end, {}, [](const Slot* slot) {
    return slot->active_at_.load(std::memory_order_relaxed);
  });
  if (end != slots.end()) slots.splice(slots.end(), slots, slots.begin(), end);
  return quietest;
}

void ConnectionLimit::Link(Slot& slot) {
  Slots& slots = by_address_[slot.address_];
  by_count_.erase({slots.size(), slot.address_});
  slot.position_ = slots.insert(slots.end(), &slot);
  by_count_.emplace(slots.size(), slot.address_);
  ++open_;
}

void ConnectionLimit::Unlink(Slot& slot) {
  Slots& slots = by_address_.at(slot.address_);
  by_count_.erase({slots.size(), slot.address_});
  slots.erase(slot.position_);
  if (slots.empty()) {
    by_address_.erase(slot.address_);
  } else {
    by_count_.emplace(slots.size(), slot.address_);
  }
  --open_;
}

void ConnectionLimit::Release(Slot& slot) {
  const absl::MutexLock lock(&mutex_);
  if (slot.is_replaced_) {
    --closing_;
  } else {
    Unlink(slot);
  }
}

}  // namespace kvorum::http
