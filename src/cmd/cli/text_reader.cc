#include "cmd/cli/text_reader.h"

#include <algorithm>

#include "base/status.h"
#include "base/text.h"
#include "cmd/cli/exit.h"
#include "fmt/format.h"

namespace kvorum::cli {

absl::Status InvalidLine(int64_t line, std::string_view cause) {
  return ExitWith(kExitInvalidInput, fmt::format("line {}: {}", line, cause));
}

absl::StatusOr<std::string_view> TextReader::Peek(size_t bytes) {
  constexpr size_t kMarkBytes = 3;
  while (text_.size() - at_ < bytes + kMarkBytes && !has_ended_) {
    text_.erase(0, std::exchange(at_, 0));
    KVORUM_ASSIGN_OR_RETURN(const std::string_view more, read_());
    text_ += more;
    has_ended_ = more.empty();
  }
  if (!std::exchange(has_begun_, true)) at_ = text_.size() - WithoutByteOrderMark(text_).size();
  return std::string_view(text_).substr(at_);
}

absl::StatusOr<std::string_view> TextReader::Next() {
  constexpr size_t kMaxCharacterBytes = 4;
  KVORUM_ASSIGN_OR_RETURN(std::string_view piece, Peek(2 * kMaxCharacterBytes));
  if (piece.empty()) return piece;
  // The last character may continue in bytes that have not been read, so the piece ends before it.
  const size_t whole = piece.size();
  size_t size = has_ended_ ? whole : whole - 1;
  while (!has_ended_ && whole - size < kMaxCharacterBytes && (piece[size] & 0xc0) == 0x80) --size;
  const auto* const end = std::ranges::find_if(piece, [](char c) { return c == '\n' || c == '\r'; });
  piece = piece.substr(0, std::min(size, static_cast<size_t>(end - piece.begin()) + 1));
  at_ += piece.size();
  if (last_ == '\n' || (last_ == '\r' && piece != "\n")) ++line_;
  last_ = piece.back();
  if (IsUtf8Text(piece)) return piece;
  return ExitWith(kExitInvalidInput, fmt::format("{}: line {}: {}", file_name_, line_, kNotTextError));
}

}  // namespace kvorum::cli
