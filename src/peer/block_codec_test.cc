#include "peer/block_codec.h"

#include <string>
#include <vector>

#include "base/random.h"
#include "gtest/gtest.h"

namespace kvorum::peer {
namespace {

Bytes Digits(Random& random, size_t bytes) {
  return Bytes::Build(bytes, [&](char* out) {
    for (size_t i = 0; i < bytes; ++i) out[i] = static_cast<char>('0' + random.Below(10));
  });
}

TEST(BlockCodec, EachBlockArrivesWholeHoweverItIsCut) {
  Random random(2380);
  BlockEncoder encoder;
  BlockDecoder decoder;
  for (int i = 0; i < 100; ++i) {
    std::vector<Bytes> pieces;
    std::string sent;
    for (uint64_t left = random.Below(4); left > 0; --left)
      sent += pieces.emplace_back(Digits(random, random.Below(size_t{1} << random.Below(20)))).view();
    const std::string block = random.OneIn(1, 3) ? BlockEncoder::PlainHead(sent.size()) + sent
                                                 : std::string(encoder.Compress(pieces).view());
    std::string came;
    const auto take = [&came](std::string_view bytes) {
      came += bytes;
      return absl::OkStatus();
    };
    for (size_t at = 0, step = 0; at < block.size(); at += step) {
      step = 1 + random.Below(size_t{1} << random.Below(18));
      ASSERT_EQ(decoder.Feed(std::string_view(block).substr(at, step), take), absl::OkStatus());
    }
    ASSERT_TRUE(came == sent) << i;
  }
}

TEST(BlockCodec, ABlockRefersToThoseBefore) {
  Random random(2380);
  const Bytes value = Digits(random, 10'000);
  BlockEncoder encoder;
  EXPECT_GT(encoder.Compress({&value, 1}).size(), 4000);
  EXPECT_LT(encoder.Compress({&value, 1}).size(), 100);
}

TEST(BlockCodec, RefusesWhatIsNoFrame) {
  std::string block;
  AppendBigEndian(block, 2 * 8 + 1);
  const auto take = [](std::string_view) { return absl::OkStatus(); };
  EXPECT_TRUE(absl::IsInvalidArgument(BlockDecoder().Feed(block + "nonsense", take)));
}

}  // namespace
}  // namespace kvorum::peer
