#pragma once

#include <cstdint>

namespace kvorum {

/// The page size of Kvorum's databases, independent of the system's.
inline constexpr uint32_t kDatabasePageBytes = 4096;

/// What the quota counts for a record beside its key and its value. etcd's file needs as much for the
/// record's slot in a page, so the same records never count more here than there.
inline constexpr int64_t kRecordOverheadBytes = 16;

/// How much of the quota one revision of a key takes, given the stored size of its mvccpb.KeyValue.
constexpr int64_t RoomFor(int64_t value_bytes) {
  constexpr int64_t kRevisionBytes = 17;
  return kRevisionBytes + value_bytes + kRecordOverheadBytes;
}

}  // namespace kvorum
