#include "base/removed_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>

#include "absl/time/clock.h"
#include "base/clock.h"

namespace kvorum {
namespace {

constexpr off_t kFreedStepBytes = off_t{2} << 20;
/// An average. Old files must be freed at least as fast as new files are written.
constexpr std::chrono::milliseconds kFreedStepTime(8);

/// The kernel grants a write lease only if the file is open nowhere else.
bool IsOnlyOpenHere(int fd) {
  // Opening the file through /proc during the lease raises a signal. The default, SIGIO, would kill the
  // process.
  return ::fcntl(fd, F_SETSIG, SIGURG) == 0 && ::fcntl(fd, F_SETLEASE, F_WRLCK) == 0 &&
         ::fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
}

}  // namespace

void FreeGradually(int fd, absl::FunctionRef<bool()> hurry) {
  struct stat file{};
  if (::fstat(fd, &file) != 0 || file.st_nlink != 0 || !IsOnlyOpenHere(fd)) return;
  const Clock& clock = SystemClock();
  const MonotonicTime deadline = clock.Now() + file.st_size / kFreedStepBytes * kFreedStepTime;
  for (off_t size = file.st_size - kFreedStepBytes; size > 0 && !hurry(); size -= kFreedStepBytes) {
    const MonotonicTime start = clock.Now();
    // A journaling file system frees the blocks only at a commit.
    if (::ftruncate(fd, size) != 0 || ::fdatasync(fd) != 0) return;
    const MonotonicTime end = clock.Now();
    if (end >= deadline) return;
    absl::SleepFor(absl::FromChrono(std::min<std::chrono::nanoseconds>(end - start, kFreedStepTime / 4)));
  }
}

}  // namespace kvorum
