#include "cmd/cli/text_reader.h"

#include <algorithm>

#include "base/status.h"
#include "base/utf8.h"
#include "cmd/cli/exit.h"
#include "fmt/format.h"

namespace kvorum::cli {
namespace {

using namespace std::string_view_literals;

/// Marks undecodable input, which Next reports with the line number.
constexpr char kInvalidUtf8 = '\xff';

}  // namespace

absl::Status InvalidLine(int64_t line, std::string_view cause) {
  return ExitWith(kExitInvalidInput, fmt::format("line {}: {}", line, cause));
}

absl::Status TextReader::Detect() {
  static constexpr std::pair<std::string_view, std::string_view> kOthers[] = {
      {"\xff\xfe\0\0"sv, "is in UTF-32: save it as UTF-8"},
      {"\0\0\xfe\xff"sv, "is in UTF-32: save it as UTF-8"},
      {"\x1f\x8b", "is compressed: pass it through gunzip"},
      {"\x28\xb5\x2f\xfd", "is compressed: pass it through unzstd"},
      {"PK\x03\x04", "is a ZIP archive: unpack it"}};
  for (const auto& [begin, reason] : kOthers) {
    if (raw_.starts_with(begin)) return InvalidLine(1, fmt::format("the file {}", reason));
  }
  // Without a byte order mark, the first character shows the encoding: a file of keys begins with ASCII.
  const bool is_wide = raw_.size() >= 2 && (raw_[0] == 0) != (raw_[1] == 0);
  encoding_ = Encoding::kUtf8;
  if (raw_.starts_with("\xff\xfe") || (is_wide && raw_[1] == 0)) encoding_ = Encoding::kUtf16Little;
  if (raw_.starts_with("\xfe\xff") || (is_wide && raw_[0] == 0)) encoding_ = Encoding::kUtf16Big;
  for (const std::string_view mark : {"\xff\xfe", "\xfe\xff", "\xef\xbb\xbf"}) {
    if (raw_.starts_with(mark)) raw_.erase(0, mark.size());
  }
  return absl::OkStatus();
}

void TextReader::DecodeUtf8() {
  // The last character may go on in the next bytes.
  size_t end = raw_.size();
  for (size_t back = 1; !has_ended_ && back <= std::min<size_t>(3, raw_.size()); ++back) {
    if ((raw_[raw_.size() - back] & 0xc0) == 0x80) continue;
    end -= back;
    break;
  }
  text_.append(raw_, 0, end);
  raw_.erase(0, end);
}

void TextReader::DecodeUtf16() {
  const size_t high = encoding_ == Encoding::kUtf16Big ? 0 : 1;
  const auto unit = [&](size_t at) {
    return uint32_t{static_cast<unsigned char>(raw_[at + high])} << 8 |
           static_cast<unsigned char>(raw_[at + 1 - high]);
  };
  size_t at = 0;
  for (; at + (has_ended_ ? 2 : 4) <= raw_.size(); at += 2) {
    uint32_t code = unit(at);
    if (code >> 10 == 0x36 && at + 4 <= raw_.size() && unit(at + 2) >> 10 == 0x37) {
      at += 2;
      code = 0x10000 + ((code & 0x3ff) << 10 | (unit(at) & 0x3ff));
    }
    AppendUtf8(text_, code);  // a lone surrogate becomes invalid UTF-8
  }
  raw_.erase(0, at);
  if (has_ended_ && !raw_.empty()) text_ += kInvalidUtf8;
}

absl::StatusOr<std::string_view> TextReader::Peek(size_t bytes) {
  while (text_.size() - at_ < bytes && !has_ended_) {
    text_.erase(0, std::exchange(at_, 0));
    KVORUM_ASSIGN_OR_RETURN(const std::string_view more, read_());
    raw_ += more;
    has_ended_ = more.empty();
    if (raw_.size() < 4 && !has_ended_) continue;
    if (encoding_ == Encoding::kUnknown) KVORUM_RETURN_IF_ERROR(Detect());
    encoding_ == Encoding::kUtf8 ? DecodeUtf8() : DecodeUtf16();
  }
  return std::string_view(text_).substr(at_);
}

absl::StatusOr<std::string_view> TextReader::Next() {
  KVORUM_ASSIGN_OR_RETURN(std::string_view piece, Peek(1));
  if (piece.empty()) return piece;
  const auto* const end = std::ranges::find_if(piece, [](char c) { return c == '\n' || c == '\r'; });
  piece = piece.substr(0, static_cast<size_t>(end - piece.begin()) + 1);
  at_ += piece.size();
  if (last_ == '\n' || (last_ == '\r' && piece != "\n")) ++line_;
  last_ = piece.back();
  if (piece.find('\0') != std::string_view::npos)
    return InvalidLine(line_, "found a NUL byte: this is not a text file");
  if (IsUtf8(piece)) return piece;
  return InvalidLine(line_, encoding_ == Encoding::kUtf8
                                ? "invalid UTF-8: the file is in another encoding (such as Latin-1 or "
                                  "Windows-1252); save it as UTF-8"
                                : "invalid UTF-16 in a file that begins as UTF-16");
}

}  // namespace kvorum::cli
