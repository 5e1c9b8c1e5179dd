#pragma once

#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/free_with.h"

namespace kvorum::cli {

/// A file or standard input that can be read twice. What comes from a pipe is kept: in memory while it is
/// small, and then in a temporary file without a name. Errors are cli::ExitWith's.
class InputFile {
 public:
  /// "-" is standard input.
  static absl::StatusOr<InputFile> Open(const std::string& path);

  /// The next bytes, which live until the next call. Empty at the end. A file that changes is an error.
  absl::StatusOr<std::string_view> Read();
  /// From now on, Read gives the same again. REQUIRES: Read came to the end
  absl::Status Rewind();

  /// A pipe that gives more is taken to have no end.
  static constexpr uint64_t kMaxPipedBytes = uint64_t{8} << 30;

 private:
  using File = std::unique_ptr<FILE, FreeWith<fclose>>;

  InputFile(std::string name, File file) : name_(std::move(name)), file_(std::move(file)) {}
  absl::Status Keep(std::string_view bytes);
  /// Of a regular file: changes when it is written. Else empty.
  std::string Stamp() const;

  std::string name_;
  File file_;
  std::string stamp_;
  int64_t start_ = 0;
  std::string buffer_;
  bool is_rewound_ = false;
  uint64_t piped_bytes_ = 0;
  std::string kept_;  // until there is a copy
  File copy_;
};

}  // namespace kvorum::cli
