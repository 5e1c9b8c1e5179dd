// Preloaded into a program, it numbers the operations on files below KVORUM_SWEEP_DISKS, and makes one of
// them fail. Each directory in there is a disk. disks.py steers it through the files in KVORUM_SWEEP.
//
// Not seen: reads through a map, which fail with a signal, and reads that bypass the page cache.
#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdarg>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

namespace {

// These three are as in disks.py.
enum class Fault : uint64_t { kOff, kCount, kOnce, kLasting, kFull, kKill, kUnreadable };
/// Each includes those before it.
enum class Effect : uint8_t { kLooks, kReads, kChanges, kNeedsRoom };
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
bool has_power_cuts = false;
/// What the library behind this one does is not the program's.
thread_local bool is_inside = false;

__attribute__((constructor)) void Connect() {
  const char* const directory = getenv("KVORUM_SWEEP");
  disks = getenv("KVORUM_SWEEP_DISKS");
  if (directory == nullptr || disks == nullptr) abort();
  has_power_cuts = getenv("KVORUM_FAULTS") != nullptr;
  trace = syscall(SYS_openat, AT_FDCWD, (std::string(directory) + "/trace").c_str(),
                  O_WRONLY | O_APPEND | O_CLOEXEC);
  const long page =
      syscall(SYS_openat, AT_FDCWD, (std::string(directory) + "/control").c_str(), O_RDWR | O_CLOEXEC);
  void* const memory =
      mmap(nullptr, sizeof(Control), PROT_READ | PROT_WRITE, MAP_SHARED, static_cast<int>(page), 0);
  if (trace < 0 || memory == MAP_FAILED) abort();
  control = static_cast<Control*>(memory);
}

/// A descriptor, a path, or a name in an open directory.
struct File {
  int descriptor = AT_FDCWD;
  const char* name = "";

