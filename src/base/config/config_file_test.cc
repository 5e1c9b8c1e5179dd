#include "base/config/config_file.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::config {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// What becomes of whole files is in config_rows_test.cc; here is what is said of them.

Value Only(const std::string& content) {
  const ConfigFile file = ParseConfigFile(content).value();
  EXPECT_EQ(file.settings.size(), 1u);
  return file.settings.at(0).second;
}

std::string ErrorOf(const std::string& content) {
  return std::string(ParseConfigFile(content).status().message());
}

std::vector<std::string> NotesOf(const std::string& content) {
  std::vector<std::string> notes;
  const ConfigFile file = ParseConfigFile(content).value();
  for (const Note& note : file.notes) {
    std::string text = note.message;
    for (const auto& [key, value] : note.fields) text += fmt::format(" {}={}", key, value);
    notes.push_back(std::move(text));
  }
  return notes;
}

TEST(ConfigFile, GivesValuesOfTheFlagsKinds) {
  EXPECT_EQ(Only("pre-vote: false"), Value(false));
  EXPECT_EQ(Only("snapshot-count: 5"), Value(uint64_t{5}));
  EXPECT_EQ(Only("quota-backend-bytes: -1"), Value(int64_t{-1}));
  EXPECT_EQ(Only("grpc-keepalive-timeout: 5000000000"), Value(Duration(std::chrono::seconds(5))));
  EXPECT_EQ(Only("log-outputs: [stderr, a.log]"), Value(std::vector<std::string>{"a.log", "stderr"}));
  EXPECT_EQ(std::get<std::vector<Url>>(Only("listen-client-urls: http://b:1,http://a:1")).size(), 2u);
}

TEST(ConfigFile, TakesDurationsAndSizesWithUnits) {
  const Value month(Duration(std::chrono::hours(720)));
  for (const std::string text : {"720h", "30d", "29d24h", "2592000000000000"}) {
    EXPECT_EQ(Only("archive-keep: " + text), month) << text;
  }
  for (const std::string text : {"8GiB", "8 gib", "8Gi", "8192MiB", "0x200000000"}) {
    EXPECT_EQ(Only("quota-backend-bytes: " + text), Value(int64_t{8} << 30)) << text;
  }
  EXPECT_EQ(Only("archive-keep-bytes: 1.5TB"), Value(uint64_t{1'500'000'000'000}));
  for (const std::string text : {"8Gbit", "GiB", "-1GB", "infGB", "nanGB", "99999999999TB", "8GiB 1"}) {
    EXPECT_THAT(ErrorOf("archive-keep-bytes: " + text), HasSubstr("archive-keep-bytes")) << text;
  }
  EXPECT_THAT(ErrorOf("archive-keep: '30'"), HasSubstr("(line 1)"));
}

TEST(ConfigFile, IgnoresANumberThatWouldDeleteTheArchive) {
  for (const std::string text : {"archive-keep: 30", "archive-keep: 2592000", "archive-keep: 2592000000"}) {
    EXPECT_EQ(ParseConfigFile(text).value().settings.at(0).second, Value(Duration(0))) << text;
    EXPECT_THAT(NotesOf(text), ElementsAre(HasSubstr("write it like 30d")));
  }
  EXPECT_TRUE(ParseConfigFile("archive-base-interval: 86400").value().settings.empty());
  EXPECT_THAT(NotesOf("archive-base-interval: 86400"), ElementsAre(HasSubstr("write it like 30d")));
  EXPECT_EQ(Only("archive-keep: 5s"), Value(Duration(std::chrono::seconds(5))));
}

TEST(ConfigFile, SaysWhatHasNoEffect) {
  EXPECT_THAT(NotesOf("name: a\nnonsense: 1\n"),
              ElementsAre("unknown key in the configuration file has no effect key=nonsense line=2"));
  EXPECT_THAT(
      NotesOf("peer-transport-security:\n  peer-cert-file: x\ncert-file: y\nETCD_WAL_DIR: z\n"
              "raft-read-timeout: 1\nsocket-options.reuse-port: true\n"),
      ElementsAre("unknown key in the configuration file has no effect key=ETCD_WAL_DIR line=4 meant=wal-dir",
                  "unknown key in the configuration file has no effect key=cert-file line=3 "
                  "meant=client-transport-security.cert-file",
                  "unknown key in the configuration file has no effect "
                  "key=peer-transport-security.peer-cert-file line=2 meant=peer-transport-security.cert-file",
                  "unknown key in the configuration file has no effect key=raft-read-timeout line=5 "
                  "meant=--raft-read-timeout, which cannot be set in the file",
                  "unknown key in the configuration file has no effect key=socket-options.reuse-port line=6 "
                  "meant=socket-options.reuse-port"));
  EXPECT_THAT(NotesOf("# name: a\n"),
              ElementsAre("the configuration file is empty, so all settings have their defaults"));
  const std::string rest = "only the first document in the configuration file has an effect line=2";
  EXPECT_THAT(NotesOf("name: a\n---\nname: b\n"), ElementsAre(rest));
  EXPECT_THAT(NotesOf("{name: a}\nname: b\n"), ElementsAre(rest));
}

TEST(ConfigFile, RefusesWithLineAndKey) {
  EXPECT_EQ(ErrorOf("\nheartbeat-interval: soon"),
            "heartbeat-interval: expected an unsigned 64-bit integer, but found a string (line 2)");
  EXPECT_EQ(ErrorOf("name: a\nlisten-peer-urls: 1.2.3.4:5"),
            "unexpected error setting up listen-peer-urls: URL scheme must be http, https, unix, or unixs: "
            "1.2.3.4:5; a URL begins with http:// or https:// (line 2)");
  EXPECT_EQ(ErrorOf("name: a\n\tmax-wals: 7"),
            "invalid YAML: line 2: found a tab character that violates indentation "
            "(max-wals)");
  EXPECT_EQ(ErrorOf("a:\n  b: !!int x"), "invalid YAML: line 2: cannot decode !!str `x` as a !!int");
  EXPECT_THAT(ErrorOf("socket-options: x"), HasSubstr("invalid socket-options (line 1)"));
}

TEST(ConfigFile, SaysWhatIsMeantWhereItCanBeTold) {
  EXPECT_THAT(ErrorOf("initial-cluster-token: 767704"), HasSubstr("write it in quotes"));
  EXPECT_THAT(ErrorOf("max-wals: 5\nname: caf\xe9\n"), HasSubstr("line 2: the file is not UTF-8 text"));
  EXPECT_THAT(ErrorOf("name = a"), HasSubstr("a key ends with a colon and a space"));
}

}  // namespace
}  // namespace kvorum::config
