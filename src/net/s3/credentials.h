#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "net/s3/https.h"
#include "net/s3/settings.h"

namespace kvorum::s3 {

/// Parse the JSON of agents and programs, and the XML of STS. Errors, which contain no secret:
/// FailedPrecondition, Unavailable.
absl::StatusOr<Keys> KeysFromJson(std::string_view text);
absl::StatusOr<Keys> KeysFromXml(std::string_view text);

/// Keys from the first source that is set up: variables, the profile, web identity, the container's agent,
/// the instance's role. A source that fails is never replaced by the next, which would be another identity.
class Credentials {
 public:
  /// Both are borrowed.
  Credentials(const Settings* settings, Https* https) : settings_(*settings), https_(*https) {}

  /// Renews the keys after half of their lifetime. If that fails, returns the old keys until they expire.
  absl::StatusOr<Keys> Get();
  /// Notes that the server has refused the keys. Returns whether the next Get may return other keys.
  bool OnRefused();

 private:
  struct Source {
    std::string name;
    std::function<absl::StatusOr<Keys>()> fetch;
  };
  std::optional<Source> FindSource();
  std::optional<Source> SourceInVariables();
  std::optional<Source> SourceInProfile(const std::string& name, int depth);
  absl::StatusOr<Keys> Fetch();
  absl::StatusOr<Keys> AssumeRole(const std::string& name, int depth);
  absl::StatusOr<Keys> FromWebIdentity(const std::string& role, const std::string& session,
                                       const std::string& file);
  absl::StatusOr<Keys> CallSts(const std::string& form, const Keys* keys);
  absl::StatusOr<Keys> FromContainer();
  absl::StatusOr<Keys> FromInstance();
  absl::StatusOr<std::string> Send(const Request& request);
  absl::StatusOr<std::string> ReadToken(const std::string& file) const;

  const Settings& settings_;
  Https& https_;
  std::optional<Keys> keys_;
  MonotonicTime renew_at_{};
  MonotonicTime ignore_refusals_until_{};
};

}  // namespace kvorum::s3
