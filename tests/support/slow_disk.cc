// Preloaded into a process, it makes each of its syncs take KVORUM_SLOW_DISK_MS milliseconds longer: a disk
// that is there, but slow. While the file KVORUM_HANG_FILE exists, no sync ends.
#include <dlfcn.h>
#include <poll.h>
#include <unistd.h>

#include <cstdlib>

namespace {

using Sync = int (*)(int);

int SlowSync(const char* name, int fd) {
  static const char* const milliseconds = std::getenv("KVORUM_SLOW_DISK_MS");
  if (milliseconds != nullptr) poll(nullptr, 0, std::atoi(milliseconds));
  static const char* const hang_file = std::getenv("KVORUM_HANG_FILE");
  while (hang_file != nullptr && access(hang_file, F_OK) == 0) poll(nullptr, 0, 10);
  return reinterpret_cast<Sync>(dlsym(RTLD_NEXT, name))(fd);
}

}  // namespace

extern "C" int fsync(int fd) { return SlowSync("fsync", fd); }
extern "C" int fdatasync(int fd) { return SlowSync("fdatasync", fd); }
