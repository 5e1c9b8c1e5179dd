#pragma once

#include <functional>
#include <string_view>
#include <utility>

#include "base/log.h"

namespace kvorum::maintenance {

/// Notifies gRPC's health service, and logs, when this member starts or stops serving. Not thread-safe.
class ServingStatus {
 public:
  /// Borrows the logger. `notify` is called at each change, and may be null.
  ServingStatus(Logger* logger, std::function<void(bool serving)> notify)
      : logger_(*logger), notify_(std::move(notify)) {}

  /// `why_not` is empty if the member serves.
  void Update(std::string_view why_not) {
    if (why_not.empty() == serving_) return;
    if (serving_) {
      KVORUM_LOG(logger_, kWarn, "gRPC health is NOT_SERVING", {"reason", why_not});
    } else {
      KVORUM_LOG(logger_, kInfo, "gRPC health is SERVING");
    }
    Set(!serving_);
  }
  /// Changes the status without logging.
  void Set(bool serving) {
    if (std::exchange(serving_, serving) != serving && notify_) notify_(serving);
  }

 private:
  Logger& logger_;
  const std::function<void(bool serving)> notify_;
  bool serving_ = false;
};

}  // namespace kvorum::maintenance
