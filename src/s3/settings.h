#pragma once

#include <functional>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "base/env.h"

namespace kvorum::s3 {

/// The settings of a profile. Those below `s3 =` are named like "s3.addressing_style"; one that is not there
/// reads as empty.
using Profile = std::map<std::string, std::string>;

/// What AWS's tools read: variables, and the profiles in ~/.aws. Files are read at each call, because tools
/// put new keys there.
class Settings {
 public:
  /// `variable` gives a variable of the environment, or "". `env` is borrowed.
  Settings(std::function<std::string(const char*)> variable, Env* env)
      : variable_(std::move(variable)), env_(env) {}

  /// The first of them that is set, or "".
  std::string Variable(std::initializer_list<const char*> names) const;
  /// That variable, or else that setting of the profile, or "".
  std::string Get(const char* variable, const std::string& setting) const;
  bool IsOn(const char* variable, const std::string& setting) const;
  std::string ProfileName() const;
  /// Empty where there is none. With what its section of services says.
  Profile ReadProfile(const std::string& name) const;
  /// Errors: FailedPrecondition where a profile is asked for that is not there, or a file cannot be read.
  absl::Status CheckProfile() const;
  Env& env() const { return *env_; }

  std::string Region() const;
  /// Of "s3" or "sts", without a slash at the end. Errors: FailedPrecondition.
  absl::StatusOr<std::string> Endpoint(const std::string& service, const std::string& region) const;
  /// What the keys of objects are appended to. Errors: FailedPrecondition.
  absl::StatusOr<std::string> UrlOfBucket(const std::string& bucket, const std::string& region) const;
  /// The file of trusted authorities; empty: libcurl's own.
  std::string Authorities() const;
  /// With the home directory for "~".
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
