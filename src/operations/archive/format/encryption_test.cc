#include "operations/archive/format/encryption.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operations/archive/format/pack.h"

namespace kvorum::archive {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr const char* kKey = "0123456789abcdef0123456789abcdef";
constexpr const char* kOtherKey = "q83vASNFZ4mrze8BI0VniavN7wEjRWeJq83vASNFZ4k=";

TEST(Encryption, NoticesEveryChangedByteAndAnotherName) {
  const std::vector<std::string> keys = {kOtherKey, kKey};
  const std::string object = *Encrypt(kKey, "name", "a secret");
  EXPECT_EQ(object.find("secret"), std::string::npos);
  EXPECT_NE(object, *Encrypt(kKey, "name", "a secret"));
  EXPECT_EQ(*Decrypt(keys, "name", object), "a secret");
  EXPECT_EQ(*Decrypt(keys, "name", *Encrypt(kKey, "name", "")), "");
  EXPECT_TRUE(absl::IsDataLoss(Decrypt(keys, "other", object).status()));
  for (size_t at = 0; at < object.size(); ++at) {
    std::string changed = object;
    changed[at] ^= 1;
    EXPECT_TRUE(absl::IsDataLoss(Decrypt(keys, "name", changed).status())) << at;
    EXPECT_TRUE(absl::IsDataLoss(Decrypt(keys, "name", object.substr(0, at)).status())) << at;
  }
}

TEST(Encryption, TellsAMissingKeyFromDamage) {
  const std::vector<std::string> keys = {kOtherKey};
  const std::string object = *Encrypt(kKey, "name", Pack("", "body"));
  EXPECT_EQ(ConditionOf(Decrypt(keys, "name", object).status()), Condition::kLacksKey);
  EXPECT_EQ(ConditionOf(Unpack(object).status()), Condition::kLacksKey);
  EXPECT_EQ(ConditionOf(Decrypt(keys, "name", Pack("", "body")).status()), Condition::kForeign);
}

TEST(KeyFile, IsReadAsEditorsSaveIt) {
  for (const std::string end : {"\n", "\r\n", "\r", " \n\n"}) {
    std::string content = "\xef\xbb\xbf# new";
    content.append(end).append("0123456789ABCDEF0123456789abcdef").append(end).append(kOtherKey);
    EXPECT_THAT(*ParseKeys(content), ElementsAre(kKey, kOtherKey));
  }
}

TEST(KeyFile, NamesWhatIsWrongButNoKey) {
  const auto error = [](const std::string& content) { return ParseKeys(content).status().ToString(); };
  EXPECT_THAT(error("# none\n"), HasSubstr("the file contains no key"));
  EXPECT_THAT(error("\xff\xfe"
                    "a"),
              HasSubstr("not UTF-8"));
  EXPECT_THAT(error(std::string(kKey) + "\nhunter2"), HasSubstr("line 2"));
  EXPECT_THAT(error("hunter2"), ::testing::Not(HasSubstr("hunter2")));
  EXPECT_THAT(error(std::string(32, '\x80')), HasSubstr("line 1"));
}

}  // namespace
}  // namespace kvorum::archive
