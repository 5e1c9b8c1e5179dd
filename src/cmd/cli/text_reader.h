#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace kvorum::cli {

/// Gives the next bytes of a file, which live until the next call; empty at the end.
using ReadBytes = absl::FunctionRef<absl::StatusOr<std::string_view>()>;

/// kExitInvalidInput, "line 3: CAUSE".
absl::Status InvalidLine(int64_t line, std::string_view cause);

/// Reads a file piece by piece, by the rules of DecodeText, and with any line ends.
class TextReader {
 public:
  /// Both arguments are borrowed.
  TextReader(ReadBytes read, std::string_view file_name) : read_(read), file_name_(file_name) {}

  /// Returns a line with the line end, or a part of a long line, valid until the next call. Empty at the end.
  /// Errors: kExitInvalidInput if the input is not text; those of `read`.
  absl::StatusOr<std::string_view> Next();
  /// Returns at least `bytes` of upcoming text, unless the file ends first.
  absl::StatusOr<std::string_view> Peek(size_t bytes);
  /// The line number of the last result of Next.
  int64_t line() const { return line_; }

 private:
  const ReadBytes read_;
  const std::string_view file_name_;
  bool has_begun_ = false;
  bool has_ended_ = false;
  std::string text_;
  size_t at_ = 0;
  int64_t line_ = 1;
  char last_ = 0;  // the last character that Next returned
};

}  // namespace kvorum::cli
