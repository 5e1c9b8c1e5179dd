#include "server/login.h"

#include <string>
#include <utility>
#include <vector>

#include "base/config/auth_token.h"
#include "base/config/go_text.h"
#include "base/env.h"
#include "base/log_sink.h"
#include "base/piped_input.h"
#include "base/status.h"

namespace kvorum::server {
namespace {

absl::StatusOr<std::unique_ptr<auth::JwtTokens>> LoadJwt(const config::Config& config, Logger& logger) {
  KVORUM_ASSIGN_OR_RETURN(const config::AuthToken token, config::ParseAuthToken(config.auth_token));
  if (token.type != "jwt") return nullptr;
  auth::JwtTokens::Options options;
  for (const auto& [name, value] : token.options) {
    if (name == "sign-method") {
      options.sign_method = value;
    } else if (name == "pub-key" || name == "priv-key") {
      if (value.empty()) continue;
      const absl::StatusOr<std::string> content = PosixEnv().ReadFile(Rereadable(value));
      if (!content.ok()) {
        return absl::InvalidArgumentError(fmt::format("--auth-token: {}: {}", name, content.status()));
      }
      (name == "pub-key" ? options.public_key : options.private_key) = *content;
    } else if (name == "ttl") {
      if (value.empty()) continue;
      const auto ttl = config::ParseDuration(value);
      if (!ttl) return absl::InvalidArgumentError(fmt::format("--auth-token: invalid ttl \"{}\"", value));
      options.ttl = *ttl;
    } else {
      KVORUM_LOG(logger, kWarn, "unknown JWT options", {"keys", name});
    }
  }
  absl::StatusOr<std::unique_ptr<auth::JwtTokens>> tokens = auth::JwtTokens::Create(options, &SystemClock());
  if (tokens.ok()) return tokens;
  return absl::InvalidArgumentError(fmt::format("--auth-token: {}", tokens.status()));
}

absl::StatusOr<std::unique_ptr<JsonLogger>> OpenAuditLog(const config::Config& config,
                                                         const std::string& data_dir) {
  if (config.audit_log == "off") return nullptr;
  LogRotation rotation{.max_backups = 10};
  if (config.enable_log_rotation) {
    KVORUM_ASSIGN_OR_RETURN(rotation, config::ParseLogRotation(config.log_rotation_config_json));
  }
  const std::string path = config.audit_log_file.empty() ? data_dir + "/audit.log" : config.audit_log_file;
  KVORUM_ASSIGN_OR_RETURN(std::unique_ptr<LogSink> sink, OpenRotatingSink(path, rotation));
  std::vector<std::unique_ptr<LogSink>> sinks;
  sinks.push_back(std::move(sink));
  return std::make_unique<JsonLogger>(JsonLoggerOptions{.sampled = false}, std::move(sinks));
}

}  // namespace

absl::StatusOr<Login> ReadLogin(const config::Config& config, Logger& logger) {
  Login login;
  KVORUM_ASSIGN_OR_RETURN(login.jwt, LoadJwt(config, logger));
  if (!config.auth_limits.empty()) {
    KVORUM_ASSIGN_OR_RETURN(login.user_limits, api_v3::UserLimits::Parse(config.auth_limits, &SystemClock()));
  }
  return login;
}

absl::StatusOr<Login> OpenLogin(const config::Config& config, Logger& logger) {
  KVORUM_ASSIGN_OR_RETURN(Login login, ReadLogin(config, logger));
  KVORUM_ASSIGN_OR_RETURN(login.audit_logger, OpenAuditLog(config, config.data_dir));
  if (login.audit_logger != nullptr) {
    using enum api_v3::AuditLog::Scope;
    login.audit = std::make_unique<api_v3::AuditLog>(login.audit_logger.get(),
                                                     config.audit_log == "all" ? kAll : kChanges);
  }
  return login;
}

}  // namespace kvorum::server
