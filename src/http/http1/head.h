#pragma once

#include <string>
#include <string_view>

namespace kvorum::http {

/// Finds where the head of an HTTP/1 request ends, as Go's server does: a line may end in a line feed alone.
class HeadEnd {
 public:
  /// The length of the head that `input` begins with; 0 while it is not whole. `input` is that of the last
  /// call, or more of it: nothing is looked at twice.
  size_t Find(std::string_view input);
  /// A line of the head that was found ends in a line feed alone.
  bool has_bare_line_feed() const { return has_bare_line_feed_; }

 private:
  size_t line_ = 0;     // where the last line begins
  size_t scanned_ = 0;  // no line feed stands between the two
  bool has_bare_line_feed_ = false;
};

/// The same head with a carriage return before each line feed.
std::string WithCarriageReturns(std::string_view head);

}  // namespace kvorum::http
