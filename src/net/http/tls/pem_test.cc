#include "net/http/tls/pem.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fmt/format.h"

namespace kvorum::http {
namespace {

using ::testing::ElementsAre;

/// "TYPE=DER" of each block.
std::vector<std::string> Read(std::string_view text) {
  std::vector<std::string> found;
  for (const PemBlock& block : ReadPem(text)) {
    found.push_back(fmt::format("{}={}{}", block.type, block.der, block.encrypted ? " encrypted" : ""));
  }
  return found;
}

std::string Block(std::string_view type, std::string_view body) {
  return fmt::format("-----BEGIN {0}-----\n{1}-----END {0}-----\n", type, body);
}

TEST(TlsPemTest, FindsTheBlocksThatGoFinds) {
  const std::string one = Block("A", "b25l\n");
  const std::string two = Block("B C", "dH\n dv\t\n");
  EXPECT_THAT(Read(one + two), ElementsAre("A=one", "B C=two"));
  EXPECT_THAT(Read("text\n" + one + "text\n" + two + "text"), ElementsAre("A=one", "B C=two"));
  EXPECT_THAT(Read(Block("A", "Proc-Type: 4,ENCRYPTED\nDEK-Info: x\n\nb25l\n")),
              ElementsAre("A=one encrypted"));
  EXPECT_THAT(Read(Block("A", "")), ElementsAre("A="));
  EXPECT_THAT(Read("-----BEGIN A-----\r\nb25l\r\n-----END A-----\r\n"), ElementsAre("A=one"));
  EXPECT_THAT(Read("-----BEGIN A-----\nb25l\n-----END A-----"), ElementsAre("A=one"));
  // Malformed blocks are ignored.
  EXPECT_THAT(Read("-----BEGIN A-----\n" + one), ElementsAre("A=one"));
  EXPECT_THAT(Read("-----END A-----\n" + one), ElementsAre("A=one"));
  EXPECT_THAT(Read(Block("A", "b*25l\n") + two), ElementsAre("B C=two"));
  EXPECT_THAT(Read("-----BEGIN A-----\nb25l\n-----END B-----\n" + two), ElementsAre("B C=two"));
  EXPECT_THAT(Read("-----BEGIN A-----\nb25l\n-----END A-----x\n" + two), ElementsAre("B C=two"));
  EXPECT_THAT(Read(" " + one + two), ElementsAre("B C=two"));
  for (const std::string none :
       {"", "-----BEGIN ", "-----END ", "-----BEGIN A-----\nb25l-----END A-----\n"}) {
    EXPECT_THAT(Read(none), ElementsAre()) << none;
  }
}

TEST(TlsPemTest, SaysWhyThereIsNone) {
  const std::string good = Block("A", "b25l\n");
  const std::pair<std::string, std::string_view> rows[] = {
      {" \n", "it is empty"},
      {std::string("\xff\xfe-\0", 4), "it is not UTF-8 text"},
      {"\x30\x82\x01\x02\x30", "it is DER, and not PEM"},
      {"hello", "it has no BEGIN line"},
      {"--BEGIN A--\n", "its BEGIN line is malformed"},
      {"-----BEGIN A-----\rb25l\r-----END A-----\r", "its lines end with CR alone"},
      {"-----BEGIN A-----\\nb25l\\n-----END A-----\\n", "it is all one line, without line ends"},
      {"\xef\xbb\xbf" + good, "it begins with a byte order mark"},
      {"  " + good, "there is text before BEGIN on the same line"},
      {good.substr(0, 30), "its END line is missing or malformed"},
      {Block("A", "*\n"), "its PEM block is malformed"},
  };
  for (const auto& [content, why] : rows) EXPECT_EQ(WhyNoPem(content), why) << content;
}

}  // namespace
}  // namespace kvorum::http
