#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "base/random.h"
#include "s3/credentials.h"
#include "s3/https.h"
#include "s3/listing.h"
#include "s3/settings.h"

namespace kvorum::s3 {

/// The objects of one bucket. Calls block, and repeat what fails on the way for some seconds. Only
/// GiveUpAfter is thread-safe. Errors: those of Https::Send.
class Bucket {
 public:
  /// Errors: FailedPrecondition where there is no libcurl, or no source of credentials.
  static absl::StatusOr<std::unique_ptr<Bucket>> Open(const std::string& name, Settings settings);
  Bucket(const std::string& name, Settings settings, std::unique_ptr<Https> https);

  /// All objects whose key begins with `prefix`.
  absl::StatusOr<std::vector<Object>> List(const std::string& prefix);
  absl::StatusOr<std::string> Get(const std::string& key);
  absl::Status Put(const std::string& key, std::string_view content);
  /// Also OK if there is none.
  absl::Status Delete(const std::string& key);

  /// From then on every call fails; one that is running does so within a few seconds.
  void GiveUpAfter(std::chrono::nanoseconds time) { https_->GiveUpAt(SystemClock().Now() + time); }

 private:
  /// An error of `take` counts like one of the request.
  absl::Status Ask(Request request, absl::FunctionRef<absl::Status(std::string answer)> take);
  absl::Status AskOnce(Request request, absl::FunctionRef<absl::Status(std::string answer)> take);
  std::string UrlOf(const std::string& key) const;

  const Settings settings_;
  const std::string url_;
  const std::string scope_;
  const std::unique_ptr<Https> https_;
  Credentials credentials_;
  Random jitter_{SystemEntropy()};
};

}  // namespace kvorum::s3
