#include "cmd/cli/settings.h"

#include "base/testing/temp_directory.h"
#include "cmd/cli/contexts.h"
#include "cmd/cli/exit.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::cli {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

absl::StatusOr<Settings> Read(const std::vector<std::string>& words, const Environment& environment = {}) {
  const absl::StatusOr<Arguments> arguments = Arguments::Parse(GlobalFlags(), words);
  EXPECT_TRUE(arguments.ok()) << arguments.status();
  return ReadSettings(*arguments, environment, NullLogger());
}

TEST(CliSettings, TakeFlagsBeforeTheEnvironmentBeforeTheDefaults) {
  const auto defaults = Read({});
  ASSERT_TRUE(defaults.ok()) << defaults.status();
  EXPECT_THAT(defaults->cluster.endpoints, ElementsAre("127.0.0.1:2379"));
  EXPECT_EQ(defaults->command_timeout, std::chrono::seconds(5));
  EXPECT_EQ(defaults->cluster.tls, nullptr);

  const Environment environment = {"ETCDCTL_ENDPOINTS=a:1, b:2", "ETCDCTL_COMMAND_TIMEOUT=1m", "PATH=/bin",
                                   "ETCDCTL_HEX=1", "ETCDCTL_DIAL_TIMEOUT=soon"};
  const auto from_environment = Read({}, environment);
  ASSERT_TRUE(from_environment.ok());
  EXPECT_THAT(from_environment->cluster.endpoints, ElementsAre("a:1", "b:2"));
  EXPECT_EQ(from_environment->command_timeout, std::chrono::minutes(1));
  EXPECT_TRUE(from_environment->hex);
  EXPECT_EQ(from_environment->cluster.dial_timeout, std::chrono::seconds(2))
      << "what is no value does not count";

  const auto from_flags = Read({"--endpoints", "c:3", "--endpoints=d:4", "--hex=false"}, environment);
  ASSERT_TRUE(from_flags.ok());
  EXPECT_THAT(from_flags->cluster.endpoints, ElementsAre("c:3", "d:4"));
  EXPECT_FALSE(from_flags->hex);
}

TEST(CliSettings, SplitTheUser) {
  const auto split = Read({"--user", "root:a:b"});
  ASSERT_TRUE(split.ok());
  EXPECT_EQ(split->cluster.user, "root");
  EXPECT_EQ(split->cluster.password, "a:b");
  const auto whole = Read({"--user", "ro:ot", "--password", "x"});
  ASSERT_TRUE(whole.ok());
  EXPECT_EQ(whole->cluster.user, "ro:ot");
}

TEST(CliSettings, AGivenCredentialReplacesTheLoginOfTheContext) {
  const kvorum::testing::TempDirectory home;
  const Contexts contexts({"HOME=" + home.path()});
  ASSERT_TRUE(contexts.Write("site", {{"endpoints", "a:1"}, {"user", "root:secret"}}).ok());
  ASSERT_TRUE(contexts.SetCurrent("site").ok());
  const auto login = [&home](const std::vector<std::string>& words, Environment environment) {
    environment.push_back("HOME=" + home.path());
    const client::ClusterOptions cluster = Read(words, environment).value().cluster;
    return cluster.user + "/" + cluster.password + "/" + cluster.token;
  };
  EXPECT_EQ(login({}, {}), "root/secret/");
  EXPECT_EQ(login({}, {"ETCDCTL_USER=ann:pw"}), "ann/pw/");
  EXPECT_EQ(login({"--user=ann"}, {"ETCDCTL_PASSWORD=pw"}), "ann/pw/");
  EXPECT_EQ(login({"--password=new"}, {}), "root/new/");
  EXPECT_EQ(login({}, {"ETCDCTL_AUTH_JWT_TOKEN=t"}), "//t");
  EXPECT_EQ(login({"--user=ann:pw"}, {"ETCDCTL_AUTH_JWT_TOKEN=t"}), "ann/pw/");
  EXPECT_EQ(login({"--context=site"}, {"ETCDCTL_ENDPOINTS=b:2", "ETCDCTL_USER=of:b"}), "root/secret/");
}

TEST(CliSettings, SpeakTlsWhereEtcdctlDoes) {
  EXPECT_EQ(Read({"--insecure-transport=true"})->cluster.tls, nullptr);
  EXPECT_NE(Read({"--insecure-transport=false"})->cluster.tls, nullptr);
  EXPECT_NE(Read({"--insecure-skip-tls-verify"})->cluster.tls, nullptr);
}

TEST(CliSettings, NameWhatIsWrong) {
  struct Row {
    std::vector<std::string> words;
    int status;
    const char* text;
  };
  const Row rows[] = {
      {{"--dial-timeout", "soon"},
       kExitError,
       "for \"--dial-timeout\" flag: time: invalid duration \"soon\""},
      {{"--max-request-bytes", "many"}, kExitError, "for \"--max-request-bytes\" flag"},
      {{"--cacert", ""}, kExitBadArguments, "empty string is passed to --cacert option"},
      {{"--cacert", "/no/such"}, kExitBadArguments, "open /no/such: no such file or directory"},
      {{"--cert", "/a"}, kExitBadArguments, "KeyFile and CertFile must both be present[key: , cert: /a]"},
      {{"--endpoints", ""}, kExitBadArguments, "no endpoints are given"},
      {{"--password", "x"}, kExitBadArguments, "--password needs --user"},
      {{"--user=a:b", "--auth-jwt-token=t"}, kExitBadArguments, "use only one"},
      {{"--endpoints=a:1,HTTP://b:2", "--insecure-transport=false"},
       kExitBadArguments,
       "b:2 is not encrypted"},
  };
  for (const Row& row : rows) {
    const absl::Status error = Read(row.words).status();
    EXPECT_EQ(ExitStatusOf(error), row.status);
    EXPECT_THAT(ErrorText(error), HasSubstr(row.text));
  }
}

}  // namespace
}  // namespace kvorum::cli