  std::string Path() const {
    if (descriptor == AT_FDCWD || name[0] == '/') return name;
    std::string path(PATH_MAX, '\0');
    const ssize_t size =
        readlink(("/proc/self/fd/" + std::to_string(descriptor)).c_str(), path.data(), path.size());
    path.resize(size < 0 ? 0 : static_cast<size_t>(size));
    return name[0] == '\0' ? path : path + "/" + name;
  }
};

/// The error that this operation is to fail with, or 0.
int ErrorOf(std::string_view call, Effect effect, const File& file) {
  const Fault fault = control->fault;
  if (fault == Fault::kOff || static_cast<uint64_t>(effect) < control->least_effect) return 0;
  std::string path = file.Path();
  if (!path.starts_with(disks)) return 0;
  if (fault == Fault::kUnreadable) {
    struct stat info {};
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

template <typename Result, typename Operation>
Result Pass(std::string_view call, Effect effect, const File& file, Result failure, Operation operation) {
  if (control == nullptr || is_inside) return operation();
  is_inside = true;
  const int before = errno;
  const int error = ErrorOf(call, effect, file);
  if (error != 0) ++control->hits;
  if (error != 0 && control->fault == Fault::kKill) kill(getpid(), SIGKILL);
  errno = error == 0 ? before : error;
  const Result result = error == 0 ? operation() : failure;
  is_inside = false;
  return result;
}

template <typename Function>
Function* Next(const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

/// For the calls that fail with -1.
template <typename Result = int, typename... Arguments>
Result Forward(const char* call, Effect effect, const File& file, Arguments... arguments) {
  return Pass<Result>(call, effect, file, -1, [&] { return Next<Result(Arguments...)>(call)(arguments...); });
}

int Open(const File& file, int flags, va_list rest) {
  const bool creates = (flags & O_CREAT) != 0;
  const mode_t mode = creates ? va_arg(rest, mode_t) : 0;
  return Pass("open", creates ? Effect::kNeedsRoom : Effect::kLooks, file, -1, [&] {
    return Next<int(int, const char*, int, ...)>("openat")(file.descriptor, file.name, flags, mode);
  });
}

/// Nobody waits for the machine's disk.
int Sync(const char* call, int fd) {
  return Pass(call, Effect::kNeedsRoom, {fd}, -1,
              [&] { return has_power_cuts ? Next<int(int)>(call)(fd) : 0; });
}

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): the C library's names are reserved
extern "C" {

int open(const char* path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  const int fd = Open({.name = path}, flags, rest);
  va_end(rest);
  return fd;
}
int openat(int directory, const char* name, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  const int fd = Open({directory, name}, flags, rest);
  va_end(rest);
  return fd;
}
DIR* opendir(const char* path) {
  return Pass<DIR*>("opendir", Effect::kLooks, {.name = path}, nullptr,
                    [&] { return Next<DIR*(const char*)>("opendir")(path); });
}
int stat(const char* path, struct stat* info) {
  return Forward("stat", Effect::kLooks, {.name = path}, path, info);
}
int lstat(const char* path, struct stat* info) {
  return Forward("lstat", Effect::kLooks, {.name = path}, path, info);
}
int fstat(int fd, struct stat* info) { return Forward("fstat", Effect::kLooks, {fd}, fd, info); }

ssize_t read(int fd, void* data, size_t size) {
  return Forward<ssize_t>("read", Effect::kReads, {fd}, fd, data, size);
}
ssize_t pread(int fd, void* data, size_t size, off_t at) {
  return Forward<ssize_t>("pread", Effect::kReads, {fd}, fd, data, size, at);
}

ssize_t write(int fd, const void* data, size_t size) {
  return Forward<ssize_t>("write", Effect::kNeedsRoom, {fd}, fd, data, size);
}
ssize_t writev(int fd, const iovec* pieces, int count) {
  return Forward<ssize_t>("writev", Effect::kNeedsRoom, {fd}, fd, pieces, count);
}
ssize_t pwrite(int fd, const void* data, size_t size, off_t at) {
  return Forward<ssize_t>("pwrite", Effect::kNeedsRoom, {fd}, fd, data, size, at);
}
ssize_t pwritev(int fd, const iovec* pieces, int count, off_t at) {
  return Forward<ssize_t>("pwritev", Effect::kNeedsRoom, {fd}, fd, pieces, count, at);
}
int ftruncate(int fd, off_t size) { return Forward("ftruncate", Effect::kChanges, {fd}, fd, size); }
int fallocate(int fd, int mode, off_t at, off_t size) {
  return Forward("fallocate", Effect::kNeedsRoom, {fd}, fd, mode, at, size);
}
int posix_fallocate(int fd, off_t at, off_t size) { return fallocate(fd, 0, at, size) == 0 ? 0 : errno; }
int fsync(int fd) { return Sync("fsync", fd); }
int fdatasync(int fd) { return Sync("fdatasync", fd); }
int sync_file_range(int fd, off64_t, off64_t, unsigned) {
  return Pass("sync_file_range", Effect::kNeedsRoom, {fd}, -1, [] { return 0; });
}

int mkdir(const char* path, mode_t mode) {
  const bool is_new = syscall(SYS_faccessat, AT_FDCWD, path, F_OK) != 0;
  return Forward("mkdir", is_new ? Effect::kNeedsRoom : Effect::kLooks, {.name = path}, path, mode);
}
int rename(const char* from, const char* to) {
  return Forward("rename", Effect::kNeedsRoom, {.name = to}, from, to);
}
int link(const char* from, const char* to) {
  return Forward("link", Effect::kNeedsRoom, {.name = to}, from, to);
}
int unlink(const char* path) { return Forward("unlink", Effect::kChanges, {.name = path}, path); }
int unlinkat(int directory, const char* name, int flags) {
  return Forward("unlinkat", Effect::kChanges, {directory, name}, directory, name, flags);
}
int rmdir(const char* path) { return Forward("rmdir", Effect::kChanges, {.name = path}, path); }
// The C library's own would not come by here.
int remove(const char* path) {
  struct stat info {};
  return fstatat(AT_FDCWD, path, &info, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(info.st_mode) ? rmdir(path)
                                                                                           : unlink(path);
}

// The same by the names that other compilers' settings give them.
int open64(const char* path, int flags, ...) __attribute__((alias("open")));
int openat64(int directory, const char* name, int flags, ...) __attribute__((alias("openat")));
ssize_t pread64(int fd, void* data, size_t size, off64_t at) __attribute__((alias("pread")));
ssize_t pwrite64(int fd, const void* data, size_t size, off64_t at) __attribute__((alias("pwrite")));
ssize_t pwritev64(int fd, const iovec* pieces, int count, off64_t at) __attribute__((alias("pwritev")));
int ftruncate64(int fd, off64_t size) __attribute__((alias("ftruncate")));

}  // extern "C"
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
