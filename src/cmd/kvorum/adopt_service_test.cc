#include "cmd/kvorum/adopt_service.h"

#include <stdlib.h>

#include <filesystem>
#include <fstream>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::cmd {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class CmdAdoptService : public ::testing::Test {
 protected:
  CmdAdoptService() : root_(::testing::TempDir() + "kvorum-adopt-XXXXXX") { mkdtemp(root_.data()); }
  ~CmdAdoptService() override { std::filesystem::remove_all(root_); }

  void Write(const std::string& path, std::string_view text) const {
    std::filesystem::create_directories(std::filesystem::path(root_ + path).parent_path());
    std::ofstream(root_ + path) << text;
  }
  absl::StatusOr<ServiceFiles> Read(const std::string& name = "etcd") const {
    return ReadServiceFiles({.root = root_, .name = name, .host_name = "db1", .ignored_drop_in = "ours.conf"},
                            PosixEnv());
  }

  std::string root_;
};

TEST_F(CmdAdoptService, ReadsWhatSystemdWouldStart) {
  Write("/lib/systemd/system/etcd.service",
        "[Unit]\nDescription=etcd\n[Service]\nEnvironment=DAEMON_ARGS=\nEnvironment=ETCD_NAME=%H \"A=b c\"\n"
        "EnvironmentFile=-/etc/default/%p\nEnvironmentFile=-/etc/none\nUser=etcd\n"
        "ExecStart=/usr/bin/etcd $DAEMON_ARGS \\\n  --wal-dir=${WAL}/log\n[Install]\nAlias=x\n");
  Write("/etc/default/etcd",
        "# comment\nDAEMON_ARGS=\"--data-dir /srv/etcd\"\nWAL=/fast\nETCD_DEBUG='true'\r\n");
  const auto files = Read();
  ASSERT_TRUE(files.ok()) << files.status();
  EXPECT_EQ(files->user, "etcd");
  EXPECT_EQ(files->working_directory, "/");
  EXPECT_THAT(files->arguments,
              ElementsAre("/usr/bin/etcd", "--data-dir", "/srv/etcd", "--wal-dir=/fast/log"));
  EXPECT_THAT(files->environment, ElementsAre("A=b c", "DAEMON_ARGS=--data-dir /srv/etcd", "ETCD_DEBUG=true",
                                              "ETCD_NAME=db1", "WAL=/fast"));
  EXPECT_THAT(files->environment_paths, ElementsAre("/etc/default/etcd"));
}

TEST_F(CmdAdoptService, DropInsCountInTheOrderOfTheirNames) {
  Write("/usr/lib/systemd/system/etcd.service", "[Service]\nExecStart=/usr/bin/etcd\n");
  Write("/etc/systemd/system/etcd.service.d/b.conf", "[Service]\nExecStart=\nExecStart=/opt/etcd --name b\n");
  Write("/etc/systemd/system/etcd.service.d/a.conf", "[Service]\nExecStart=\nExecStart=/opt/etcd --name a\n");
  Write("/etc/systemd/system/etcd.service.d/ours.conf", "[Service]\nExecStart=\nExecStart=/usr/bin/kvorum\n");
  EXPECT_THAT(Read()->arguments, ElementsAre("/opt/etcd", "--name", "b"));
}

TEST_F(CmdAdoptService, TheNameThatAProgramIsToSeeIsNoArgument) {
  Write("/usr/lib/systemd/system/etcd.service", "[Service]\nExecStart=-@/usr/bin/etcd etcd --name b\n");
  EXPECT_THAT(Read()->arguments, ElementsAre("/usr/bin/etcd", "--name", "b"));
}

TEST_F(CmdAdoptService, SeesWhatAShellStarts) {
  const auto write = [this](std::string_view command) {
    Write("/usr/lib/systemd/system/etcd.service",
          "[Service]\nEnvironmentFile=-/etc/etcd/etcd.conf\nExecStart=" + std::string(command) + "\n");
  };
  Write("/etc/etcd/etcd.conf", "ETCD_NAME=\"db one\"\nARGS='--debug --data-dir=x'\n");
  write(R"(/bin/bash -c "GOMAXPROCS=$(nproc --all) /usr/bin/etcd --name=\"${ETCD_NAME}\" $ARGS")");
  EXPECT_THAT(Read()->arguments, ElementsAre("/usr/bin/etcd", "--name=db one", "--debug", "--data-dir=x"));
  EXPECT_EQ(CommandWith(*Read(), "/usr/bin/kvorum"),
            R"(/bin/bash -c "GOMAXPROCS=$(nproc --all) /usr/bin/kvorum --name=\"${ETCD_NAME}\" $ARGS")");
  write("/bin/sh -c 'exec /usr/bin/etcd'");
  EXPECT_THAT(Read()->arguments, ElementsAre("/usr/bin/etcd"));
  // Only a shell can evaluate further commands and substitutions.
  for (const std::string script :
       {"sleep 1; /usr/bin/etcd", "/usr/bin/etcd --name $$(hostname)", "ETCD_DATA_DIR=/data /usr/bin/etcd"}) {
    write("/bin/sh -c '" + script + "'");
    EXPECT_EQ(Read()->arguments.front(), "/bin/sh") << script;
  }
}

