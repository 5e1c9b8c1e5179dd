#pragma once

#include <atomic>
#include <cstdint>

namespace kvorum {

/// A small number that is unique to the calling thread, for sharding data by thread.
inline uint32_t ThreadNumber() {
  static std::atomic<uint32_t> next{0};
  thread_local const uint32_t number = next.fetch_add(1, std::memory_order_relaxed);
  return number;
}

}  // namespace kvorum
