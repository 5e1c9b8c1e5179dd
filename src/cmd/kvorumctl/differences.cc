#include "cmd/kvorumctl/differences.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

#include "absl/strings/str_split.h"
#include "cmd/cli/readable.h"
#include "cmd/cli/terminal.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

using TextLines = std::span<const std::string>;

constexpr size_t kContextLines = 2;
/// Above this many pairs of lines, the whole changed part is shown as replaced.
constexpr size_t kMaxComparisons = 16 << 20;

struct Edit {
  char sign = ' ';
  const std::string* line = nullptr;
};

/// By the longest common subsequence.
void AddEdits(TextLines a, TextLines b, std::vector<Edit>* edits) {
  size_t i = 0;
  size_t j = 0;
  if (a.size() * b.size() <= kMaxComparisons) {
    const size_t width = b.size() + 1;
    std::vector<uint16_t> common((a.size() + 1) * width);
    const auto at = [&](size_t row, size_t column) -> uint16_t& { return common[row * width + column]; };
    for (size_t row = a.size(); row-- > 0;) {
      for (size_t column = b.size(); column-- > 0;)
        at(row, column) = a[row] == b[column] ? at(row + 1, column + 1) + 1
                                              : std::max(at(row + 1, column), at(row, column + 1));
    }
    while (i < a.size() && j < b.size()) {
      const char sign = a[i] == b[j] ? ' ' : at(i + 1, j) >= at(i, j + 1) ? '-' : '+';
      edits->push_back({sign, sign == '+' ? &b[j] : &a[i]});
      if (sign != '+') ++i;
      if (sign != '-') ++j;
    }
  }
  for (const std::string& line : a.subspan(i)) edits->push_back({'-', &line});
  for (const std::string& line : b.subspan(j)) edits->push_back({'+', &line});
}

std::vector<Edit> EditsOf(TextLines a, TextLines b) {
  const auto head = static_cast<size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
  size_t tail = 0;
  while (head + tail < std::min(a.size(), b.size()) && a[a.size() - 1 - tail] == b[b.size() - 1 - tail])
    ++tail;
  std::vector<Edit> edits;
  for (const std::string& line : a.first(head)) edits.push_back({' ', &line});
  AddEdits(a.subspan(head, a.size() - head - tail), b.subspan(head, b.size() - head - tail), &edits);
  for (const std::string& line : a.last(tail)) edits.push_back({' ', &line});
  return edits;
}

}  // namespace

std::optional<std::string> LineDifferences(std::string_view before, std::string_view after) {
  const std::vector<std::string> a = absl::StrSplit(cli::ReadableValue(before, cli::Colors::kNo), '\n');
  const std::vector<std::string> b = absl::StrSplit(cli::ReadableValue(after, cli::Colors::kNo), '\n');
  if (a == b || (a.size() == 1 && b.size() == 1)) return std::nullopt;
  const std::vector<Edit> edits = EditsOf(a, b);
  std::string text;
  size_t number = 1;  // in `after`
  bool was_near = false;
  for (size_t i = 0; i < edits.size(); ++i) {
    const size_t first = i - std::min(i, kContextLines);
    const auto around =
        std::span(edits).subspan(first, std::min(i + kContextLines + 1, edits.size()) - first);
    const bool is_near = std::ranges::any_of(around, [](const Edit& edit) { return edit.sign != ' '; });
    if (is_near && !was_near) text += fmt::format("@@ line {}\n", number);
    if (is_near) text += fmt::format("{}   {}\n", edits[i].sign, *edits[i].line);
    if (edits[i].sign != '-') ++number;
    was_near = is_near;
  }
  return text;
}

std::string Colored(std::string_view lines) {
  static const bool is_terminal = cli::IsTerminal(1);
  if (!is_terminal) return std::string(lines);
  std::string text;
  for (const absl::string_view piece :
       absl::StrSplit(absl::string_view(lines.data(), lines.size()), '\n', absl::SkipEmpty())) {
    const std::string_view line(piece.data(), piece.size());
    const bool has_color = line[0] == '-' || line[0] == '+';
    text += has_color ? fmt::format("\x1b[{}m{}\x1b[0m\n", line[0] == '-' ? 31 : 32, line)
                      : fmt::format("{}\n", line);
  }
  return text;
}

}  // namespace kvorum::ctl
