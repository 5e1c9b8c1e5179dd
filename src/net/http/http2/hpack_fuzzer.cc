// Checks that our decoder agrees with nghttp2's. Two bytes precede each header block: the piece size for our
// decoder, minus one, and the block's length.
#include "net/http/testing/nghttp2_hpack.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace http = kvorum::http;
  http::HpackDecoder ours;
  http::Nghttp2Decoder theirs;
  for (size_t at = 0; at + 2 < size;) {
    const std::string_view block = http::TextOf(data, size).substr(at + 2, data[at + 1]);
    const std::optional<http::Headers> fields = http::DecodeInPortions(ours, block, size_t{data[at]} + 1);
    KVORUM_CHECK(fields == theirs.Decode(block), "the decoders differ in the block at {}", at);
    if (!fields) break;
    at += 2 + block.size();
  }
  return 0;
}
