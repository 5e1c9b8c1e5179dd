#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>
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
  const Keys* keys = nullptr;  ///< that sign it; null: none
  std::string scope{};         ///< of the signature: "REGION:SERVICE"
  bool is_local = false;       ///< to an agent of this machine: no proxy, and little patience
};

/// All but letters, digits and "-._~" as %XX.
std::string Escaped(std::string_view text);

/// A client of HTTP and HTTPS that keeps its connections. Blocks; only GiveUpAt is thread-safe.
class Https {
 public:
  /// `authorities`: a file, or empty. Errors: FailedPrecondition where there is no libcurl.
  static absl::StatusOr<std::unique_ptr<Https>> Create(std::string authorities);
  ~Https();
  Https(const Https&) = delete;
  Https& operator=(const Https&) = delete;

  /// The body of a successful answer. Errors: Unavailable where another try may help, NotFound,
  /// PermissionDenied where other keys may, FailedPrecondition, and Cancelled.
  absl::StatusOr<std::string> Send(const Request& request);

  void GiveUpAt(MonotonicTime time) { give_up_at_.store(time); }
  bool HasGivenUp() const { return SystemClock().Now() >= give_up_at_.load(); }

 private:
  struct Library;
  Https(const Library* library, std::string authorities);
  static absl::StatusOr<const Library*> Load();
  void SetLimits(bool is_local);
  template <typename Option, typename Value>
  void Set(Option option, Value value);

  const Library& curl_;
  const std::string authorities_;
  void* const handle_;
  std::atomic<MonotonicTime> give_up_at_{MonotonicTime::max()};
};

}  // namespace kvorum::s3
