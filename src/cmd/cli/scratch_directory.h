#pragma once

#include <sys/types.h>

#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"

namespace kvorum::cli {

/// A private directory under $TMPDIR, for data that includes secrets. The destructor removes the directory.
/// If this process is killed, a child process does.
class ScratchDirectory {
 public:
  static absl::StatusOr<std::unique_ptr<ScratchDirectory>> Make();
  ~ScratchDirectory();
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;

  const std::string& path() const { return path_; }

 private:
  explicit ScratchDirectory(std::string path) : path_(std::move(path)) {}

  const std::string path_;
  int pipe_ = -1;  ///< the cleaner waits for this pipe to close
  pid_t cleaner_ = -1;
};

}  // namespace kvorum::cli
