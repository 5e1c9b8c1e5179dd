// For LD_PRELOAD, so that LMDB's map works under qemu-user 7.2. That reserves memory for the whole of a map; and with
// larger pages than its host has, it maps only the part of a file that exists, and never what is appended later.

#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

// Programs that a test starts, such as curl, are the host's.
__attribute__((constructor)) static void KeepFromChildren(void) { unsetenv("LD_PRELOAD"); }

void* mmap(void* address, size_t bytes, int protection, int flags, int fd, off_t offset) {
  struct stat file;
  const off_t end = offset + (off_t)bytes;
  const int is_grown = fd >= 0 && fstat(fd, &file) == 0 && file.st_size < end && ftruncate(fd, end) == 0;
  void* const map = (void*)syscall(SYS_mmap, address, bytes, protection, flags | MAP_NORESERVE, fd, offset);
  return is_grown && ftruncate(fd, file.st_size) != 0 ? MAP_FAILED : map;
}
