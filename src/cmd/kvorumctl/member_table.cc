#include "cmd/kvorumctl/member_table.h"

#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "cmd/cli/output.h"
#include "cmd/cli/paragraph.h"
#include "cmd/cli/terminal.h"
#include "cmd/kvorumctl/session.h"
#include "fmt/format.h"
#include "node/health/summary.h"

namespace kvorum::ctl {
namespace {

using health::MemberState;

/// The table shows these states as "unhealthy". The lines below the table give the exact state.
bool IsUnhealthy(MemberState state) {
  switch (state) {
    case MemberState::kLagging:
    case MemberState::kPartitioned:
    case MemberState::kStalled:
    case MemberState::kCorrupt:
    case MemberState::kResyncing:
      return true;
    case MemberState::kHealthy:
    case MemberState::kCatchingUp:
    case MemberState::kWaiting:
    case MemberState::kUnreachable:
      break;
  }
  return false;
}

std::string SizeCell(std::optional<int64_t> bytes) {
  return bytes ? cli::HumanBytes(static_cast<uint64_t>(*bytes)) : "";
}

/// A table's cells, with the headings as the first row.
class Columns {
 public:
  explicit Columns(Rows rows) : rows_(std::move(rows)) {}

  /// The different values in a column.
  std::set<std::string> ValuesOf(std::string_view heading) const {
    std::set<std::string> values;
    for (const std::vector<std::string>& row : std::span(rows_).subspan(1))
      values.insert(row[IndexOf(heading)]);
    return values;
  }
  void Remove(std::string_view heading) {
    const size_t index = IndexOf(heading);
    if (index == rows_.front().size()) return;
    for (std::vector<std::string>& row : rows_) row.erase(row.begin() + static_cast<ptrdiff_t>(index));
  }
  /// With the borders.
  size_t width() const {
    size_t total = 1;
    for (size_t i = 0; i < rows_.front().size(); ++i) {
      size_t widest = 0;
      for (const std::vector<std::string>& row : rows_)
        widest = std::max(widest, cli::Width(cli::Shown(row[i])));
      total += widest + 3;
    }
    return total;
  }
  std::string Text() const { return Table(rows_.front(), {rows_.begin() + 1, rows_.end()}); }

 private:
  size_t IndexOf(std::string_view heading) const {
    return static_cast<size_t>(std::ranges::find(rows_.front(), heading) - rows_.front().begin());
  }

  Rows rows_;
};

Columns AllColumns(const health::ClusterHealth& health) {
  Rows rows = {{"name", "id", "role", "zone", "state", "may stop", "release", "database", "free disk"}};
  for (const health::MemberHealth* member : health::ByName(health)) {
    const MemberState state = health::StateOf(health, *member);
    const std::optional<health::Report>& report = member->report;
    rows.push_back(
        {member->name, fmt::format("{:x}", member->id.value()), std::string(health::RoleOf(health, *member)),
         member->profile().zone, std::string(IsUnhealthy(state) ? "unhealthy" : health::Describe(state)),
         health.MayStop(*member) ? "yes" : "no", health::ReleaseName(*member),
         report ? SizeCell(report->database_bytes) : "", report ? SizeCell(report->disks.free_bytes) : ""});
  }
  return Columns(std::move(rows));
}

}  // namespace

std::string MemberTable(const health::ClusterHealth& health) {
  constexpr int kUsualWidth = 80;
  Columns columns = AllColumns(health);
  const std::set<std::string> names = columns.ValuesOf("name");
  const std::set<std::string> releases = columns.ValuesOf("release");
  const bool has_one_release = releases.size() == 1 && !releases.contains("");
  if (has_one_release) columns.Remove("release");
  for (const std::string_view heading : {"zone", "free disk"}) {
    if (columns.ValuesOf(heading) == std::set<std::string>{""}) columns.Remove(heading);
  }
  // Commands accept a member's name, and the problems cover the disks and differing releases.
  const bool needs_ids = names.size() < health.members.size() || names.contains("");
  const auto width = static_cast<size_t>(std::max(cli::TerminalWidth(), kUsualWidth));
  for (const std::string_view heading : {"id", "free disk", "database", "release", "zone"}) {
    if (columns.width() > width && !(heading == "id" && needs_ids)) columns.Remove(heading);
  }
  return columns.Text() +
         (has_one_release ? cli::Paragraph("All members run " + *releases.begin() + ".") + "\n" : "");
}

}  // namespace kvorum::ctl
