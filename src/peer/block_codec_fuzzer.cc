#include <cstddef>
#include <cstdint>

#include "peer/block_codec.h"

// Blocks from a peer: whatever they are, they are refused or read.

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr size_t kEnoughBytes = 4 << 20;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  size_t taken = 0;
  const auto take = [&taken](std::string_view bytes) {
    return (taken += bytes.size()) < kEnoughBytes ? absl::OkStatus() : absl::CancelledError();
  };
  kvorum::peer::BlockDecoder decoder;
  if (decoder.Feed(input.substr(0, size / 2), take).ok())
    decoder.Feed(input.substr(size / 2), take).IgnoreError();
  return 0;
}
