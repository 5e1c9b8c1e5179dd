#pragma once

#include <sys/types.h>

#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"

namespace kvorum::utl {

/// A directory below $TMPDIR for what has every secret. It goes with this object, and also if the process is
/// killed: another one waits for that.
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
  int pipe_ = -1;  ///< its end is the sign
  pid_t cleaner_ = -1;
};

}  // namespace kvorum::utl
