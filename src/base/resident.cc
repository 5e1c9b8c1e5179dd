#include "base/resident.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>

namespace kvorum {

bool BringIntoMemory(std::string_view bytes) {
  static const auto page_bytes = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  const size_t before = reinterpret_cast<uintptr_t>(bytes.data()) % page_bytes;
  char* at = const_cast<char*>(bytes.data()) - before;
  std::array<unsigned char, 64> pages{};
  for (size_t left = before + bytes.size(); left > 0;) {
    const size_t size = std::min(left, pages.size() * page_bytes);
    if (mincore(at, size, pages.data()) != 0) return true;
    const auto end = pages.begin() + static_cast<ptrdiff_t>((size + page_bytes - 1) / page_bytes);
    constexpr unsigned char kInMemory = 1;
    if (std::any_of(pages.begin(), end, [](unsigned char page) { return (page & kInMemory) == 0; })) {
      madvise(at, left, MADV_WILLNEED);
      return false;
    }
    at += size;
    left -= size;
  }
  return true;
}

void WaitUntilInMemory(std::string_view bytes) {
  constexpr size_t kSmallestPageBytes = 4096;
  const volatile char* const data = bytes.data();
  for (size_t at = 0; at < bytes.size(); at += kSmallestPageBytes) static_cast<void>(data[at]);
  if (!bytes.empty()) static_cast<void>(data[bytes.size() - 1]);
}

}  // namespace kvorum
