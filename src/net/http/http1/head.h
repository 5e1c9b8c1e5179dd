#pragma once

#include <string>
#include <string_view>

namespace kvorum::http {

/// Finds where the head of an HTTP/1 request ends, as Go's server does: a line may end in a line feed alone.
class HeadEnd {
 public:
  /// Returns the length of the head at the start of `input`, or 0 if the head is incomplete. Scans each byte
  /// only once.
  /// REQUIRES: `input` starts with the input of the previous call
  size_t Find(std::string_view input);
  /// A line of the head that was found ends in a line feed alone.
  bool has_bare_line_feed() const { return has_bare_line_feed_; }

 private:
  size_t line_ = 0;     // where the last line begins
  size_t scanned_ = 0;  // there is no line feed between line_ and this offset
  bool has_bare_line_feed_ = false;
};

/// The same head with a carriage return before each line feed.
std::string WithCarriageReturns(std::string_view head);

}  // namespace kvorum::http
