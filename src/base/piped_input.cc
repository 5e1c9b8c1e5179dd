#include "base/piped_input.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <map>
#include <optional>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/numbers.h"
#include "absl/synchronization/mutex.h"

namespace kvorum {
namespace {

constexpr size_t kMaxBytes = size_t{16} << 20;

/// Returns the descriptor of an anonymous file with the content of the pipe.
std::optional<int> CopyOf(const std::string& path) {
  const int pipe = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (pipe < 0) return std::nullopt;
  const absl::Cleanup close_pipe = [pipe] { ::close(pipe); };
  const int copy = ::memfd_create("piped input", MFD_CLOEXEC);
  if (copy < 0) return std::nullopt;
  std::array<char, 4096> piece{};
  for (size_t total = 0; total <= kMaxBytes;) {
    const ssize_t bytes = ::read(pipe, piece.data(), piece.size());
    if (bytes == 0) return copy;
    if (bytes < 0 && errno == EINTR) continue;
    if (bytes < 0 || ::write(copy, piece.data(), static_cast<size_t>(bytes)) != bytes) break;
    total += static_cast<size_t>(bytes);
  }
  ::close(copy);
  return std::nullopt;
}

std::optional<int> DescriptorNamedBy(const std::string& path) {
  if (path == "/dev/stdin") return STDIN_FILENO;
  int descriptor = 0;
  const bool is_named = (path.starts_with("/dev/fd/") || path.starts_with("/proc/self/fd/")) &&
                        absl::SimpleAtoi(path.substr(path.rfind('/') + 1), &descriptor);
  return is_named ? std::optional(descriptor) : std::nullopt;
}

}  // namespace

std::string Rereadable(const std::string& path) {
  struct stat found{};
  if (::stat(path.c_str(), &found) != 0 || !S_ISFIFO(found.st_mode)) return path;
  // The lock is held while the pipe is read, so that a second caller gets the copy and not an empty pipe.
  static absl::Mutex mutex(absl::kConstInit);
  static auto& copies = *new std::map<std::string, std::string>;
  const absl::MutexLock lock(&mutex);
  if (const auto known = copies.find(path); known != copies.end()) return known->second;
  const std::optional<int> copy = CopyOf(path);
  if (!copy) return path;
  if (const std::optional<int> inherited = DescriptorNamedBy(path);
      inherited && ::dup2(*copy, *inherited) >= 0) {
    ::close(*copy);
    return copies[path] = path;
  }
  return copies[path] = "/proc/self/fd/" + std::to_string(*copy);
}

}  // namespace kvorum
