#include "base/compression/entry_codec.h"

#include "base/compression/testing/entries.h"
#include "base/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::compression {
namespace {

using testing::DictionaryOf;
using testing::EntryOf;
using testing::TestEntry;
using testing::Text;

absl::StatusOr<TestEntry> Decode(EntryDecoder& decoder, std::string_view data) {
  KVORUM_ASSIGN_OR_RETURN(const EncodedEntry encoded, decoder.Open(data));
  TestEntry entry;
  KVORUM_RETURN_IF_ERROR(encoded.Decompress(&entry.plain, &entry.values));
  return entry;
}

TEST(EntryCodec, EntriesCrossTwoMediaUnchangedWhileDictionariesComeAndGo) {
  Random random(2380);
  std::array<std::pair<EntryEncoder, EntryDecoder>, 2> media;
  for (int round = 0; round < 300; ++round) {
    const uint64_t seed = random.Below(2 * kSlots);
    std::vector<std::string> values(1 + random.Below(3));
    for (std::string& value : values) value = Text(seed, kLeastBytes + random.Below(6000));
    TestEntry entry = EntryOf(values, seed == 0 ? nullptr : DictionaryOf(seed));
    for (auto& [encoder, decoder] : media) {
      const std::string stamped = std::string(random.Below(3), 's').append(entry.plain.view());
      const Bytes first_frame = entry.values->front().frame;
      entry = Decode(decoder, encoder.Encode(stamped, *entry.values).view()).value();
      ASSERT_TRUE(entry.plain.view() == stamped);
      ASSERT_EQ(entry.values->size(), values.size());
      ASSERT_TRUE(entry.values->front().frame == first_frame);
    }
  }
}

TEST(EntryCodec, ADictionaryIsSentOnceAndMissedByALateReader) {
  const TestEntry entry = EntryOf({Text(1, 3000)}, DictionaryOf(1));
  EntryEncoder encoder;
  EXPECT_GT(encoder.Encode(entry.plain.view(), *entry.values).size(), 4000u);
  const Bytes second = encoder.Encode(entry.plain.view(), *entry.values);
  EXPECT_LT(second.size(), 100u);
  EntryDecoder late;
  EXPECT_THAT(Decode(late, second.view()).status().ToString(), ::testing::HasSubstr("dictionary"));
}

TEST(EntryCodec, NoFlippedBitGivesOtherBytes) {
  const TestEntry entry = EntryOf({Text(1, 600), Text(1, 700)}, Dictionary::Of(Text(1, 650)));
  const std::string encoded(EntryEncoder().Encode(entry.plain.view(), *entry.values).view());
  size_t refused = 0;
  for (size_t at = 0; at < encoded.size(); ++at) {
    std::string corrupt = encoded;
    corrupt[at] = static_cast<char>(corrupt[at] ^ (1 << at % 8));
    EntryDecoder decoder;
    const absl::StatusOr<TestEntry> read = Decode(decoder, corrupt);
    ASSERT_TRUE(read.ok() ? read->plain == entry.plain : absl::IsDataLoss(read.status())) << at;
    refused += read.ok() ? 0 : 1;
  }
  EXPECT_GT(refused, 650u);  // the dictionary's bytes too
}

TEST(Dictionary, EqualContentGivesOneObjectAndMalformedContentNone) {
  const SharedDictionary one = DictionaryOf(1);
  EXPECT_EQ(one, DictionaryOf(1));
  EXPECT_NE(one, DictionaryOf(2));
  EXPECT_EQ(Dictionary::Of("\x37\xa4\x30\xec" + Text(1, 100)), nullptr);  // Zstandard's magic, but no tables
  EXPECT_EQ(Dictionary::Of(std::string(Dictionary::kMaxBytes + 1, 'd')), nullptr);
}

}  // namespace
}  // namespace kvorum::compression
