#pragma once

#include "absl/status/status.h"

namespace kvorum::auth {

// Errors for log entries and clients, with etcd's internal messages (docs/internals/etcd/apply.md, "Users and
// roles").

absl::Status RootUserMissingError();
absl::Status RootRoleMissingError();
absl::Status UserExistsError();
absl::Status UserEmptyError();
absl::Status UserNotFoundError();
absl::Status RoleExistsError();
absl::Status RoleEmptyError();
absl::Status RoleNotFoundError();
absl::Status RoleNotGrantedError();
absl::Status PermissionDeniedError();
absl::Status PermissionNotGrantedError();
absl::Status PermissionNotGivenError();
absl::Status AuthenticationFailedError();
absl::Status NoPasswordUserError();
absl::Status NotEnabledError();
absl::Status OldRevisionError();
absl::Status InvalidTokenError();
absl::Status VerifyOnlyError();
absl::Status InvalidManagementError();

}  // namespace kvorum::auth
