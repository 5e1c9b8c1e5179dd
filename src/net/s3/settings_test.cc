#include "net/s3/settings.h"

#include <gtest/gtest.h>

#include "base/testing/fault_env.h"

namespace kvorum::s3 {
namespace {

class S3Settings : public ::testing::Test {
 protected:
  void Write(const std::string& name, std::string_view text) {
    Env& env = files_;
    ASSERT_TRUE(env.CreateDirectories("/home/.aws").ok());
    ASSERT_TRUE((*env.OpenForWriting("/home/.aws/" + name, Env::Create::kTruncate))->Append(text).ok());
  }

  testing::FaultEnv files_;
  std::map<std::string, std::string> variables_ = {{"HOME", "/home"}};
  const Settings settings_{[this](const char* name) { return variables_[name]; }, &files_};
};

TEST_F(S3Settings, ProfilesAreReadAsPeopleSaveThem) {
  Write("credentials",
        "\xef\xbb\xbf[default]\r\nAWS_ACCESS_KEY_ID = a\r\n; b = 1\r\n[other]\naws_access_key_id=o=\n");
  Write("config", "[default]\nregion = eu-west-1\n[ profile  other ] # mine\ns3 =\n  region = x\nregion = y");
  EXPECT_EQ(settings_.ReadProfile("default"), (Profile{{"aws_access_key_id", "a"}, {"region", "eu-west-1"}}));
  EXPECT_EQ(settings_.ReadProfile("other")["aws_access_key_id"], "o=");
  variables_["AWS_PROFILE"] = "other";
  EXPECT_EQ(settings_.Region(), "y");
  variables_["AWS_REGION"] = "z";
  EXPECT_EQ(settings_.Region(), "z");
}

TEST_F(S3Settings, ABucketIsInTheHostOrInThePath) {
  EXPECT_EQ(*settings_.UrlOfBucket("b", settings_.Region()), "https://b.s3.us-east-1.amazonaws.com/");
  variables_["AWS_REGION"] = "cn-north-1";
  EXPECT_EQ(*settings_.UrlOfBucket("a.b", settings_.Region()), "https://s3.cn-north-1.amazonaws.com.cn/a.b/");
  variables_["AWS_ENDPOINT_URL"] = "http://there:1/";
  EXPECT_EQ(*settings_.UrlOfBucket("b", settings_.Region()), "http://there:1/b/");
  Write("config", "[default]\ns3 =\n    addressing_style = virtual\n");
  EXPECT_EQ(*settings_.UrlOfBucket("b", settings_.Region()), "http://b.there:1/");
  variables_["AWS_S3_ADDRESSING_STYLE"] = "Path";
  EXPECT_EQ(*settings_.UrlOfBucket("b", settings_.Region()), "http://there:1/b/");
}

}  // namespace
}  // namespace kvorum::s3
