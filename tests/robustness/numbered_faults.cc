// Also intercepts the calls that only the sweeps need. fault_shim.cc intercepts the others.
#include "robustness/numbered_faults.h"

#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

namespace kvorum::numbered_faults {
namespace {

// These two are as in disks.py.
enum class Fault : uint64_t { kOff, kCount, kOnce, kLasting, kFull, kKill, kUnreadable };
struct Control {
  std::atomic<Fault> fault;
  std::atomic<uint64_t> least_effect;  // of the operations that are counted
  std::atomic<uint64_t> target;        // the number of the operation; for kUnreadable, an inode
  std::atomic<uint64_t> counted;
  std::atomic<uint64_t> hits;
  std::atomic<uint64_t> full_disk;  // a hash of its name
};

Control* control = nullptr;
const char* disks = nullptr;
long trace = -1;
thread_local bool is_inside = false;

__attribute__((constructor)) void Connect() {
  const char* const directory = getenv("KVORUM_SWEEP");
  disks = getenv("KVORUM_SWEEP_DISKS");
  if (directory == nullptr) return;
  if (disks == nullptr) abort();
  trace = syscall(SYS_openat, AT_FDCWD, (std::string(directory) + "/trace").c_str(),
                  O_WRONLY | O_APPEND | O_CLOEXEC);
  const long page =
      syscall(SYS_openat, AT_FDCWD, (std::string(directory) + "/control").c_str(), O_RDWR | O_CLOEXEC);
  void* const memory =
      mmap(nullptr, sizeof(Control), PROT_READ | PROT_WRITE, MAP_SHARED, static_cast<int>(page), 0);
  if (trace < 0 || memory == MAP_FAILED) abort();
  control = static_cast<Control*>(memory);
}

/// The error that this operation is to fail with, or 0.
int ErrorOf(std::string_view call, Effect effect, const File& file) {
  const Fault fault = control->fault;
  if (fault == Fault::kOff || static_cast<uint64_t>(effect) < control->least_effect) return 0;
  std::string path = file.Path();
  if (!path.starts_with(disks)) return 0;
  if (fault == Fault::kUnreadable) {
    struct stat info{};
    return effect == Effect::kReads && fstat(file.descriptor, &info) == 0 && info.st_ino == control->target
               ? EIO
               : 0;
  }
  path.erase(0, std::string_view(disks).size());
  const uint64_t number = ++control->counted;
  const uint64_t disk = std::hash<std::string>()(path.substr(0, path.find('/')));
  if (fault == Fault::kCount || number == control->target) {
    const std::string line =
        std::to_string(static_cast<int>(effect)) + " " + std::string(call) + " " + path + "\n";
    syscall(SYS_write, trace, line.data(), line.size());
    control->full_disk = disk;
  }
  if (fault == Fault::kCount || number < control->target) return 0;
  if (fault == Fault::kFull) return disk == control->full_disk ? ENOSPC : 0;
  return fault == Fault::kOnce && number > control->target ? 0 : EIO;
}

template <typename Function>
Function* Next(const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

template <typename Result = int, typename... Arguments>
Result SystemCall(const char* call, Effect effect, const File& file, Arguments... arguments) {
  const Operation operation(call, effect, file);
  return operation.fails() ? -1 : static_cast<Result>(syscall(arguments...));
}

}  // namespace

std::string File::Path() const {
  if (descriptor == AT_FDCWD || name[0] == '/') return name;
  std::string path(PATH_MAX, '\0');
  const ssize_t size =
      readlink(("/proc/self/fd/" + std::to_string(descriptor)).c_str(), path.data(), path.size());
  path.resize(size < 0 ? 0 : static_cast<size_t>(size));
  return name[0] == '\0' ? path : path + "/" + name;
}

bool IsEnabled() { return control != nullptr; }

Operation::Operation(std::string_view call, Effect effect, const File& file) {
  if (!IsEnabled() || is_inside) return;
  is_inside = is_outermost_ = true;
  const int before = errno;
  const int error = ErrorOf(call, effect, file);
  fails_ = error != 0;
  if (fails_) ++control->hits;
  if (fails_ && control->fault == Fault::kKill) kill(getpid(), SIGKILL);
  errno = fails_ ? error : before;
}

Operation::~Operation() {
  if (is_outermost_) is_inside = false;
}

}  // namespace kvorum::numbered_faults

using kvorum::numbered_faults::Effect;
using kvorum::numbered_faults::IsEnabled;
using kvorum::numbered_faults::Next;
using kvorum::numbered_faults::Operation;
using kvorum::numbered_faults::SystemCall;

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): the C library's names are reserved
extern "C" {

DIR* opendir(const char* path) {
  const Operation operation("opendir", Effect::kLooks, {.name = path});
  return operation.fails() ? nullptr : Next<DIR*(const char*)>("opendir")(path);
}
int stat(const char* path, struct stat* info) {
  return SystemCall("stat", Effect::kLooks, {.name = path}, SYS_newfstatat, AT_FDCWD, path, info, 0);
}
int lstat(const char* path, struct stat* info) {
  return SystemCall("lstat", Effect::kLooks, {.name = path}, SYS_newfstatat, AT_FDCWD, path, info,
                    AT_SYMLINK_NOFOLLOW);
}
int fstat(int fd, struct stat* info) {
  return SystemCall("fstat", Effect::kLooks, {fd}, SYS_fstat, fd, info);
}

ssize_t read(int fd, void* data, size_t size) {
  return SystemCall<ssize_t>("read", Effect::kReads, {fd}, SYS_read, fd, data, size);
}
ssize_t pread(int fd, void* data, size_t size, off_t at) {
  return SystemCall<ssize_t>("pread", Effect::kReads, {fd}, SYS_pread64, fd, data, size, at);
}
ssize_t pread64(int fd, void* data, size_t size, off64_t at) __attribute__((alias("pread")));

int sync_file_range(int fd, off64_t at, off64_t size, unsigned flags) {
  if (!IsEnabled()) return static_cast<int>(syscall(SYS_sync_file_range, fd, at, size, flags));
  return Operation("sync_file_range", Effect::kNeedsRoom, {fd}).fails() ? -1 : 0;
}

// The C library's versions of these two bypass the intercepted calls.
int posix_fallocate(int fd, off_t at, off_t size) {
  if (!IsEnabled()) return Next<int(int, off_t, off_t)>("posix_fallocate")(fd, at, size);
  return fallocate(fd, 0, at, size) == 0 ? 0 : errno;
}
int remove(const char* path) {
  if (!IsEnabled()) return Next<int(const char*)>("remove")(path);
  struct stat info{};
  return fstatat(AT_FDCWD, path, &info, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(info.st_mode) ? rmdir(path)
                                                                                           : unlink(path);
}

}  // extern "C"
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
