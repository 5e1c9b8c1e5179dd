// Any input is refused, or is an entry that survives being encoded and decoded again.

#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "base/compression/entry_codec.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace compression = kvorum::compression;
  const auto decode = [](std::string_view input, kvorum::Bytes* plain, compression::SharedValues* values) {
    const absl::StatusOr<compression::EncodedEntry> encoded = compression::EntryDecoder().Open(input);
    return encoded.ok() && encoded->Decompress(plain, values).ok();
  };
  kvorum::Bytes plain;
  compression::SharedValues values;
  if (!decode({reinterpret_cast<const char*>(data), size}, &plain, &values)) return 0;
  kvorum::Bytes again;
  KVORUM_CHECK(decode(compression::EntryEncoder().Encode(plain.view(), *values).view(), &again, &values));
  KVORUM_CHECK(again == plain);
  return 0;
}
