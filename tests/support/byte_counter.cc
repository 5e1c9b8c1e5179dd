// Preloaded into a process, it adds up the bytes that this compresses, decompresses, copies and checksums.
// The sums are the fields of Counts, in the file KVORUM_BYTE_COUNTS, which several processes may share.
#include <dlfcn.h>
#include <fcntl.h>
#include <isa-l/crc.h>
#include <pthread.h>
#include <sys/mman.h>
#include <unistd.h>
#include <zstd.h>

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <string_view>

namespace {

/// All of plain bytes.
struct Counts {
  std::atomic<uint64_t> compressed;
  std::atomic<uint64_t> decompressed;
  std::atomic<uint64_t> copied;
  std::atomic<uint64_t> compressed_by_raft;  ///< of `compressed`
  std::atomic<uint64_t> checksummed;
};

/// Shorter copies are of keys and headers.
constexpr size_t kLeastCopyBytes = 1024;

Counts* counts = nullptr;

[[gnu::constructor]] void MapCounts() {
  const char* const path = std::getenv("KVORUM_BYTE_COUNTS");  // NOLINT(concurrency-mt-unsafe)
  const int fd = path == nullptr ? -1 : open(path, O_RDWR | O_CLOEXEC);
  void* const file = mmap(nullptr, sizeof(Counts), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (file == MAP_FAILED) std::abort();
  close(fd);
  counts = static_cast<Counts*>(file);
}

bool IsRaftThread() {
  char name[16] = "";
  pthread_getname_np(pthread_self(), name, sizeof name);
  return std::string_view(name) == "peer-io0";
}

template <typename Function>
Function* Real(Function& /*ours*/, const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

}  // namespace

// NOLINTBEGIN(readability-identifier-naming, readability-inconsistent-declaration-parameter-name)
extern "C" {

void* memmove(void* to, const void* from, size_t bytes) {
  static auto* const real = Real(memmove, "memmove");
  if (bytes >= kLeastCopyBytes && counts != nullptr) counts->copied += bytes;
  return real(to, from, bytes);
}

void* memcpy(void* to, const void* from, size_t bytes) { return memmove(to, from, bytes); }

size_t ZSTD_compress2(ZSTD_CCtx* context, void* to, size_t room, const void* from, size_t bytes) {
  static auto* const real = Real(ZSTD_compress2, "ZSTD_compress2");
  counts->compressed += bytes;
  if (IsRaftThread()) counts->compressed_by_raft += bytes;
  return real(context, to, room, from, bytes);
}

size_t ZSTD_decompress_usingDDict(ZSTD_DCtx* context, void* to, size_t room, const void* from, size_t bytes,
                                  const ZSTD_DDict* dictionary) {
  static auto* const real = Real(ZSTD_decompress_usingDDict, "ZSTD_decompress_usingDDict");
  counts->decompressed += room;
  return real(context, to, room, from, bytes, dictionary);
}

unsigned crc32_iscsi(unsigned char* from, int bytes, unsigned crc) {
  static auto* const real = Real(crc32_iscsi, "crc32_iscsi");
  counts->checksummed += bytes;
  return real(from, bytes, crc);
}

}  // extern "C"
// NOLINTEND(readability-identifier-naming, readability-inconsistent-declaration-parameter-name)
