#pragma once

#include <atomic>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/clock.h"

namespace kvorum::s3 {

struct Keys {
  std::string id;
  std::string secret;
  std::string token{};
  WallTime end = WallTime::max();
};

struct Request {
  const char* method = "GET";
  std::string url;
  std::vector<std::string> headers{};
  std::string_view body{};
  const Keys* keys = nullptr;  ///< null for an unsigned request
  std::string scope{};         ///< of the signature: "REGION:SERVICE"
  bool is_local = false;       ///< to an agent on this machine: no proxy, and a short timeout
};

struct Response {
  long status = 0;
  std::string body{};
  std::string content_type{};
  std::string region{};  ///< the bucket's, if reported
};

/// The timeout for connecting, and for a stalled transfer.
inline constexpr std::chrono::seconds kStallTimeout(10);

/// A client of HTTP and HTTPS that keeps its connections. Blocks; only GiveUpAt is thread-safe.
class Https {
 public:
  /// An empty `ca_file` stands for the system's CAs.
  explicit Https(std::string ca_file) : ca_file_(std::move(ca_file)) {}
  ~Https();
  Https(const Https&) = delete;
  Https& operator=(const Https&) = delete;

  /// Returns the response, whatever its status. Errors: Unavailable if a retry may help; FailedPrecondition,
  /// also if libcurl is missing; Cancelled.
  absl::StatusOr<Response> Send(const Request& request);

  void GiveUpAt(MonotonicTime time) { give_up_at_.store(time); }
  bool HasGivenUp() const { return SystemClock().Now() >= give_up_at_.load(); }

 private:
  struct Library;
  static absl::StatusOr<const Library*> Load();
  void SetCas();
  void SetLimits(bool is_local);
  template <typename Option, typename Value>
  void Set(Option option, Value value);

  const std::string ca_file_;
  std::optional<std::string> system_cas_;  ///< in PEM; read for the first request
  const Library* curl_ = nullptr;          ///< from the first request on
  void* handle_ = nullptr;
  std::atomic<MonotonicTime> give_up_at_{MonotonicTime::max()};
};

}  // namespace kvorum::s3
