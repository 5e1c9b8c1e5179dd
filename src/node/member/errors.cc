#include "node/member/errors.h"

namespace kvorum::member {

absl::Status RequestTooLargeError() { return absl::InvalidArgumentError("etcdserver: request is too large"); }
absl::Status TooManyRequestsError() { return absl::ResourceExhaustedError("etcdserver: too many requests"); }
absl::Status LeaderFailTimeoutError() {
  return absl::UnavailableError("etcdserver: request timed out, possibly due to previous leader failure");
}
absl::Status ConnectionLostTimeoutError() {
  return absl::UnavailableError("etcdserver: request timed out, possibly due to connection lost");
}
absl::Status AppliedWaitTimeoutError() {
  return absl::UnavailableError("etcdserver: request timed out, waiting for the applied index took too long");
}
absl::Status NoLeaderError() { return absl::UnavailableError("etcdserver: no leader"); }
absl::Status BadTransfereeError() {
  return absl::FailedPreconditionError("etcdserver: bad leader transferee");
}
absl::Status TransferTimeoutError() {
  return absl::UnknownError("etcdserver: request timed out, leader transfer took too long");
}
absl::Status UnhealthyError() { return absl::UnavailableError("etcdserver: unhealthy cluster"); }
absl::Status TooFewStartedError() {
  return absl::FailedPreconditionError(
      "etcdserver: re-configuration failed due to not enough started members");
}
absl::Status LearnerNotReadyError() {
  return absl::FailedPreconditionError(
      "etcdserver: can only promote a learner member which is in sync with leader");
}
absl::Status MemberNotFoundError() { return absl::NotFoundError("membership: ID not found"); }
absl::Status ShadowError() {
  return absl::FailedPreconditionError(
      "kvorum: this member is a shadow and changes nothing; send the request to a voter");
}
absl::Status OutvotedError() {
  return absl::UnavailableError(
      "kvorum: this member's data differs from etcd's, and is being resynced; use another member");
}
absl::Status NoReportError() {
  return absl::UnimplementedError("kvorum: a member that runs etcd does not report its state");
}

}  // namespace kvorum::member
