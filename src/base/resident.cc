#include "base/resident.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>

namespace kvorum {
namespace {

size_t PageBytes() {
  static const auto bytes = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  return bytes;
}

/// Extends `bytes` back to a page boundary.
std::span<char> PagesOf(std::string_view bytes) {
  const size_t before = reinterpret_cast<uintptr_t>(bytes.data()) % PageBytes();
  return {const_cast<char*>(bytes.data()) - before, before + bytes.size()};
}

}  // namespace

bool IsInMemory(std::string_view bytes) {
  std::array<unsigned char, 64> pages{};
  for (std::span<char> left = PagesOf(bytes); !left.empty();) {
    const size_t size = std::min(left.size(), pages.size() * PageBytes());
    if (mincore(left.data(), size, pages.data()) != 0) return true;
    const auto end = pages.begin() + static_cast<ptrdiff_t>((size + PageBytes() - 1) / PageBytes());
    constexpr unsigned char kInMemory = 1;
    if (std::any_of(pages.begin(), end, [](unsigned char page) { return (page & kInMemory) == 0; }))
      return false;
    left = left.subspan(size);
  }
  return true;
}

void StartReadahead(std::string_view bytes) {
  const std::span<char> pages = PagesOf(bytes);
  madvise(pages.data(), pages.size(), MADV_WILLNEED);
}

bool BringIntoMemory(std::string_view bytes) {
  if (IsInMemory(bytes)) return true;
  StartReadahead(bytes);
  return false;
}

void WaitUntilInMemory(std::string_view bytes) {
  constexpr size_t kSmallestPageBytes = 4096;
  const volatile char* const data = bytes.data();
  for (size_t at = 0; at < bytes.size(); at += kSmallestPageBytes) static_cast<void>(data[at]);
  if (!bytes.empty()) static_cast<void>(data[bytes.size() - 1]);
}

void Prefault(std::string_view bytes) {
  const std::span<char> pages = PagesOf(bytes);
  madvise(pages.data(), pages.size(), MADV_POPULATE_WRITE);
}

}  // namespace kvorum
