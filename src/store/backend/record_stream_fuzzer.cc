// Any record stream is either rejected or decoded, with the same result if split into two pieces.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <tuple>
#include <vector>

#include "base/check.h"
#include "base/crc32c.h"
#include "store/backend/record_stream.h"

namespace kvorum::backend {
namespace {

using Record = std::tuple<Bucket, std::string, std::string>;

/// Repairs the checksums, which random mutations would never satisfy.
std::string WithChecksums(std::string stream) {
  constexpr size_t kHeadBytes = 8;
  for (size_t at = 0; at + kHeadBytes <= stream.size();) {
    uint32_t size;
    std::memcpy(&size, stream.data() + at, sizeof(size));
    const std::string_view content = std::string_view(stream).substr(at + kHeadBytes, size);
    const uint32_t checksum = Crc32c(0, content);
    std::memcpy(stream.data() + at + sizeof(size), &checksum, sizeof(checksum));
    at += kHeadBytes + content.size();
  }
  return stream;
}

bool Read(std::string_view stream, size_t cut, std::vector<Record>* records) {
  RecordDecoder decoder;
  const auto keep = [&](Bucket bucket, std::string_view key, std::string_view value) {
    records->emplace_back(bucket, key, value);
    return absl::OkStatus();
  };
  return decoder.Append(stream.substr(0, cut), keep).ok() && decoder.Append(stream.substr(cut), keep).ok() &&
         decoder.ended();
}

}  // namespace
}  // namespace kvorum::backend

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using kvorum::backend::Read;
  using kvorum::backend::Record;
  if (size == 0) return 0;
  const std::string stream =
      kvorum::backend::WithChecksums(std::string(reinterpret_cast<const char*>(data + 1), size - 1));
  std::vector<Record> whole;
  std::vector<Record> pieces;
  const bool whole_good = Read(stream, stream.size(), &whole);
  const bool pieces_good = Read(stream, std::min<size_t>(data[0], stream.size()), &pieces);
  KVORUM_CHECK(whole == pieces && whole_good == pieces_good, "a cut changes what is read");
  KVORUM_CHECK(std::is_sorted(whole.begin(), whole.end()), "records out of order");
  return 0;
}
