#pragma once

#include <string>

#include "node/member/member.h"
#include "store/cluster/version.h"

namespace kvorum::member {

/// Downgrades of the cluster that clients ask for (docs/internals/etcd/v3-api.md, "Maintenance").
/// Thread-safe.
class Downgrades {
 public:
  using Action = DowngradeAction;
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;
  Downgrades(Member* member, const Ports& ports) : member_(*member), ports_(ports) {}

  /// See Membership::ChangeDowngrade.
  void Change(Action action, std::string target_version, MonotonicTime deadline, Done done);

 private:
  void Refuse(absl::Status status, Done done);
  void Validate(const cluster::Version& target, MonotonicTime deadline,
                absl::AnyInvocable<void(absl::Status)> done);
  absl::Status Check(const cluster::Version& target) const;
  void Enable(const cluster::Version& target, MonotonicTime deadline, Done done);
  void Cancel(MonotonicTime deadline, Done done);
  void Propose(std::string_view request, MonotonicTime deadline, apply::Done done);

  Member& member_;
  const Ports ports_;
};

}  // namespace kvorum::member
