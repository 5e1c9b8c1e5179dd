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

TEST(FrameCompressor, TheLiteralsOfValuesThatShrinkWellAreCompressedToo) {
  constexpr size_t kIds = 200;
  constexpr size_t kDigits = 32;
  Random random(1);
  const FrameCompressor compressor(nullptr);
  for (int round = 0; round < 3; ++round) {
    std::string value;
    for (size_t id = 0; id < kIds; ++id) {
      value.append(200, ' ');
      for (size_t digit = 0; digit < kDigits; ++digit) value += static_cast<char>('0' + random.Below(10));
    }
    const Bytes frame = compressor.Compress(value, value.size());
    ASSERT_FALSE(frame.is_null());
    EXPECT_LT(frame.size(), kIds * kDigits * 3 / 4) << "round " << round;
  }
}

}  // namespace
}  // namespace kvorum::compression
