#pragma once

#include <sys/types.h>

#include <iosfwd>
#include <streambuf>
#include <string>

namespace kvorum::ctl {

/// Prints output directly if the terminal is tall enough, and otherwise streams to $PAGER (less).
class Pager final : public std::streambuf {
 public:
  /// `out` is the terminal.
  explicit Pager(std::ostream* out) : out_(*out) {}
  ~Pager() override;

  /// Prints the buffered output, or waits for the pager to exit.
  void Finish();

 private:
  int_type overflow(int_type character) override;
  std::streamsize xsputn(const char* text, std::streamsize size) override;

  /// Returns false if no pager can be started.
  bool Start();
  bool Write(std::string_view text) const;

  std::ostream& out_;
  std::string held_;
  int lines_ = 0;
  enum class To : uint8_t { kUndecided, kTerminal, kPager };
  To to_ = To::kUndecided;
  int pipe_ = -1;
  pid_t child_ = 0;
};

}  // namespace kvorum::ctl
