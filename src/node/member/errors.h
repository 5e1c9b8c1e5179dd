#pragma once

#include "absl/status/status.h"
#include "consensus/replication/errors.h"

namespace kvorum::member {

// The errors of a member, with etcd's texts (docs/internals/etcd/v3-errors.md).

using replication::NotLeaderError;
using replication::StoppedError;
using replication::TimeoutError;

absl::Status RequestTooLargeError();        ///< "etcdserver: request is too large"
absl::Status TooManyRequestsError();        ///< "etcdserver: too many requests"
absl::Status LeaderFailTimeoutError();      ///< "…, possibly due to previous leader failure"
absl::Status ConnectionLostTimeoutError();  ///< "…, possibly due to connection lost"
absl::Status AppliedWaitTimeoutError();     ///< "…, waiting for the applied index took too long"
absl::Status NoLeaderError();               ///< "etcdserver: no leader"
absl::Status BadTransfereeError();          ///< "etcdserver: bad leader transferee"
absl::Status TransferTimeoutError();        ///< "…, leader transfer took too long"
absl::Status UnhealthyError();              ///< "etcdserver: unhealthy cluster"
absl::Status TooFewStartedError();          ///< "etcdserver: re-configuration failed due to not enough …"
absl::Status LearnerNotReadyError();  ///< "etcdserver: can only promote a learner … in sync with leader"
absl::Status MemberNotFoundError();   ///< "membership: ID not found"
absl::Status ShadowError();           ///< "kvorum: this member is a shadow …"
absl::Status NoReportError();         ///< "kvorum: a member that runs etcd does not …"
absl::Status OutvotedError();         ///< "kvorum: this member's data differs from etcd's …"

}  // namespace kvorum::member
