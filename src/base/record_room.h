#pragma once

#include <cstdint>

namespace kvorum {

/// The page size of Kvorum's databases, independent of the system's.
inline constexpr uint32_t kDatabasePageBytes = 4096;

/// Estimates how much one record adds to a database of similar records. Clients use this estimate too.
constexpr int64_t RoomFor(int64_t value_bytes) {
  constexpr int64_t kPage = kDatabasePageBytes;
  constexpr int64_t kHalf = kPage / 2;
  constexpr int64_t kOverhead = 32;  // the revision, the checksum and the slot in a page
  const int64_t bytes = value_bytes + kOverhead;
  return bytes <= kHalf ? kPage / (kPage / bytes) : (bytes + kHalf - 1) / kHalf * kHalf + kOverhead;
}

}  // namespace kvorum
