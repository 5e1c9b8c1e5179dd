#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "base/random.h"
#include "net/s3/credentials.h"
#include "net/s3/https.h"
#include "net/s3/listing.h"
#include "net/s3/settings.h"

namespace kvorum::s3 {

/// The objects of one bucket. Calls block, and retry transient failures for some seconds. The endpoint and
/// credentials are resolved on first use. Only GiveUpAfter is thread-safe. Errors: see Https::Send and
/// StatusOfResponse.
class Bucket {
 public:
  Bucket(std::string name, Settings settings);

  /// All objects whose key begins with `prefix`.
  absl::StatusOr<std::vector<Object>> List(const std::string& prefix);
  absl::StatusOr<std::string> Get(const std::string& key);
  absl::Status Put(const std::string& key, std::string_view content);
  /// A missing object is not an error.
  absl::Status Delete(const std::string& key);

  /// After `time`, new calls fail, and a running call fails within a few seconds.
  void GiveUpAfter(std::chrono::nanoseconds time) { https_.GiveUpAt(SystemClock().Now() + time); }

 private:
  /// The retry policy for all requests.
  absl::Status Retry(absl::FunctionRef<absl::Status()> attempt);
  // One attempt each.
  absl::StatusOr<Page> ListPage(const std::string& prefix, const std::string& token);
  absl::StatusOr<std::string> SendForObject(const std::string& key, const char* method);
  /// `request.url` is relative to the bucket.
  absl::StatusOr<std::string> Send(Request request);

  const std::string name_;
  const Settings settings_;
  std::string region_;    ///< from the settings, or from the server's redirect
  std::string url_;       ///< empty until resolved
  long last_status_ = 0;  ///< of the last response; 0 if the request got none
  Https https_;
  Credentials credentials_;
  Random jitter_{SystemEntropy()};
};

}  // namespace kvorum::s3
