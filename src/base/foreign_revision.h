#pragma once

#include <cstdint>

namespace kvorum {

/// Whether a watch starts so far beyond the `current` revision that its client must remember an abandoned
/// history. etcd's gRPC proxy and Kvorum's watch above 10^15 on purpose, to notice a lost leader.
constexpr bool IsForeignRevision(int64_t start, int64_t current) {
  constexpr int64_t kMaxLead = 100'000'000;
  return start > kMaxLead && start - kMaxLead > current && start <= 1'000'000'000'000'000;
}

}  // namespace kvorum
