#pragma once

#include <algorithm>
#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "net/http/handler.h"

namespace kvorum::http {

/// A placeholder for a handler that is created after the ports are bound. Responds with 503 until Set.
class LateHandler final : public Handler {
 public:
  /// Responds in place of the plain 503.
  using Refuse = void (*)(const Request& request, ResponseWriter& writer, const std::string& reason);
  LateHandler() = default;
  explicit LateHandler(Refuse refuse) : refuse_(refuse) {}

  void Set(Handler* target) {
    target_.store(target, std::memory_order_relaxed);
    set_.store(true, std::memory_order_release);
  }
  std::unique_ptr<RequestSink> Start(const Request& request, ResponseWriter& writer) override {
    const bool set = set_.load(std::memory_order_acquire);
    if (startup_handler_ != nullptr && request.path == startup_path_ && (!set || startup_path_stays_))
      return startup_handler_->Start(request, writer);
    if (Handler* target = target_.load(std::memory_order_relaxed); set && target != nullptr) {
      return target->Start(request, writer);
    }
    if (set) {
      writer.ReplyError(404, "404 page not found");
    } else if (Handler* const early = EarlyTarget(request.path)) {
      return early->Start(request, writer);
    } else {
      const absl::MutexLock lock(&mutex_);
      if (request.path == page_path_ && !page_.empty()) {
        writer.Reply(200, {}, page_);
      } else if (refuse_ != nullptr) {
        refuse_(request, writer, reason_);
      } else {
        writer.ReplyError(503, reason_);
      }
    }
    return CollectBody(writer, 0, [](const std::string&) {});
  }
  /// Lets `handler` serve `path` during startup, and also after Set if `stays`.
  /// REQUIRES: no request has arrived
  void SetDoor(std::string_view path, Handler* handler, bool stays) {
    startup_path_ = path;
    startup_handler_ = handler;
    startup_path_stays_ = stays;
  }
  /// Sets the text of the 503 response, and a page that is served at `page_path` until Set.
  void Excuse(std::string reason, std::string_view page_path, std::string page) {
    const absl::MutexLock lock(&mutex_);
    reason_ = std::move(reason);
    page_path_ = page_path;
    page_ = std::move(page);
  }
  /// Until Set, `target` answers these paths, and those below a path that ends with a slash.
  void ServeEarly(Handler* target, std::vector<std::string> paths) {
    const absl::MutexLock lock(&mutex_);
    early_ = target;
    early_paths_ = std::move(paths);
  }

 private:
  Handler* EarlyTarget(std::string_view path) {
    const absl::MutexLock lock(&mutex_);
    const auto covers = [path](const std::string& own) {
      return own.ends_with('/') ? path.starts_with(own) : path == own;
    };
    return std::ranges::any_of(early_paths_, covers) ? early_ : nullptr;
  }

  const Refuse refuse_ = nullptr;
  absl::Mutex mutex_;
  std::string reason_ ABSL_GUARDED_BY(mutex_) = "the member is starting";
  std::string page_path_ ABSL_GUARDED_BY(mutex_);
  std::string page_ ABSL_GUARDED_BY(mutex_);
  Handler* early_ ABSL_GUARDED_BY(mutex_) = nullptr;
  std::vector<std::string> early_paths_ ABSL_GUARDED_BY(mutex_);
  std::string startup_path_;
  Handler* startup_handler_ = nullptr;
  bool startup_path_stays_ = false;
  std::atomic<Handler*> target_{nullptr};
  std::atomic<bool> set_{false};
};

}  // namespace kvorum::http
