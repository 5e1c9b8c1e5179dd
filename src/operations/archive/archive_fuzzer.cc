#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "operations/archive/format/encryption.h"
#include "operations/archive/format/pack.h"
#include "operations/archive/reader/log_reader.h"

// Archive objects are untrusted input.

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kvorum::archive;  // NOLINT: a fuzzer's one function
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const auto part = DecodeLog(kvorum::ClusterId(1), input);
  if (part.ok()) KVORUM_CHECK(!part->entries.empty(), "a piece without entries");
  // The checksums keep most inputs from reaching the decoders, so also call those directly.
  const Codec codec = size % 2 == 0 ? Codec::kDeflate : Codec::kZstd;
  std::string body(size * 2, '\0');
  Decode(codec, input, &body);
  const auto packed =
      DecodeLog(kvorum::ClusterId(1), Pack(input.substr(0, size / 2), input.substr(size / 2), codec));
  if (packed.ok()) {
    KVORUM_CHECK(!packed->marks.empty(), "a piece without marks");
    LogPart stitched = *packed;
    Link end{.index = stitched.entries.front().index.value() - 1};
    if (Stitch(&end, &stitched).ok()) KVORUM_CHECK(end.index == packed->marks.back().index, "a wrong end");
  }
  const std::vector<std::string> keys = ParseKeys(input).value_or(std::vector<std::string>{"key"});
  KVORUM_CHECK(!Decrypt(keys, "name", input).ok(), "an object was forged");
  return 0;
}
