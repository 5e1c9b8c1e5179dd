#include "base/etcd_release.h"

#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"

namespace kvorum {

std::optional<EtcdRelease> EtcdRelease::Parse(std::string_view text) {
  const std::vector<std::string> parts = absl::StrSplit(std::string(text), absl::ByAnyChar(".-+"));
  EtcdRelease release;
  if (parts.size() < 3 || !absl::SimpleAtoi(parts[0], &release.major) ||
      !absl::SimpleAtoi(parts[1], &release.minor) || !absl::SimpleAtoi(parts[2], &release.patch))
    return std::nullopt;
  return release;
}

bool EtcdRelease::IsBefore(const std::array<uint32_t, 3>& patches) const {
  constexpr EtcdRelease kOldest{3, 4, 0};
  if (*this < kOldest) return true;
  return *this < EtcdRelease{3, 7, 0} && patch < patches[minor - kOldest.minor];
}

}  // namespace kvorum
