#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "net/s3/credentials.h"
#include "net/s3/listing.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  for (const auto& object : kvorum::s3::ParseListing(input, "p/").value_or(kvorum::s3::Page()).objects) {
    KVORUM_CHECK(object.key.starts_with("p/"), "an object that was not asked for");
  }
  for (const auto& keys : {kvorum::s3::KeysFromJson(input), kvorum::s3::KeysFromXml(input)}) {
    KVORUM_CHECK(!keys.ok() || !keys->secret.empty(), "keys without a secret");
  }
  return 0;
}
