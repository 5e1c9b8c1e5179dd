#include "store/backend/page_parity.h"

#include <algorithm>

#include "base/crc32c.h"
#include "store/backend/backend.h"
#include "store/backend/lmdb_format.h"
#include "store/backend/salvage_walker.h"

namespace kvorum::backend {
namespace {

void Xor(char& target, char other) { target = static_cast<char>(target ^ other); }

void AddToParity(std::string_view bytes, size_t offset, std::string& parity) {
  for (const char byte : bytes) Xor(parity[offset++ % kPageBytes], byte);
}

}  // namespace

std::string PageParity(std::string_view key, std::string_view value) {
  std::string parity(kPageBytes, '\0');
  const uint32_t checksum = Crc32c(Crc32c(0, key), value);
  AddToParity(value, 0, parity);
  AddToParity({reinterpret_cast<const char*>(&checksum), sizeof(checksum)}, value.size(), parity);
  return parity;
}

bool RestoreOnePage(std::string_view key, std::string_view parity, std::string& stored) {
  if (parity.size() != kPageBytes) return false;
  std::string error(parity);
  AddToParity(stored, 0, error);
  // The first page begins with LMDB's header.
  for (size_t begin = 0, end = kPageBytes - sizeof(lmdb::PageHead); begin < stored.size();
       begin = end, end += kPageBytes) {
    const auto flip = [&] {
      for (size_t i = begin; i < std::min(end, stored.size()); ++i) Xor(stored[i], error[i % kPageBytes]);
    };
    flip();
    if (HasValidChecksum(key, stored)) return true;
    flip();
  }
  return false;
}

}  // namespace kvorum::backend