TEST_F(CmdAdoptService, AnotherProgramTakesThePlaceOfEtcdAlone) {
  Write("/usr/lib/systemd/system/etcd.service",
        "[Service]\nExecStart=-@/usr/bin/etcd etcd --data-dir /usr/bin/etcd.data\n");
  EXPECT_EQ(CommandWith(*Read(), "/opt/kvorum"), "-@/opt/kvorum etcd --data-dir /usr/bin/etcd.data");
}

TEST_F(CmdAdoptService, KnowsWhereRelativePathsBegin) {
  Write("/etc/systemd/system/etcd.service",
        "[Service]\nWorkingDirectory=-%S/%p\nExecStart=/usr/bin/etcd --data-dir data\n");
  EXPECT_EQ(Read()->working_directory, "/var/lib/etcd");
}

TEST_F(CmdAdoptService, FindsAnInstanceOfATemplate) {
  Write("/etc/systemd/system/etcd@.service",
        "[Service]\nExecStart=/usr/bin/%p --name %i --data-dir /srv/%N\n");
  Write("/etc/systemd/system/etcd@.service.d/a.conf", "[Service]\nUser=all\n");
  Write("/etc/systemd/system/etcd@m1.service.d/a.conf", "[Service]\nUser=%i\n");
  const auto files = Read("etcd@m1");
  ASSERT_TRUE(files.ok()) << files.status();
  EXPECT_THAT(files->arguments, ElementsAre("/usr/bin/etcd", "--name", "m1", "--data-dir", "/srv/etcd@m1"));
  EXPECT_EQ(files->user, "m1");
}

TEST_F(CmdAdoptService, WildcardsAndLinksStayWithinTheRoot) {
  Write("/etc/systemd/system/etcd.service",
        "[Service]\nEnvironmentFile=/etc/e?cd/*.conf\nExecStart=/usr/bin/etcd\n");
  Write("/srv/settings/b.conf", "A=b  c # d \nexport A=e\n");
  Write("/srv/settings/a.conf", "A=a\nB='x\ny' \"\\z\"\n");
  std::filesystem::create_symlink("/srv/settings", root_ + "/etc/etcd");
  EXPECT_THAT(Read()->environment, ElementsAre("A=b  c # d", "B=x\ny\\z"));
}

TEST_F(CmdAdoptService, RefusesWhatItCannotInterpret) {
  Write("/etc/comment", "# a\\\nETCD_DATA_DIR=/data\n");
  for (const std::string service :
       {"ExecStart=/usr/bin/etcd --data-dir ${STATE_DIRECTORY}", "ExecStart=/bin/true ; /usr/bin/etcd",
        "ExecStart=/usr/bin/etcd\nRootDirectory=/jail", "ExecStart=/usr/bin/etcd\nEnvironment=A=\"b",
        "ExecStart=/usr/bin/etcd\nEnvironmentFile=-/etc/comment"}) {
    Write("/etc/systemd/system/etcd.service", "[Service]\n" + service);
    const absl::Status doubt = Read().ok() ? Read()->doubt : Read().status();
    EXPECT_THAT(std::string(doubt.message()), HasSubstr("cannot be interpreted")) << service;
  }
}

TEST_F(CmdAdoptService, KnowsTheDirectoriesOfADynamicUser) {
  Write("/etc/systemd/system/etcd.service",
        "[Service]\nDynamicUser=yes\nStateDirectory=etcd\nLoadCredential=key:/etc/key\n"
        "ExecStart=/usr/bin/etcd ${STATE_DIRECTORY} %d/key ${CREDENTIALS_DIRECTORY}\n");
  EXPECT_THAT(Read()->arguments,
              ElementsAre("/usr/bin/etcd", "/var/lib/etcd", "/run/credentials/etcd.service/key",
                          "/run/credentials/etcd.service"));
  EXPECT_TRUE(Read()->has_dynamic_user && Read()->doubt.ok());
}

TEST_F(CmdAdoptService, AnUnsupportedSpecifierAffectsOnlyItsOwnVariable) {
  Write("/etc/machine-id", "5f\n");
  Write("/etc/systemd/system/etcd.service",
        "[Service]\nEnvironment=A=%m B=%b C=c\nExecStart=/usr/bin/etcd\n");
  EXPECT_THAT(Read()->environment, ElementsAre("A=5f", "C=c"));
  EXPECT_THAT(std::string(Read()->doubt.message()), HasSubstr("%b"));
}

TEST_F(CmdAdoptService, SaysWhyThereIsNothingToRead) {
  EXPECT_TRUE(absl::IsNotFound(Read().status()));
  Write("/etc/systemd/system/etcd.service", "");
  EXPECT_THAT(std::string(Read().status().message()), HasSubstr("masked"));
  Write("/etc/systemd/system/etcd.service", "[Service]\nExecStart=/bin/a\nExecStart=/bin/b\n");
  EXPECT_THAT(std::string(Read().status().message()), HasSubstr("2 commands"));
  Write("/etc/systemd/system/etcd.service", "[Service]\nExecStart=/usr/bin/etcd --name %m\n");
  EXPECT_THAT(std::string(Read().status().message()), HasSubstr("%m"));
}

}  // namespace
}  // namespace kvorum::cmd
