#include "net/http/tls/pem.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "base/text.h"

namespace kvorum::http {

namespace {

constexpr std::string_view kBegin = "-----BEGIN ";
constexpr std::string_view kEnd = "-----END ";
constexpr std::string_view kDashes = "-----";
constexpr std::string_view kWhitespace = " \t\r\n";

/// Removes and returns the first line of `*text`, without trailing white space.
std::string_view TakeLine(std::string_view* text) {
  const size_t end = text->find('\n');
  std::string_view line = text->substr(0, end);
  text->remove_prefix(end == std::string_view::npos ? text->size() : end + 1);
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line.substr(0, line.find_last_not_of(" \t") + 1);
}

/// Given the text before an END line, consumes everything through the last BEGIN line, and sets `type`.
/// Returns false if there is no valid BEGIN line.
bool CutBegin(std::string_view* text, std::string_view* type) {
  const size_t begin = text->rfind(kBegin);
  if (begin == std::string_view::npos || (begin > 0 && (*text)[begin - 1] != '\n')) return false;
  text->remove_prefix(begin + kBegin.size());
  *type = TakeLine(text);
  if (!type->ends_with(kDashes)) return false;
  type->remove_suffix(kDashes.size());
  return true;
}

bool Decode(std::string_view body, PemBlock* block) {
  for (std::string_view rest = body; rest.contains(':');) {  // headers
    const std::string_view line = TakeLine(&rest);
    if (!line.contains(':')) break;
    block->encrypted = block->encrypted || line.contains("ENCRYPTED");
    body = rest;
  }
  std::string base64(body);
  std::erase_if(base64, [](char c) { return kWhitespace.contains(c); });
  return absl::Base64Unescape(base64, &block->der);
}

bool Has(std::string_view text, std::string_view part) { return text.contains(part); }

}  // namespace

std::vector<PemBlock> ReadPem(std::string_view text) {
  std::vector<PemBlock> blocks;
  for (size_t end; (end = text.find(kEnd)) != std::string_view::npos;) {
    std::string_view body = text.substr(0, end);
    const bool starts_line = end == 0 || text[end - 1] == '\n';
    text.remove_prefix(end + kEnd.size());
    std::string_view type;
    if (!starts_line || !CutBegin(&body, &type)) continue;
    std::string_view rest = text;
    const std::string_view last = TakeLine(&rest);
    if (last.size() != type.size() + kDashes.size() || !last.starts_with(type) || !last.ends_with(kDashes)) {
      continue;
    }
    PemBlock block{.type = std::string(type), .encrypted = false, .der = {}};
    if (Decode(body, &block)) blocks.push_back(std::move(block));
  }
  return blocks;
}

std::string WhyNoPem(std::string_view content) {
  if (content.find_first_not_of(kWhitespace) == std::string_view::npos) return "it is empty";
  // DER starts with a SEQUENCE tag ('0'), followed by a length in short or long form.
  const size_t length = content.size() < 2 ? 0 : static_cast<unsigned char>(content[1]);
  if (content[0] == '0' && (length > 0x80 || length + 2 == content.size())) return "it is DER, and not PEM";
  if (!Has(content, kBegin) && !IsUtf8Text(content)) return "it is not UTF-8 text";
  if (!Has(content, kBegin))
    return Has(content, "BEGIN") ? "its BEGIN line is malformed" : "it has no BEGIN line";
  if (!Has(content, "\n")) {
    return Has(content, "\r") ? "its lines end with CR alone" : "it is all one line, without line ends";
  }
  if (!content.starts_with(kBegin) && WithoutByteOrderMark(content).starts_with(kBegin))
    return "it begins with a byte order mark";
  if (!content.starts_with(kBegin) && !Has(content, "\n-----BEGIN ")) {
    return "there is text before BEGIN on the same line";
  }
  if (!Has(content, "\n-----END ")) return "its END line is missing or malformed";
  return "its PEM block is malformed";
}

}  // namespace kvorum::http
