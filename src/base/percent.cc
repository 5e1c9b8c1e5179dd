#include "base/percent.h"

#include "absl/strings/ascii.h"
#include "base/hex.h"
#include "fmt/format.h"

namespace kvorum {

bool IsUnreserved(char c) {
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '.' || c == '_' || c == '~';
}

std::string PercentEncode(std::string_view text, bool (*is_plain)(char)) {
  std::string out;
  out.reserve(text.size());
  for (const char c : text) {
    if (is_plain(c)) {
      out.push_back(c);
    } else {
      out += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return out;
}

std::optional<std::string> PercentDecode(std::string_view text, Plus plus) {
  std::string out(text);
  const std::optional<std::string_view> decoded = PercentDecodeInPlace(out, plus);
  if (!decoded) return std::nullopt;
  out.resize(decoded->size());
  return out;
}

std::optional<std::string_view> PercentDecodeInPlace(std::span<char> text, Plus plus) {
  const std::string_view encoded(text.data(), text.size());
  if (!encoded.contains('%') && !encoded.contains('+')) return encoded;
  char* out = text.data();
  for (size_t i = 0; i < encoded.size(); ++i) {
    const char c = encoded[i];
    if (c != '%') {
      *out++ = c == '+' && plus == Plus::kSpace ? ' ' : c;
      continue;
    }
    if (encoded.size() - i < 3) return std::nullopt;
    const int high = HexDigit(encoded[++i]);
    const int low = HexDigit(encoded[++i]);
    if (high < 0 || low < 0) return std::nullopt;
    *out++ = static_cast<char>((high * 16) + low);
  }
  return encoded.substr(0, static_cast<size_t>(out - text.data()));
}

}  // namespace kvorum
