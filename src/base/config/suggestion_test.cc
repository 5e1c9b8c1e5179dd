#include "base/config/suggestion.h"

#include "gtest/gtest.h"

namespace kvorum::config {
namespace {

TEST(Suggestion, FindsTheKeyOfEveryFlagAlsoWithALetterMissing) {
  for (const FlagSection& section : FlagSections()) {
    if (section.title.empty()) continue;
    for (const Flag& flag : section.flags) {
      if (flag.file_key.empty()) continue;
      EXPECT_EQ(SimilarKey("", flag.name), flag.file_key);
      EXPECT_EQ(SimilarKey("", flag.EnvironmentName()), flag.file_key);
      EXPECT_EQ(SimilarKey("", std::string(flag.name).erase(flag.name.size() - 2, 1)), flag.file_key);
    }
  }
}

TEST(Suggestion, PrefersTheSectionInWhichTheKeyStands) {
  EXPECT_EQ(SimilarKey("peer-transport-security.", "cert-flie"), "peer-transport-security.cert-file");
  EXPECT_EQ(SimilarKey("peer-transport-security.", "data-dir"), "data-dir");
  EXPECT_EQ(SimilarKey("", "peer-transport-securty"), "peer-transport-security");
  EXPECT_EQ(SimilarKey("", "reuse-port"), "socket-options.reuse-port");
  EXPECT_EQ(SimilarKey("", "nonsense"), "");
}

TEST(Suggestion, TakesNoVariableOfKubernetesForASetting) {
  EXPECT_EQ(SimilarVariable("ETCD_NMAE"), "ETCD_NAME");
  for (const char* name :
       {"ETCD_PORT", "ETCD_SERVICE_HOST", "ETCD_SERVICE_PORT", "ETCD_PORT_2379_TCP", "ETCD_VER"})
    EXPECT_EQ(SimilarVariable(name), "") << name;
}

TEST(Suggestion, ShowsOnlyTheBeginningOfAName) {
  EXPECT_EQ(ShownName("password:secret"), R"("password:...")");
  EXPECT_LT(ShownName(std::string(5000, 'a')).size(), 100u);
}

}  // namespace
}  // namespace kvorum::config
