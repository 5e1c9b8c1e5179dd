#pragma once

#include <functional>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "base/env.h"

namespace kvorum::s3 {

/// The settings of a profile. Nested settings have names like "s3.addressing_style". Missing ones are empty.
using Profile = std::map<std::string, std::string>;

/// The configuration of AWS's tools: environment variables, and the profiles in ~/.aws. Files are read at
/// each call, because tools put new keys there.
class Settings {
 public:
  /// `variable` returns an environment variable, or "". Borrows `env`.
  Settings(std::function<std::string(const char*)> variable, Env* env)
      : variable_(std::move(variable)), env_(env) {}

  /// The value of the first variable that is set, or "".
  std::string Variable(std::initializer_list<const char*> names) const;
  /// That variable, or else that setting of the profile, or "".
  std::string Get(const char* variable, const std::string& setting) const;
  bool IsOn(const char* variable, const std::string& setting) const;
  std::string ProfileName() const;
  /// Includes the profile's services section. Empty if the profile does not exist.
  Profile ReadProfile(const std::string& name) const;
  /// Errors: FailedPrecondition if the selected profile does not exist, or a file cannot be read.
  absl::Status CheckProfile() const;
  Env& env() const { return *env_; }

  std::string Region() const;
  /// `service` is "s3" or "sts". The result has no trailing slash. Errors: FailedPrecondition.
  absl::StatusOr<std::string> Endpoint(const std::string& service, const std::string& region) const;
  /// The URL to which object keys are appended. Errors: FailedPrecondition.
  absl::StatusOr<std::string> UrlOfBucket(const std::string& bucket, const std::string& region) const;
  /// The file of trusted CAs; empty for libcurl's default.
  std::string CaFile() const;
  /// Replaces a leading "~" with the home directory.
  std::string Expanded(const std::string& path) const;

 private:
  std::string ConfigFile() const;
  std::string CredentialsFile() const;
  std::string CustomEndpoint(const std::string& service) const;
  bool UsesDualStack(const std::string& service) const;

  std::function<std::string(const char*)> variable_;
  Env* env_;
};

}  // namespace kvorum::s3
