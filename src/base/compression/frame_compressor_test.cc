#include "base/compression/frame_compressor.h"

#include <string>

#include "absl/strings/escaping.h"
#include "base/compression/training.h"
#include "base/random.h"
#include "gtest/gtest.h"

namespace kvorum::compression {
namespace {

std::string RandomBase64(Random& random) {
  std::string bytes(2400, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random.Below(256));
  return absl::Base64Escape(bytes);
}

TEST(FrameCompressor, RepeatedBase64ShrinksAmongUnrelatedBase64) {
  Random random(1);
  const std::string certificate = RandomBase64(random);
  const auto next = [&] { return random.OneIn(1, 3) ? certificate : RandomBase64(random); };
  Samples samples;
  samples.expected_bytes = PlainBytes(100 << 20);
  for (int i = 0; i < 400; ++i) samples.values.push_back(next());
  const FrameCompressor compressor(ChooseDictionary(samples, nullptr, {}));
  for (int i = 0; i < 1000; ++i) {
    if (const std::string value = next(); compressor.Compress(value, value.size() / 2).is_null()) {
      ASSERT_NE(value, certificate) << "value " << i;
    }
  }
}

}  // namespace
}  // namespace kvorum::compression
