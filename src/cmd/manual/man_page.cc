#include "cmd/manual/man_page.h"

#include "absl/strings/ascii.h"
#include "base/version.h"
#include "fmt/format.h"

namespace kvorum::manual {
namespace {

/// troff interprets a backslash anywhere, and a dot or a quote at the start of a line. A bare '-' becomes a
/// hyphen, which cannot be pasted into a shell.
std::string Escaped(std::string_view text) {
  std::string out;
  bool begins_line = true;
  for (const char c : text) {
    if (begins_line && (c == '.' || c == '\'')) out += "\\&";
    begins_line = c == '\n';
    if (c == '\\') {
      out += "\\e";
    } else if (c == '-') {
      out += "\\-";
    } else if (c == '\'') {
      out += "\\(aq";
    } else {
      out += c;
    }
  }
  return out;
}

}  // namespace

ManPage::ManPage(std::string_view name, int section, std::string_view summary) {
  text_ = fmt::format(".TH {} {} \"\" \"Kvorum {}\" \"Kvorum\"\n.nh\n.SH NAME\n{} \\- {}\n",
                      absl::AsciiStrToUpper(std::string(name)), section, kKvorumVersion, Escaped(name),
                      Escaped(summary));
}

ManPage& ManPage::Section(std::string_view title) {
  text_ += fmt::format(".SH {}\n", absl::AsciiStrToUpper(std::string(title)));
  return *this;
}

ManPage& ManPage::Subsection(std::string_view title) {
  text_ += fmt::format(".SS {}\n", Escaped(title));
  return *this;
}

ManPage& ManPage::Paragraph(std::string_view text) {
  text_ += fmt::format(".PP\n{}\n", Escaped(text));
  return *this;
}

ManPage& ManPage::Item(std::string_view term, std::string_view value, std::string_view text) {
  text_ += fmt::format(".TP\n\\fB{}\\fR{}\n{}\n", Escaped(term),
                       value.empty() ? "" : fmt::format(" \\fI{}\\fR", Escaped(value)), Escaped(text));
  return *this;
}

ManPage& ManPage::Example(std::string_view lines) {
  text_ += fmt::format(".PP\n.nf\n.RS 4\n{}\n.RE\n.fi\n", Escaped(lines));
  return *this;
}

}  // namespace kvorum::manual
