#include "net/http/http1/head.h"

namespace kvorum::http {

size_t HeadEnd::Find(std::string_view input) {
  for (size_t end; (end = input.find('\n', scanned_)) != std::string_view::npos;) {
    const std::string_view line = input.substr(line_, end - line_);
    const bool has_return = line.ends_with('\r');
    has_bare_line_feed_ = has_bare_line_feed_ || !has_return;
    line_ = scanned_ = end + 1;
    if (line.size() == (has_return ? 1 : 0)) return line_;
  }
  scanned_ = input.size();
  return 0;
}

std::string WithCarriageReturns(std::string_view head) {
  std::string out;
  out.reserve(head.size() + head.size() / 16);
  while (!head.empty()) {
    const size_t end = head.find('\n');
    out.append(head.substr(0, end));
    if (!out.ends_with('\r')) out.push_back('\r');
    out.push_back('\n');
    head.remove_prefix(end + 1);
  }
  return out;
}

}  // namespace kvorum::http
