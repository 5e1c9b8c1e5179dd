#pragma once

#include <cstdint>
#include <string_view>

#include "fmt/format.h"

namespace kvorum {

/// Whether the key is named after its lease, as etcd's recipes for locks and elections name their keys.
inline bool IsLockKey(std::string_view key, int64_t lease) {
  return lease != 0 && key.ends_with(fmt::format("/{:x}", lease));
}

}  // namespace kvorum
