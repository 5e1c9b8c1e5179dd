#pragma once

#include <algorithm>
#include <string>

#include "base/wire.h"
#include "node/member/member.h"
#include "operations/maintenance/scheduler.h"

namespace kvorum::repair {

/// The dependencies of the detectors. All borrowed.
struct Parts {
  member::Member* member = nullptr;
  backend::Backend* backend = nullptr;
  maintenance::Scheduler* scheduler = nullptr;  ///< not started yet
  Executor* executor = nullptr;                 ///< the scheduler's
  Executor* background = nullptr;               ///< may wait for the disk
  Env* env = nullptr;
  Logger* logger = nullptr;
  metrics::Registry* metrics = nullptr;
  member::PeerCalls* calls = nullptr;

  /// Does nothing if that alarm is active. `corrupt` is 0 if the member is unknown.
  void RaiseCorruptAlarm(MemberId corrupt) const {
    if (std::ranges::count(member->alarms(), apply::Alarm{corrupt, apply::AlarmType::kCorrupt}) > 0) return;
    std::string request;              // etcdserverpb.AlarmRequest
    wire::AppendUint(request, 1, 1);  // ACTIVATE
    wire::AppendUint(request, 2, corrupt.value());
    wire::AppendUint(request, 3, static_cast<uint64_t>(apply::AlarmType::kCorrupt));
    member->writes().ProposeOwn({apply::RequestKind::kAlarm, request}, member::Leader::kAny,
                                [](const apply::Result&) {});
  }

  /// On the executor.
  void Publish(bool health::Integrity::* flag, bool value) const {
    health::Integrity integrity = member->condition().integrity;
    integrity.*flag = value;
    member->SetIntegrity(integrity);
  }
};

}  // namespace kvorum::repair
