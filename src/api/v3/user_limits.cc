#include "api/v3/user_limits.h"

#include <algorithm>
#include <charconv>
#include <chrono>

#include "fmt/format.h"
#include "store/auth/store.h"

namespace kvorum::api_v3 {
namespace {

constexpr std::string_view kAnyUser = "*";

/// A whole number above 0.
bool ParseRate(std::string_view text, double* rate) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  *rate = static_cast<double>(number);
  return error == std::errc() && end == text.data() + text.size() && number > 0;
}

}  // namespace

absl::StatusOr<std::unique_ptr<UserLimits>> UserLimits::Parse(std::string_view text, const Clock* clock) {
  auto limits = std::unique_ptr<UserLimits>(new UserLimits(clock));
  while (!text.empty()) {
    const std::string_view part = text.substr(0, text.find(','));
    text.remove_prefix(std::min(part.size() + 1, text.size()));
    const size_t equals = part.rfind('=');  // a user name may contain '='
    const std::string_view rates = equals == std::string_view::npos ? "" : part.substr(equals + 1);
    const size_t slash = rates.find('/');
    Limit limit;
    const bool good = equals != 0 && ParseRate(rates.substr(0, slash), &limit.requests) &&
                      (slash == std::string_view::npos || ParseRate(rates.substr(slash + 1), &limit.bytes)) &&
                      limits->limits_.emplace(part.substr(0, equals), limit).second;
    if (!good) {
      return absl::InvalidArgumentError(
          fmt::format("--auth-limits: \"{}\" must be USER=REQUESTS or USER=REQUESTS/BYTES per second, and "
                      "each user may occur only once",
                      part));
    }
  }
  return limits;
}

const UserLimits::Limit* UserLimits::Find(std::string_view user) const {
  auto found = limits_.find(user);
  // The default limit does not apply to root, so that an administrator can always intervene.
  if (found == limits_.end() && user != auth::kRoot) found = limits_.find(kAnyUser);
  return found == limits_.end() ? nullptr : &found->second;
}

absl::Status UserLimits::Take(std::string_view user, size_t bytes) {
  const Limit* const limit = Find(user);
  if (limit == nullptr) return absl::OkStatus();
  const MonotonicTime now = clock_.Now();
  absl::MutexLock lock(&mutex_);
  if (accounts_.size() >= kMaxAccounts) {
    absl::erase_if(accounts_, [now](const auto& account) {
      return now - account.second.since > std::chrono::seconds(1);
    });
  }
  const auto [found, added] = accounts_.try_emplace(
      std::string(user),
      Account{.limit = limit, .requests = limit->requests, .bytes = limit->bytes, .since = now});
  Account& account = found->second;
  const double seconds = std::chrono::duration<double>(now - account.since).count();
  account.since = now;
  account.requests = std::min(account.requests + seconds * limit->requests, limit->requests);
  account.bytes = std::min(account.bytes + seconds * limit->bytes, limit->bytes);
  if (account.requests < 1 || account.bytes < 0) {
    return absl::ResourceExhaustedError(
        "etcdserver: the user has reached the limit of requests or bytes per second");
  }
  account.requests -= 1;
  if (limit->bytes > 0) account.bytes -= static_cast<double>(bytes);
  return absl::OkStatus();
}

}  // namespace kvorum::api_v3
