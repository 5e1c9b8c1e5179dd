#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "api/v2/access.h"
#include "api/v2/event_dispatcher.h"
#include "api/v2/key_reply.h"
#include "net/http/handler.h"
#include "store/v2store/store.h"

namespace kvorum::api_v2 {

/// What watches share. Thread-safe.
class WatchContext {
 public:
  WatchContext(v2store::Store* store, const KeyReplies* replies, const AccessControl* access)
      : store_(*store), replies_(*replies), access_(*access) {}

  v2store::Store& store() { return store_; }
  const KeyReplies& replies() const { return replies_; }
  const AccessControl& access() const { return access_; }
  std::shared_ptr<EventDispatcher> DispatcherOf(http::Loop& loop);

 private:
  v2store::Store& store_;
  const KeyReplies& replies_;
  const AccessControl& access_;
  absl::Mutex mutex_;
  absl::flat_hash_map<http::Loop*, std::shared_ptr<EventDispatcher>> dispatchers_ ABSL_GUARDED_BY(mutex_);
};

/// One long poll or stream (docs/internals/etcd/v2-keys.md, "Watches"). Lives on its connection's loop and is
/// small: thousands of them wait.
///
/// A stream that begins in the history gets the history's events first, and then goes on; etcd's falls silent
/// after the first. A stream whose client does not read is broken off where etcd's falls silent.
class KeyWatch final : public http::RequestSink, public v2store::WatchSink {
 public:
  /// The watch ends in place of the first event that `permit` does not cover.
  KeyWatch(WatchContext* context, http::ResponseWriter* writer, AccessControl::Permit permit);
  ~KeyWatch() override;

  /// Answers with the head and what the history has, or with an error, whose HTTP status it gives; else 0.
  int Begin(v2store::WatchRequest request);

  void OnData(std::string_view) override {}
  void OnEnd() override {}
  void OnAbort() override;
  void OnWritable() override { CatchUp(); }
  void OnDrain() override { End(); }

  void OnEvent(const v2store::EventPtr& event, const std::shared_ptr<const std::string>& body) override;
  void OnLost() override;

 private:
  friend class EventDispatcher;

  /// Undelivered events that a stream may have, and bytes of them, while its client takes nothing.
  static constexpr size_t kMaxUndelivered = 100;
  static constexpr size_t kMaxUndeliveredBytes = 16 << 20;

  /// The next event; null: no more comes. On the loop.
  void Deliver(const Bytes& body);
  /// What the history has, on its way to the client. Shared with others to whom the same goes.
  struct Past {
    v2store::WatchRequest request;            // for what comes after `body`
    std::shared_ptr<const std::string> body;  // null: wholly sent
    size_t sent = 0;
  };
  void TakePast(v2store::Store::WatchStart& start);
  /// Sends what the history has, as fast as the client takes it; then a stream waits for what comes after.
  void CatchUp();
  bool IsPermitted() const { return !context_.access().enabled() || (permit_ && permit_()); }
  void End();

  WatchContext& context_;
  http::ResponseWriter& writer_;
  const AccessControl::Permit permit_;
  const std::shared_ptr<EventDispatcher> dispatcher_;
  std::unique_ptr<v2store::Watcher> watcher_;
  std::unique_ptr<Past> past_;           // null where it waits for what comes next
  std::atomic<uint32_t> dispatched_{0};  // put and not yet delivered
  uint32_t undelivered_ = 0;             // events since the client had taken everything
  uint32_t turn_;                        // of the dispatcher, at the last event
  bool stream_ = false;
  bool ended_ = false;
};

}  // namespace kvorum::api_v2
