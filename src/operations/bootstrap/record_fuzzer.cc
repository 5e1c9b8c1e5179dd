#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/wire.h"
#include "operations/bootstrap/identity_file.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kvorum;  // NOLINT: a fuzzer's one function
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  std::string sealed;  // with the right checksum, which the fuzzer would never find
  wire::AppendUint(sealed, 1, Crc32c(0, input));
  wire::AppendBytes(sealed, 2, input);
  for (const std::string_view content : {input, std::string_view(sealed)}) {
    if (const auto record = bootstrap::DecodeIdentity(content))
      KVORUM_CHECK(bootstrap::DecodeIdentity(bootstrap::EncodeIdentity(*record)).has_value());
  }
  return 0;
}
