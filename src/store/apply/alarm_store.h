#pragma once

#include <array>
#include <atomic>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "base/ids.h"
#include "store/backend/backend.h"

namespace kvorum::apply {

/// Clients may raise other numbers, too, which have no effect but to be listed.
enum class AlarmType : int32_t { kNone = 0, kNoSpace = 1, kCorrupt = 2 };
struct Alarm {
  MemberId member;
  AlarmType type = AlarmType::kNone;
  auto operator<=>(const Alarm&) const = default;
};

/// Which alarms are on, kept in Bucket::kAlarm. Changed by the applier, read from any thread.
class AlarmStore {
 public:
  explicit AlarmStore(backend::Backend* backend) : backend_(backend) {}

  /// Reads what the backend holds. Errors: DataLoss.
  absl::Status Load();

  /// True where it was not on before.
  bool Activate(const Alarm& alarm);
  /// True where it was on.
  bool Deactivate(const Alarm& alarm);

  /// By member, then type. `type` kNone: of every type.
  std::vector<Alarm> List(AlarmType type) const;
  /// Whether the alarm is on for some member. Costs an atomic load. REQUIRES: a type that has a name
  bool Any(AlarmType type) const {
    return counts_[static_cast<size_t>(type)].load(std::memory_order_acquire) != 0;
  }

 private:
  void Count() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  backend::Backend* const backend_;
  std::array<std::atomic<size_t>, 3> counts_{};  // by type; atomic: the applier asks for each entry
  mutable absl::Mutex mutex_;
  std::set<Alarm> alarms_ ABSL_GUARDED_BY(mutex_);
};

/// "NOSPACE" and so on; the number of one that has no name.
std::string AlarmName(AlarmType type);
/// The wire form of etcdserverpb.AlarmMember.
std::string EncodeAlarm(const Alarm& alarm);

}  // namespace kvorum::apply
