// Makes the memory error that its argument names, so that hardening_test.py can see the release build stop
// it.

#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include "absl/types/span.h"
#include "base/check.h"
#include "base/crash_report.h"
#include "base/thread_executor.h"

namespace kvorum {
namespace {

/// Volatile, so that the compiler neither finds the errors nor removes them.
volatile size_t too_far = 40;
volatile char sink = 0;

[[gnu::noinline]] void OverflowStack(const volatile char* above) {
  const volatile char frame[1024] = {*above};
  if (too_far > 0) OverflowStack(frame);
  sink = frame[0];
}

[[gnu::noinline]] void OverwriteFrame() {
  volatile char buffer[8];
  volatile char* volatile const begin = buffer;
  for (size_t i = 0; i < too_far; ++i) begin[i] = 1;
}

/// Without zeroed variables, returns the byte that the previous call has left on the stack.
[[gnu::noinline]] char ReadAndLeaveByte() {
  char buffer[64];
  asm volatile("" : : "r"(buffer) : "memory");  // hides the buffer's contents from the compiler
  volatile char* const first = buffer;
  const char found = *first;
  *first = 1;
  return found;
}

[[gnu::noinline]] void MakeError(std::string_view error) {
  const std::string input = "the secret value";
  if (error == "string_view") sink = std::string_view(input)[too_far];
  if (error == "vector") sink = std::vector<char>(input.begin(), input.end())[too_far];
  if (error == "abseil") sink = absl::MakeConstSpan(input)[too_far];
  if (error == "check") KVORUM_CHECK(input.size() > too_far, "{} bytes", input.size());
  if (error == "memcpy") {
    char buffer[8];
    std::memcpy(buffer, input.data(), too_far);
    sink = buffer[too_far % 8];
  }
  if (error == "frame") OverwriteFrame();
  if (error == "uninitialized") KVORUM_CHECK(ReadAndLeaveByte() + ReadAndLeaveByte() == 0, "not zeroed");
  if (error == "recursion") OverflowStack(&sink);
  sink = 0;
}

}  // namespace
}  // namespace kvorum

int main(int argc, char** argv) {
  kvorum::ReportCrashes();
  kvorum::ThreadExecutor thread("worker");
  thread.Post([error = std::string_view(argv[argc - 1])] { kvorum::MakeError(error); });
}
