#pragma once

#include <cstdint>

#include "base/strong_int.h"

namespace kvorum {

/// The uncompressed size of data, as seen by clients, snapshot files and etcd.
using PlainBytes = StrongInt<struct PlainBytesTag, int64_t>;
/// The size of data in the database, where values may be compressed. The quota counts this size.
using StoredBytes = StrongInt<struct StoredBytesTag, int64_t>;

/// The only conversion. With compression, the result is an upper bound that can be 32 times too high.
constexpr StoredBytes IfUncompressed(PlainBytes bytes) { return StoredBytes(bytes.value()); }

}  // namespace kvorum
