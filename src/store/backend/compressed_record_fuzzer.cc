#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "store/backend/compressed_record.h"
#include "store/backend/compressor.h"

// As a stored record, an input is rejected or has its declared size. As a plain record, it round-trips.

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using kvorum::backend::CompressedRecord;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  kvorum::backend::Dictionaries dictionaries;
  std::string buffer;
  const absl::StatusOr<std::string_view> record = dictionaries.Decompress(input, buffer);
  KVORUM_CHECK(!record.ok() || record->size() == CompressedRecord::PlainSize(input));
  if (CompressedRecord::Is(input)) return 0;
  kvorum::backend::Compressor compressor(&dictionaries);
  KVORUM_CHECK(dictionaries.Decompress(compressor.Compress(input), buffer).value_or("?") == input);
  return 0;
}
