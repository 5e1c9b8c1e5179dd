#include "cmd/kvorumutl/commands.h"

#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/arguments.h"
#include "base/testing/temp_directory.h"
#include "cmd/cli/exit.h"
#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "operations/bootstrap/migrate.h"
#include "operations/restore/restore.h"

namespace kvorum::utl {
namespace {

using bootstrap::Release;
using bootstrap::ReleaseFrom;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

struct Ran {
  int status = 0;
  std::string out;
  std::string error;
};
Ran RunWords(const std::vector<std::string>& words) {
  std::ostringstream out;
  std::ostringstream error;
  const int status =
      RunCommand(words, {.out = out, .error = error, .env = PosixEnv(), .logger = NullLogger()});
  return {status, out.str(), error.str()};
}

TEST(KvorumutlCommandLine, TakesFlagsAsEtcdutlDoes) {
  const std::vector<CommandFlag> flags = {
      {"name", "default", ""}, {"write-out", "simple", "", false, 'w'}, {"skip", "false", "", true}};
  const std::vector<std::string> words = {"--name=a=b", "file", "-w", "json", "--skip", "--", "--name"};
  const auto arguments = Arguments::Parse(flags, words);
  ASSERT_TRUE(arguments.ok()) << arguments.status();
  EXPECT_EQ(arguments->Text("name"), "a=b");
  EXPECT_EQ(arguments->Text("write-out"), "json");
  EXPECT_TRUE(arguments->IsOn("skip"));
  EXPECT_THAT(arguments->rest(), ElementsAre("file", "--name"));
  for (const auto& [word, text] :
       {std::pair("--nam", "unknown flag: --nam"), std::pair("-x", "unknown shorthand flag: 'x' in -x"),
        std::pair("--name", "flag needs an argument: --name"),
        std::pair("--skip=yes", "invalid argument \"yes\" for \"--skip\" flag")}) {
    EXPECT_THAT(std::string(Arguments::Parse(flags, std::vector<std::string>{word}).status().message()),
                HasSubstr(text));
  }
}

TEST(KvorumutlCommandLine, ReadsAnInitialCluster) {
  const auto cluster = restore::ParseInitialCluster("a=http://x:1,b=http://y:1,a=http://z:1");
  ASSERT_TRUE(cluster.ok());
  EXPECT_THAT(cluster->at("a"), ElementsAre("http://x:1", "http://z:1"));
  for (const char* bad : {"a", "=http://x", "a=", "a=x:1"})
    EXPECT_FALSE(restore::ParseInitialCluster(bad).ok()) << bad;
}

TEST(KvorumutlMigrate, KnowsWhichReleasesThereAre) {
  EXPECT_EQ(*ReleaseFrom("etcd-3.4"), (Release{3, 4}));
  EXPECT_EQ(*ReleaseFrom("3.7"), (Release{3, 7}));
  for (const char* bad : {"", "3", "3.6.0", "v3.6", "etcd-", "3.x", "3.06"}) {
    EXPECT_THAT(std::string(ReleaseFrom(bad).status().message()), HasSubstr("wrong target version format"))
        << bad;
  }
  EXPECT_THAT(std::string(ReleaseFrom("3.3").status().message()), HasSubstr("Minimal \"3.4\""));
  EXPECT_FALSE(ReleaseFrom("3.8").ok());
}

TEST(KvorumutlCommands, SayWhatIsWrongWithEtcdutlsTextsAndStatuses) {
  const kvorum::testing::TempDirectory directory;
  const std::string nothing = directory.path() + "/none";
  const std::string archive = directory.path() + "/archive";
  for (const char* const cluster : {"00000000000000aa", "00000000000000bb"}) {
    const std::string log = fmt::format("{}/cluster-{}/log", archive, cluster);
    std::filesystem::create_directories(log);
    std::ofstream(fmt::format("{0}/{1:016}-{1:016}-{1:016}-{1:016}", log, 1)) << "x";
  }
  const std::vector<std::tuple<std::vector<std::string>, int, std::string>> cases = {
      {{"snapshot", "status"}, cli::kExitBadArguments, "snapshot status requires exactly one argument"},
      {{"snapshot", "status", "f", "-w", "protobuf"},
       cli::kExitBadFeature,
       "protobuf not supported as output format"},
      {{"snapshot", "status", "f", "-w", "x"}, cli::kExitBadFeature, "unsupported output format"},
      {{"snapshot", "status", nothing}, cli::kExitError, nothing},
      {{"snapshot", "restore"}, cli::kExitBadArguments, "snapshot restore requires exactly one argument"},
      {{"snapshot", "restore", "f", "--bump-revision", "5"},
       cli::kExitBadArguments,
       "--mark-compacted required if --revision-bump > 0"},
      {{"snapshot", "restore", "f", "--bump-revision", "x"}, cli::kExitError, "not a valid number"},
      {{"snapshot", "save", archive}, cli::kExitBadArguments, "is a directory"},
      {{"restore", archive, "--data-dir", nothing},
       cli::kExitError,
       "the clusters 00000000000000aa, 00000000000000bb: choose one with --cluster ID"},
      {{"migrate", "--to", "3.6"}, cli::kExitError, "required flag(s) \"data-dir\" not set"},
      {{"migrate", "--data-dir", nothing, "--to", "3.1"}, cli::kExitBadArguments, "not supported"},
      {{"migrate", "--data-dir", nothing, "--to", "3.6"}, cli::kExitError, "is not a Kvorum data directory"},
      {{"nothing"}, cli::kExitError, "unknown command \"nothing\""},
      {{"version", "--x"}, cli::kExitError, "unknown flag: --x"},
  };
  for (const auto& [words, status, text] : cases) {
    const Ran ran = RunWords(words);
    EXPECT_EQ(ran.status, status) << text;
    EXPECT_THAT(ran.error, HasSubstr(text));
    EXPECT_EQ(ran.out, "");
  }
  EXPECT_THAT(RunWords({"version"}).out, HasSubstr("API version: 3.7\n"));
  EXPECT_THAT(RunWords({"snapshot", "restore", "--help"}).out, HasSubstr("--mark-compacted"));
  EXPECT_THAT(RunWords({"defrag", "--help"}).out, HasSubstr("--compression\n"));
}

}  // namespace
}  // namespace kvorum::utl
