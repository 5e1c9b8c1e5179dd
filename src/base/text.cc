#include "base/text.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "base/utf8.h"
#include "fmt/format.h"

namespace kvorum {

bool IsUtf8Text(std::string_view bytes) { return !bytes.contains('\0') && IsUtf8(bytes); }

std::string_view WithoutByteOrderMark(std::string_view text) {
  constexpr std::string_view kMark = "\xef\xbb\xbf";
  return text.substr(text.starts_with(kMark) ? kMark.size() : 0);
}

absl::StatusOr<std::string_view> DecodeText(std::string_view content) {
  size_t number = 0;
  for (const absl::string_view line :
       absl::StrSplit(absl::string_view(content.data(), content.size()), '\n')) {
    ++number;
    if (!IsUtf8Text({line.data(), line.size()}))
      return absl::InvalidArgumentError(fmt::format("line {}: {}", number, kNotTextError));
  }
  return WithoutByteOrderMark(content);
}

std::string_view StripWhitespace(std::string_view text) {
  const absl::string_view stripped = absl::StripAsciiWhitespace(absl::string_view(text.data(), text.size()));
  return {stripped.data(), stripped.size()};
}

}  // namespace kvorum
