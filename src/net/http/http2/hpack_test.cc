#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <string>

#include "net/http/http2/hpack_encoder.h"
#include "net/http/testing/nghttp2_hpack.h"

namespace kvorum::http {
namespace {

using namespace std::string_literals;

/// Repeating fields, mixed with others that evict them from the table.
Headers SomeFields() {
  Headers fields;
  for (int count = *rc::gen::inRange(0, 12); count > 0; --count) {
    auto name = *rc::gen::element<std::string>("content-type", "grpc-status", "grpc-message", "x-a", "token");
    auto value = *rc::gen::oneOf(
        rc::gen::element<std::string>("", "0", "application/grpc"), rc::gen::arbitrary<std::string>(),
        rc::gen::map(rc::gen::inRange<size_t>(0, 5000), [](size_t size) { return std::string(size, 'e'); }));
    fields.emplace_back(std::move(name), std::move(value));
  }
  return fields;
}

std::string Encoded(HpackEncoder& encoder, int status, const Headers& fields) {
  std::string block;
  encoder.Begin(block);
  HpackEncoder::AddStatus(block, status);
  for (const auto& [name, value] : fields) encoder.Add(block, name, value);
  return block;
}

std::optional<Headers> Decoded(std::string_view block) {
  HpackDecoder decoder;
  return DecodeInPortions(decoder, block, block.size());
}

RC_GTEST_PROP(HpackDecoder, ReadsWhatNghttp2WritesInAnyPortions, ()) {
  Nghttp2Encoder encoder;
  HpackDecoder decoder;
  for (int i = 0; i < 8; ++i) {
    if (*rc::gen::inRange(0, 4) == 0) encoder.LimitTable(*rc::gen::element<size_t>(0, 100, 4096));
    const Headers fields = SomeFields();
    const auto portion = *rc::gen::element<size_t>(1, 2, 7, 100, 100'000);
    RC_ASSERT(DecodeInPortions(decoder, encoder.Encode(fields), portion) == fields);
  }
}

TEST(HpackDecoder, KnowsTheHuffmanCodeOfEachByte) {
  for (int byte = 0; byte < 256; ++byte) {
    // Among short codes, so that the text shrinks and is coded.
    const Headers fields{{"x", std::string(20, 'e') + static_cast<char>(byte) + "e"}};
    const std::string block = Nghttp2Encoder().Encode(fields);
    ASSERT_LT(block.size(), 24U);
    EXPECT_EQ(Decoded(block), fields) << byte;
  }
}

TEST(HpackDecoder, KnowsTheStaticTable) {
  std::string block;
  for (size_t index = 1; index <= hpack::kStaticTable.size(); ++index)
    block += static_cast<char>(0x80 | index);
  ASSERT_TRUE(Decoded(block).has_value());
  EXPECT_EQ(Decoded(block), Nghttp2Decoder().Decode(block));
}

TEST(HpackDecoder, AFieldMayTakeItsNameFromTheOneThatItPushesOut) {
  // A table of 40 bytes; "a: 1"; the name of entry 62 with the value "2"; entry 62.
  const std::string block = "\x3f\x09\x40\001a\0011\x7e\0012\xbe";
  EXPECT_EQ(Decoded(block), (Headers{{"a", "1"}, {"a", "2"}, {"a", "2"}}));
  EXPECT_EQ(Decoded(block + "\xbf"), std::nullopt);
}

TEST(HpackDecoder, RefusesWhatIsMalformed) {
  const std::pair<const char*, std::string> blocks[] = {
      {"index 0", "\x80"},
      {"an index behind the table", "\xbe"},
      {"a name behind the table", "\x7e\0011"},
      {"an endless number", "\xff\x80\x80\x80\x80\x80\x80\x01"},
      {"a value that is cut off", "\x04\x05/a"},
      {"a table that is too large", "\x3f\xe2\x1f"},
      {"a table size behind a field", "\x82\x20"},
      {"padding of zeros", "\x04\x81\x00"s},
      {"a whole byte of padding", "\x04\x82\x07\xff"},
      {"the end mark", "\x04\x84\xff\xff\xff\xff"},
  };
  for (const auto& [description, block] : blocks) EXPECT_EQ(Decoded(block), std::nullopt) << description;
}

RC_GTEST_PROP(HpackEncoder, Nghttp2ReadsWhatItWritesWithAnyTable, ()) {
  HpackEncoder encoder;
  Nghttp2Decoder decoder;
  for (int i = 0; i < 8; ++i) {
    while (*rc::gen::inRange(0, 4) == 3) {
      const auto bytes = *rc::gen::element<uint32_t>(0, 50, 100, 4096, 65'536);
      encoder.LimitTable(bytes);
      decoder.LimitTable(bytes);
    }
    const int status = *rc::gen::element(200, 404, 503);
    Headers fields = SomeFields();
    const std::string block = Encoded(encoder, status, fields);
    fields.emplace(fields.begin(), ":status", std::to_string(status));
    RC_ASSERT(decoder.Decode(block) == fields);
  }
}

TEST(HpackEncoder, TheUsualFieldsTakeOneByteFromTheSecondTimeOn) {
  HpackEncoder encoder;
  const Headers fields{{"content-type", "application/grpc"}, {"grpc-status", "0"}};
  Encoded(encoder, 200, fields);
  EXPECT_EQ(Encoded(encoder, 200, fields).size(), 3U);
}

TEST(HpackEncoder, SendsNamesInLowerCase) {
  HpackEncoder encoder;
  EXPECT_EQ(Decoded(Encoded(encoder, 200, {{"X-Name", "Value"}})),
            (Headers{{":status", "200"}, {"x-name", "Value"}}));
}

}  // namespace
}  // namespace kvorum::http
