#include "base/crc32c.h"

#include <isa-l/crc.h>

#ifdef __aarch64__
#include <arm_acle.h>
#else
#include <nmmintrin.h>
#endif

#include <algorithm>
#include <array>
#include <climits>
#include <cstring>

namespace kvorum {
namespace {

/// Below this the library's set-up costs more than its speed gains.
constexpr size_t kShort = 64;

#ifdef __aarch64__
uint32_t Extend(uint32_t crc, uint64_t word) { return __crc32cd(crc, word); }
uint32_t Extend(uint32_t crc, uint8_t byte) { return __crc32cb(crc, byte); }
#else
uint32_t Extend(uint32_t crc, uint64_t word) { return static_cast<uint32_t>(_mm_crc32_u64(crc, word)); }
uint32_t Extend(uint32_t crc, uint8_t byte) { return _mm_crc32_u8(crc, byte); }
#endif

uint32_t ShortCrc(uint32_t crc, std::string_view data) {
  for (; data.size() >= 8; data.remove_prefix(8)) {
    uint64_t word;
    std::memcpy(&word, data.data(), 8);
    crc = Extend(crc, word);
  }
  for (const char c : data) crc = Extend(crc, static_cast<uint8_t>(c));
  return crc;
}

/// The product of two polynomials, modulo the CRC's polynomial. The highest bit is the constant term.
constexpr uint32_t MultiplyPolynomials(uint32_t a, uint32_t b) {
  constexpr uint32_t kPolynomial = 0x82f63b78;
  uint32_t product = 0;
  for (; a != 0; a <<= 1) {
    product ^= b * (a >> 31);
    b = (b >> 1) ^ (kPolynomial * (b & 1));
  }
  return product;
}

/// Element [n][digit] shifts a CRC through digit * 256^n zero bytes.
constexpr auto kShifts = [] {
  constexpr uint32_t kOne = uint32_t{1} << 31;
  std::array<std::array<uint32_t, 256>, sizeof(size_t)> shifts{};
  uint32_t step = kOne >> CHAR_BIT;
  for (std::array<uint32_t, 256>& row : shifts) {
    row[0] = kOne;
    for (size_t digit = 1; digit < row.size(); ++digit)
      row[digit] = MultiplyPolynomials(row[digit - 1], step);
    step = MultiplyPolynomials(row.back(), step);
  }
  return shifts;
}();

/// As MultiplyPolynomials. Takes two bits at a time, and leaves the reduction to the processor's CRC.
uint32_t MultiplyQuickly(uint32_t a, uint32_t b) {
  const uint64_t once = uint64_t{b} << 1;
  const std::array<uint64_t, 4> multiples{0, once, once << 1, once ^ (once << 1)};
  uint64_t product = 0;
  for (int bit = 0; bit < 32; bit += 2) product ^= multiples[(a >> bit) & 3] << bit;
  return Extend(0, product << 32) ^ static_cast<uint32_t>(product >> 32);
}

}  // namespace

uint32_t Crc32c(uint32_t crc, std::string_view data) {
  crc = ~crc;
  if (data.size() < kShort) return ~ShortCrc(crc, data);
  while (!data.empty()) {
    // The library takes an int length and does not write through its pointer.
    const size_t n = std::min<size_t>(data.size(), INT_MAX);
    crc = crc32_iscsi(reinterpret_cast<unsigned char*>(const_cast<char*>(data.data())), static_cast<int>(n),
                      crc);
    data.remove_prefix(n);
  }
  return ~crc;
}

// A CRC is linear: that of A followed by B is B's, xor A's shifted through as many zeros as B has bytes.
uint32_t CombineCrc32c(uint32_t crc, uint32_t data_crc, size_t data_bytes) {
  for (size_t n = 0; data_bytes != 0; ++n, data_bytes >>= CHAR_BIT)
    crc = MultiplyQuickly(kShifts[n][data_bytes % 256], crc);
  return crc ^ data_crc;
}

}  // namespace kvorum
