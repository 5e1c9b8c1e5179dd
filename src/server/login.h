#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "api/v3/audit.h"
#include "api/v3/user_limits.h"
#include "base/config/config.h"
#include "base/json_logger.h"
#include "base/log.h"
#include "store/auth/jwt.h"

namespace kvorum::server {

/// The optional parts of authentication. A disabled part is null.
struct Login {
  std::unique_ptr<auth::JwtTokens> jwt;
  std::unique_ptr<api_v3::UserLimits> user_limits;
  /// Rotates as --log-rotation-config-json says, or else at 100 MB with ten old files.
  std::unique_ptr<JsonLogger> audit_logger;
  std::unique_ptr<api_v3::AuditLog> audit;
};

/// Without the audit log, so that no file is created. Errors: InvalidArgument.
absl::StatusOr<Login> ReadLogin(const config::Config& config, Logger& logger);
/// Errors: InvalidArgument, or those of opening a file.
absl::StatusOr<Login> OpenLogin(const config::Config& config, Logger& logger);

}  // namespace kvorum::server
