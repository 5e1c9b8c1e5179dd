#pragma once

#include <string>
#include <string_view>

namespace kvorum::manual {

/// Builds a man page in troff, from top to bottom. The methods take plain text, and escape as necessary.
class ManPage {
 public:
  /// `section` 1 is for programs, 5 for files.
  ManPage(std::string_view name, int section, std::string_view summary);

  ManPage& Section(std::string_view title);
  ManPage& Subsection(std::string_view title);
  ManPage& Paragraph(std::string_view text);
  /// A term such as --name, a placeholder for the value, and a description.
  ManPage& Item(std::string_view term, std::string_view value, std::string_view text);
  /// Preformatted lines.
  ManPage& Example(std::string_view lines);

  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

}  // namespace kvorum::manual
