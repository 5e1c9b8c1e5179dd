#include "cmd/cli/output.h"

#include <algorithm>
#include <numeric>

#include "absl/strings/ascii.h"
#include "fmt/format.h"

namespace kvorum::cli {

std::optional<Format> FormatFrom(std::string_view name) {
  if (name == "simple") return Format::kSimple;
  if (name == "fields") return Format::kFields;
  if (name == "json") return Format::kJson;
  if (name == "protobuf") return Format::kProtobuf;
  if (name == "table") return Format::kTable;
  return std::nullopt;
}

// Measured through fmt's padding. A Chinese character takes two cells.
size_t Width(std::string_view text) {
  const size_t padded = 2 * text.size() + 1;
  return padded - (fmt::formatted_size("{:<{}}", text, padded) - text.size());
}

std::string Wrapped(std::string_view line, size_t width) {
  if (width == 0) return std::string(line);
  std::string text;
  size_t column = 0;
  for (size_t begin = 0, end = 0; begin < line.size(); begin = end) {
    // Each word begins with the spaces before it.
    const size_t first = std::min(line.find_first_not_of(' ', begin), line.size());
    const size_t closing = line.substr(first).starts_with('`') ? line.find('`', first + 1) : first;
    end = std::min(line.find(' ', closing == std::string_view::npos ? first : closing), line.size());
    std::string_view word = line.substr(begin, end - begin);
    if (begin > 0 && column + Width(word) > width) {
      text += "\n  ";
      column = 2;
      word = line.substr(first, end - first);
    }
    text += word;
    column += Width(word);
  }
  return text;
}

namespace {

std::string Blocks(const std::vector<std::string>& names, const std::vector<std::vector<std::string>>& rows) {
  const size_t width = std::ranges::max(names, {}, &std::string::size).size();
  std::string text;
  for (const std::vector<std::string>& row : rows) {
    if (!text.empty()) text += '\n';
    for (size_t i = 0; i < names.size(); ++i) {
      if (!row[i].empty())
        text += fmt::format("{:<{}}  {}\n", absl::AsciiStrToUpper(names[i]), width, row[i]);
    }
  }
  return text;
}

struct Drawing {
  std::string_view line;
  std::string_view bar;
  std::string_view top[3];  ///< left, between columns, right
  std::string_view middle[3];
  std::string_view bottom[3];
};
constexpr Drawing kAscii = {"-", "|", {"+", "+", "+"}, {"+", "+", "+"}, {"+", "+", "+"}};
constexpr Drawing kLines = {"─", "│", {"┌", "┬", "┐"}, {"├", "┼", "┤"}, {"└", "┴", "┘"}};

std::string Rule(const std::vector<size_t>& widths, std::string_view line,
                 const std::string_view (&ends)[3]) {
  std::string text(ends[0]);
  for (size_t i = 0; i < widths.size(); ++i) {
    for (size_t cell = 0; cell < widths[i] + 2; ++cell) text += line;
    text += i + 1 < widths.size() ? ends[1] : ends[2];
  }
  return text + "\n";
}

}  // namespace

std::string TableText(const std::vector<std::string>& names,
                      const std::vector<std::vector<std::string>>& rows, Border border, size_t max_width) {
  const Drawing& drawing = border == Border::kAscii ? kAscii : kLines;
  std::vector<size_t> widths;
  for (size_t i = 0; i < names.size(); ++i) {
    widths.push_back(Width(names[i]));
    for (const std::vector<std::string>& row : rows) widths[i] = std::max(widths[i], Width(row[i]));
  }
  if (max_width != 0 && std::accumulate(widths.begin(), widths.end(), 3 * widths.size() + 1) > max_width)
    return Blocks(names, rows);
  std::string text = Rule(widths, drawing.line, drawing.top) + std::string(drawing.bar);
  for (size_t i = 0; i < names.size(); ++i) {
    const size_t space = widths[i] - Width(names[i]);
    text += fmt::format(" {}{}{} {}", std::string(space / 2, ' '), absl::AsciiStrToUpper(names[i]),
                        std::string(space - space / 2, ' '), drawing.bar);
  }
  text += "\n" + Rule(widths, drawing.line, drawing.middle);
  for (const std::vector<std::string>& row : rows) {
    text += drawing.bar;
    for (size_t i = 0; i < names.size(); ++i) {
      text += fmt::format(" {}{} {}", std::string(widths[i] - Width(row[i]), ' '), row[i], drawing.bar);
    }
    text += "\n";
  }
  return text + Rule(widths, drawing.line, drawing.bottom);
}

}  // namespace kvorum::cli
