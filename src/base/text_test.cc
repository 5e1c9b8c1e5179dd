#include "base/text.h"

#include <string>

#include "gtest/gtest.h"

namespace kvorum {
namespace {

using namespace std::string_literals;

// Secrets and passwords depend on this.
TEST(DecodeText, RemovesOnlyTheFirstByteOrderMark) {
  for (const std::string text : {"", " a \r\n\r", "ä\ufeff\n\ufeff"}) {
    EXPECT_EQ(*DecodeText(text), text);
    EXPECT_EQ(*DecodeText("\ufeff" + text), text);
  }
  EXPECT_EQ(*DecodeText("\ufeff\ufeffa"), "\ufeffa");
}

TEST(DecodeText, RefusesEverythingElseWithOneError) {
  for (const std::string& bytes : {"caf\xe9"s, "\xff\xfeo\0"s, "o\0k\0"s, "\x1f\x8b"s, "\xed\xa0\x80"s})
    EXPECT_EQ(DecodeText("a\r\n" + bytes).status().message(), "line 2: the file is not UTF-8 text");
}

}  // namespace
}  // namespace kvorum
