#pragma once

#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/free_with.h"

namespace kvorum::cli {

/// A file or standard input that can be read twice. Piped input is buffered, first in memory and then in an
/// unlinked temporary file. Errors come from ExitWith.
class InputFile {
 public:
  /// "-" is standard input, which is then reserved for data (cmd/cli/password.h).
  static absl::StatusOr<InputFile> Open(const std::string& path);

  /// The next bytes, which live until the next call. Empty at the end. A file that changes is an error.
  absl::StatusOr<std::string_view> Read();
  /// REQUIRES: Read has reached the end
  absl::Status Rewind();

  /// Longer piped input is assumed to be endless, and refused.
  static constexpr uint64_t kMaxPipedBytes = uint64_t{8} << 30;

 private:
  using File = std::unique_ptr<FILE, FreeWith<fclose>>;

  InputFile(std::string name, File file) : name_(std::move(name)), file_(std::move(file)) {}
  absl::Status Keep(std::string_view bytes);
  /// The size and modification time of a regular file; otherwise empty.
  std::string Stamp() const;

  std::string name_;
  File file_;
  std::string stamp_;
  int64_t start_ = 0;
  std::string buffer_;
  bool is_rewound_ = false;
  uint64_t piped_bytes_ = 0;
  std::string kept_;  // piped bytes that are not in `copy_`
  File copy_;
};

}  // namespace kvorum::cli
