#include "base/buffer.h"

#include <array>

#include "base/bytes.h"
#include "gtest/gtest.h"

namespace kvorum {
namespace {

TEST(Buffer, ReadsWhatWasWritten) {
  const Bytes bytes = Bytes::Write(13, [](BufferWriter& out) {
    out.AppendBigEndian(0xff0102, 3);
    out.AppendBigEndian(UINT64_MAX - 1, 8);
    out.Append("ok");
  });
  std::string_view in = bytes.view();
  EXPECT_EQ(in.substr(0, 3), "\xff\x01\x02");
  EXPECT_EQ(TakeBigEndian(in, 3), 0xff0102U);
  EXPECT_EQ(TakeBigEndian(in, 8), UINT64_MAX - 1);
  EXPECT_EQ(in, "ok");
}

TEST(Buffer, ParsesOnlyWholeNumbersThatFit) {
  EXPECT_EQ(ParseDigits<int8_t>("-128"), -128);
  EXPECT_EQ(ParseDigits<uint32_t>("dBff", 16), 0xdbffU);
  for (const char* text : {"", "-1", "+1", "256", "1 ", " 1"})
    EXPECT_FALSE(ParseDigits<uint8_t>(text)) << text;
}

TEST(BufferDeathTest, NoAccessLeavesTheBuffer) {
  std::string_view in = std::string_view("abcd").substr(0, 3);
  EXPECT_DEATH(TakeBigEndian(in, 4), "Assertion");
  std::array<char, 4> room{};
  EXPECT_DEATH(BufferWriter(std::span(room).first(3)).Append("abcd"), "Assertion");
  EXPECT_DEATH(Bytes::Write(2, [](BufferWriter& out) { out.Append("a"); }), "check failed");
}

}  // namespace
}  // namespace kvorum
