#pragma once

#include <cstddef>

namespace kvorum {

/// Asks the processor to load these bytes into its cache. Never waits for a disk, and any address will do.
///
/// gcc 12 drops calls of a function that does nothing else, so such a caller has to be always_inline, too.
[[gnu::always_inline]] inline void Prefetch(const void* begin, size_t bytes) {
  constexpr size_t kCacheLineBytes = 64;
  for (size_t at = 0; at < bytes; at += kCacheLineBytes)
    __builtin_prefetch(static_cast<const char*>(begin) + at);
}

}  // namespace kvorum
