#include "cmd/cli/scratch_directory.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>

#include "base/env.h"
#include "fmt/format.h"

namespace kvorum::cli {
namespace {

[[noreturn]] void CleanAfter(const std::array<int, 2>& pipe, const std::string& path) {
  // The cleaner must survive Ctrl-C and a service stop, which signal both processes.
  setsid();
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) std::signal(number, SIG_IGN);
  for (const int descriptor : {pipe[1], STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (descriptor != pipe[0]) close(descriptor);
  }
  char nothing = 0;
  while (read(pipe[0], &nothing, 1) < 0 && errno == EINTR) {
  }
  PosixEnv().RemoveTree(path).IgnoreError();
  _exit(0);
}

}  // namespace

absl::StatusOr<std::unique_ptr<ScratchDirectory>> ScratchDirectory::Make() {
  const char* const temporary = std::getenv("TMPDIR");
  std::string path =
      fmt::format("{}/kvorum-XXXXXX", temporary == nullptr || *temporary == 0 ? "/tmp" : temporary);
  if (mkdtemp(path.data()) == nullptr)
    return absl::InternalError(fmt::format("cannot create {}: set TMPDIR to a writable directory", path));
  std::unique_ptr<ScratchDirectory> made(new ScratchDirectory(path));
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return absl::InternalError("cannot create a pipe");
  made->pipe_ = ends[1];
  made->cleaner_ = fork();
  if (made->cleaner_ == 0) CleanAfter(ends, path);
  close(ends[0]);
  if (made->cleaner_ < 0)
    return absl::InternalError(fmt::format("cannot start the cleanup process for {}", path));
  return made;
}

ScratchDirectory::~ScratchDirectory() {
  PosixEnv().RemoveTree(path_).IgnoreError();
  if (cleaner_ > 0 && kill(cleaner_, SIGKILL) == 0) waitpid(cleaner_, nullptr, 0);
  if (pipe_ >= 0) close(pipe_);
}

}  // namespace kvorum::cli
