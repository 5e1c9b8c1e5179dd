#pragma once

#include <cstdint>

namespace kvorum {

/// Of the databases that Kvorum makes, whatever the system has.
inline constexpr uint32_t kDatabasePageBytes = 4096;

/// About what a record of a key adds to the size of a database, among records like it. Clients reckon with
/// it, too.
constexpr int64_t RoomFor(int64_t value_bytes) {
  constexpr int64_t kPage = kDatabasePageBytes;
  constexpr int64_t kHalf = kPage / 2;
  constexpr int64_t kOverhead = 32;  // its revision, its checksum and its place in a page
  const int64_t bytes = value_bytes + kOverhead;
  return bytes <= kHalf ? kPage / (kPage / bytes) : (bytes + kHalf - 1) / kHalf * kHalf + kOverhead;
}

}  // namespace kvorum
