#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "fmt/format.h"
#include "kvorum/client.h"

namespace kvorum::client {

/// The keys of a queue. Go's recipe takes every key that begins with the queue's name for a value, so all
/// other keys are in a hidden folder beside the queue: "app/.jobs/" for "app/jobs".
class QueueKeys {
 public:
  explicit QueueKeys(const std::string& name) : values_(name + "/"), hidden_(name + "/") {
    hidden_.insert(name.rfind('/', name.find_last_not_of('/')) + 1, ".");
  }

  /// The keys that have a digit after the name.
  KeyRange Values() const { return KeyRange::Between(values_ + "0", values_ + ":"); }
  std::string Value(std::string_view id) const { return values_ + std::string(id); }
  /// Empty unless Push has written the key: nested queues, barriers and locks use the same prefix.
  std::string_view IdOf(const KeyValue& pair) const {
    constexpr size_t kMinDigits = 11;  // the clock of a machine may be in 1970
    const std::string_view id = std::string_view(pair.key).substr(values_.size());
    const bool is_time =
        id.size() >= kMinDigits && id.find_first_not_of("0123456789") == std::string_view::npos;
    return pair.lease == 0 && is_time ? id : std::string_view();
  }

  /// Holds a value from Take until the acknowledgement.
  std::string Taken(std::string_view id) const { return hidden_ + "taken/" + std::string(id); }
  /// Has the lease of the worker that has taken the value.
  std::string Worker(std::string_view id) const { return hidden_ + "workers/" + std::string(id); }
  /// Begins the key that tells a Pop without a response whether its transaction was applied.
  std::string Receipt(WallTime time) const {
    return fmt::format("{}receipts/{:011}-", hidden_,
                       std::max<int64_t>(time.time_since_epoch() / std::chrono::seconds(1), 0));
  }

 private:
  std::string values_;
  std::string hidden_;
};

}  // namespace kvorum::client
