#include "cmd/kvorum/restart.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/env.h"
#include "cmd/kvorum/command_errors.h"
#include "cmd/kvorum/process.h"
#include "fmt/ranges.h"

namespace kvorum::cmd {
namespace {

/// A value such as "0,1,2/kvorum" has the inherited descriptors and the process name, which the kernel would
/// otherwise take from the path.
constexpr const char* kVariable = "_KVORUM_RESTARTED";

std::set<int> OpenDescriptors() {
  std::set<int> descriptors;
  for (const std::string& name :
       PosixEnv().ListDirectory("/proc/self/fd").value_or(std::vector<std::string>())) {
    // Skips the descriptor of the listing itself, which is closed by now.
    if (int fd = 0; absl::SimpleAtoi(name, &fd) && ::fcntl(fd, F_GETFD) >= 0) descriptors.insert(fd);
  }
  return descriptors;
}

std::vector<char*> Pointers(std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  pointers.reserve(texts.size() + 1);
  for (std::string& text : texts) pointers.push_back(text.data());
  pointers.push_back(nullptr);
  return pointers;
}

}  // namespace

Restart::Restart(std::vector<std::string> arguments)
    : arguments_(std::move(arguments)), inherited_(OpenDescriptors()) {
  const char* const value = std::getenv(kVariable);
  if (value == nullptr) return;
  has_happened_ = true;
  const std::pair<std::string, std::string> parts = absl::StrSplit(value, absl::MaxSplits('/', 1));
  ::unsetenv(kVariable);
  ::prctl(PR_SET_NAME, parts.second.c_str());
  // Descriptors are closed after the exec, because other threads keep opening files until then.
  const std::set<std::string> kept = absl::StrSplit(parts.first, ',');
  std::erase_if(inherited_, [&kept](int fd) {
    if (kept.contains(std::to_string(fd))) return false;
    ::close(fd);
    return true;
  });
}

void Restart::Now(JsonLogger& logger) const {
  KVORUM_LOG(logger, kInfo, "restarting in the same process");
  logger.Flush();
  std::string name = PosixEnv().ReadFile("/proc/self/comm").value_or("kvorum");
  std::erase(name, '\n');
  std::vector<std::string> arguments = arguments_;
  std::vector<std::string> environment = Environment();
  environment.push_back(fmt::format("{}={}/{}", kVariable, fmt::join(inherited_, ","), name));
  ::execve("/proc/self/exe", Pointers(arguments).data(), Pointers(environment).data());
  KVORUM_LOG(logger, kFatal, "failed to restart; start the member again to repair it",
             {"error", std::strerror(errno)});
  _exit(kExitFailure);
}

}  // namespace kvorum::cmd
