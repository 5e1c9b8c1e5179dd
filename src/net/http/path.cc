#include "net/http/path.h"

#include <algorithm>
#include <vector>

#include "base/percent.h"
#include "fmt/format.h"

namespace kvorum::http {
namespace {

bool IsControl(char c) { return static_cast<unsigned char>(c) < ' ' || c == 0x7f; }

bool IsPlainInPath(char c) {
  return IsUnreserved(c) || std::string_view("$&+,/:;=@").find(c) != std::string_view::npos;
}

}  // namespace

std::optional<std::string_view> DecodePath(std::string_view path, std::string* buffer) {
  if (std::none_of(path.begin(), path.end(), [](char c) { return IsControl(c) || c == '%'; })) return path;
  if (std::ranges::any_of(path, IsControl)) return std::nullopt;
  *buffer = path;
  const std::optional<std::string_view> decoded = PercentDecodeInPlace(*buffer, Plus::kPlus);
  if (!decoded) return std::nullopt;
  buffer->resize(decoded->size());
  return *buffer;
}

bool IsCleanPath(std::string_view path) {
  if (!path.starts_with('/')) return false;
  for (size_t slash = 0; slash != std::string_view::npos; slash = path.find('/', slash + 1)) {
    const std::string_view rest = path.substr(slash + 1);
    if (rest.starts_with('/') || rest == "." || rest == ".." || rest.starts_with("./") ||
        rest.starts_with("../")) {
      return false;
    }
  }
  return true;
}

std::string CleanPath(std::string_view path) {
  std::string clean = "/";
  const bool slash_at_end = path.ends_with('/');
  while (!path.empty()) {
    const size_t end = std::min(path.find('/'), path.size());
    const std::string_view part = path.substr(0, end);
    path.remove_prefix(std::min(end + 1, path.size()));
    if (part.empty() || part == ".") continue;
    if (part == "..") {
      clean.resize(std::max<size_t>(clean.rfind('/'), 1));
      continue;
    }
    if (clean.size() > 1) clean.push_back('/');
    clean.append(part);
  }
  if (slash_at_end && clean.size() > 1) clean.push_back('/');
  return clean;
}

std::string EncodePath(std::string_view path) { return PercentEncode(path, &IsPlainInPath); }

std::string RedirectTarget(std::string_view clean_path, std::string_view query) {
  std::string target = EncodePath(clean_path);
  if (!query.empty()) target.append("?").append(query);
  return target;
}

std::string LocationHeader(std::string_view location) {
  return PercentEncode(location, [](char c) { return static_cast<unsigned char>(c) < 0x80; });
}

std::string RedirectPage(std::string_view location, std::string_view text) {
  std::string link;
  for (const char c : location) {
    switch (c) {
      case '&':
        link += "&amp;";
        break;
      case '<':
        link += "&lt;";
        break;
      case '>':
        link += "&gt;";
        break;
      case '"':
        link += "&#34;";
        break;
      case '\'':
        link += "&#39;";
        break;
      default:
        link.push_back(c);
    }
  }
  return fmt::format("<a href=\"{}\">{}</a>.\n\n", link, text);
}

}  // namespace kvorum::http
