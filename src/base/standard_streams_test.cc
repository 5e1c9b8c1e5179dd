#include "base/standard_streams.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <string>

#include "gtest/gtest.h"

namespace kvorum {
namespace {

/// Returns the exit status of a child process that starts with these streams closed and then opens a file.
int FirstNumberWithout(std::initializer_list<int> closed) {
  const pid_t child = fork();
  if (child == 0) {
    for (const int stream : closed) close(stream);
    OpenStandardStreams();
    _exit(open("/proc/self/exe", O_RDONLY));
  }
  int status = 0;
  waitpid(child, &status, 0);
  return WEXITSTATUS(status);
}

TEST(StandardStreams, NoFileTakesTheNumberOfAClosedOne) {
  EXPECT_GT(FirstNumberWithout({0, 1, 2}), 2);
  EXPECT_GT(FirstNumberWithout({1}), 2);
  EXPECT_GT(FirstNumberWithout({2}), 2);
}

TEST(StandardStreams, ErrorsArePrintedWhole) {
  ::testing::internal::CaptureStderr();
  const std::string text(100'000, 'x');
  PrintError(text);
  EXPECT_EQ(::testing::internal::GetCapturedStderr(), text);
}

}  // namespace
}  // namespace kvorum
