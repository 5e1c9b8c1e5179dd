#include "store/auth/errors.h"

namespace kvorum::auth {

absl::Status RootUserMissingError() {
  return absl::FailedPreconditionError("auth: root user does not exist");
}
absl::Status RootRoleMissingError() {
  return absl::FailedPreconditionError("auth: root user does not have root role");
}
absl::Status UserExistsError() { return absl::FailedPreconditionError("auth: user already exists"); }
absl::Status UserEmptyError() { return absl::InvalidArgumentError("auth: user name is empty"); }
absl::Status UserNotFoundError() { return absl::FailedPreconditionError("auth: user not found"); }
absl::Status RoleExistsError() { return absl::FailedPreconditionError("auth: role already exists"); }
absl::Status RoleEmptyError() { return absl::InvalidArgumentError("auth: role name is empty"); }
absl::Status RoleNotFoundError() { return absl::FailedPreconditionError("auth: role not found"); }
absl::Status RoleNotGrantedError() {
  return absl::FailedPreconditionError("auth: role is not granted to the user");
}
absl::Status PermissionDeniedError() { return absl::PermissionDeniedError("auth: permission denied"); }
absl::Status PermissionNotGrantedError() {
  return absl::FailedPreconditionError("auth: permission is not granted to the role");
}
absl::Status PermissionNotGivenError() { return absl::InvalidArgumentError("auth: permission not given"); }
absl::Status AuthenticationFailedError() {
  return absl::InvalidArgumentError("auth: authentication failed, invalid user ID or password");
}
absl::Status NoPasswordUserError() {
  return absl::InvalidArgumentError("auth: authentication failed, password was given for no password user");
}
absl::Status NotEnabledError() {
  return absl::FailedPreconditionError("auth: authentication is not enabled");
}
absl::Status OldRevisionError() { return absl::InvalidArgumentError("auth: revision in header is old"); }
absl::Status InvalidTokenError() { return absl::UnauthenticatedError("auth: invalid auth token"); }
absl::Status VerifyOnlyError() {
  return absl::UnknownError("auth: token signing attempted with verify-only key");
}
absl::Status InvalidManagementError() { return absl::InvalidArgumentError("auth: invalid auth management"); }

}  // namespace kvorum::auth
