#pragma once

#include <linux/magic.h>
#include <sys/vfs.h>

#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>

#include "base/check.h"

namespace kvorum::testing {

/// A new directory under TMPDIR, removed with everything in it when this goes.
class TempDirectory {
 public:
  TempDirectory() : TempDirectory(std::filesystem::temp_directory_path()) {}
  /// Under /var/tmp instead if TMPDIR is in memory: tmpfs has no O_DIRECT before Linux 6.6.
  static TempDirectory OnDisk() {
    const std::filesystem::path usual = std::filesystem::temp_directory_path();
    struct statfs system{};
    const bool is_in_memory = ::statfs(usual.c_str(), &system) == 0 &&
                              (system.f_type == TMPFS_MAGIC || system.f_type == RAMFS_MAGIC);
    return TempDirectory(is_in_memory ? "/var/tmp" : usual);
  }
  TempDirectory(const TempDirectory&) = delete;
  TempDirectory& operator=(const TempDirectory&) = delete;
  ~TempDirectory() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }

  const std::string& path() const { return path_; }

 private:
  explicit TempDirectory(const std::filesystem::path& parent) : path_(parent / "kvorum-test-XXXXXX") {
    KVORUM_CHECK(mkdtemp(path_.data()) != nullptr, "cannot make {}", path_);
  }

  std::string path_;
};

}  // namespace kvorum::testing
