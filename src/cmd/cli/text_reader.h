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

/// Reads a file in UTF-8 or UTF-16, with or without a byte order mark and with any line ends, as UTF-8.
class TextReader {
 public:
  /// `read` is borrowed.
  explicit TextReader(ReadBytes read) : read_(read) {}

  /// Returns a line with the line end, or a part of a long line, valid until the next call. Empty at the end.
  /// Errors: InvalidLine for binary or undecodable input; those of `read`.
  absl::StatusOr<std::string_view> Next();
  /// Returns at least `bytes` of upcoming text, unless the file ends first.
  absl::StatusOr<std::string_view> Peek(size_t bytes);
  /// The line number of the last result of Next.
  int64_t line() const { return line_; }

 private:
  enum class Encoding : uint8_t { kUnknown, kUtf8, kUtf16Little, kUtf16Big };

  absl::Status Detect();
  void DecodeUtf8();
  void DecodeUtf16();

  const ReadBytes read_;
  Encoding encoding_ = Encoding::kUnknown;
  bool has_ended_ = false;
  std::string raw_;   // not decoded yet
  std::string text_;  // ends between two characters
  size_t at_ = 0;
  int64_t line_ = 1;
  char last_ = 0;  // the last character that Next returned
};

}  // namespace kvorum::cli
