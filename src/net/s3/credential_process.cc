#include "net/s3/credential_process.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>

#include "absl/cleanup/cleanup.h"
#include "base/clock.h"
#include "fmt/format.h"

namespace kvorum::s3 {
namespace {

constexpr size_t kMaxOutputBytes = size_t{1} << 20;
constexpr int kPollMilliseconds = 20;

/// Starts `command` in a new process group, without our descriptors and signal mask. Returns 0 on failure.
pid_t Spawn(std::string command, int output) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  std::string shell = "/bin/sh";
  std::string flag = "-c";
  const std::array<char*, 4> words = {shell.data(), flag.data(), command.data(), nullptr};
  pid_t child = 0;
  const int error = posix_spawn(&child, words[0], &files, &attributes, words.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  return error == 0 ? child : 0;
}

}  // namespace

absl::StatusOr<std::string> RunCredentialProcess(std::string command, absl::FunctionRef<bool()> give_up) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return absl::FailedPreconditionError("cannot create a pipe");
  const absl::Cleanup close_pipe = [&ends] { close(ends[0]); };
  const pid_t child = Spawn(std::move(command), ends[1]);
  close(ends[1]);
  if (child == 0) return absl::FailedPreconditionError("/bin/sh cannot be started");

  const MonotonicTime deadline = SystemClock().Now() + std::chrono::minutes(1);
  std::string output;
  pollfd pipe{.fd = ends[0], .events = POLLIN, .revents = 0};
  int status = 0;
  for (bool has_ended = false;;) {
    has_ended = has_ended || waitpid(child, &status, WNOHANG) != 0;
    if (poll(&pipe, 1, has_ended ? 0 : kPollMilliseconds) > 0) {
      std::array<char, 4096> buffer{};
      const ssize_t count = read(pipe.fd, buffer.data(), buffer.size());
      if (count > 0) output.append(buffer.data(), static_cast<size_t>(count));
      if (count == 0) pipe.fd = -1;
    } else if (has_ended) {
      break;
    }
    if (output.size() > kMaxOutputBytes || SystemClock().Now() > deadline || give_up()) {
      kill(-child, SIGKILL);
      if (!has_ended) waitpid(child, &status, 0);
      return absl::FailedPreconditionError("the command did not finish in time, or printed too much");
    }
  }
  if (status == 0) return output;
  return absl::FailedPreconditionError(
      WIFEXITED(status) ? fmt::format("the command exited with status {}", WEXITSTATUS(status))
                        : "the command was killed");
}

}  // namespace kvorum::s3
