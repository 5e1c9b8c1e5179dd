#include "operations/archive/reader/find_point.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/hex.h"
#include "base/status.h"
#include "fmt/format.h"
#include "store/apply/find_time.h"

namespace kvorum::archive {
namespace {

/// A timeline whose head is younger than this is assumed to have an active writer.
constexpr int64_t kLiveSeconds = 45;
/// Times in a head are ignored if they are further in the future than this.
constexpr int64_t kSkewSeconds = 300;

/// Finds the last entry of a given second in one range of a timeline. The names of the pieces give the
/// approximate position, and only the pieces near that position are read.
class TimeSearch {
 public:
  TimeSearch(Target* target, const Catalog& catalog, const Position& from)
      : target_(*target), cluster_(catalog.cluster), from_(from), pieces_(catalog.After(from.index)) {
    for (const LogPiece& piece : pieces_) times_[piece.last.index] = piece.last.unix_ms / 1000;
  }

  struct Found {
    std::optional<uint64_t> index;  ///< nullopt if every entry is later
    bool is_end = false;            ///< no entry is later
    int64_t unix_seconds = 0;       ///< of that entry
  };
  absl::StatusOr<Found> Run(int64_t unix_seconds, int64_t now, const FlagNames& flags) {
    for (;;) {
      std::vector<apply::Stamp> stamps;
      std::vector<uint64_t> ends;
      for (const auto& [index, time] : times_) {
        stamps.push_back({.from = static_cast<int64_t>(ends.empty() ? from_.index : ends.back()) + 1,
                          .unix_seconds = time});
        ends.push_back(index);
      }
      const apply::TimeFound found = apply::FindTime(stamps, unix_seconds, now);
      const size_t after = found.last ? *found.last + 1 : 0;
      bool has_read = false;
      for (const size_t i : {found.last.value_or(after), after, std::min(found.next, ends.size() - 1)}) {
        if (i >= ends.size()) continue;
        KVORUM_ASSIGN_OR_RETURN(const bool is_new, ReadAround(ends[i]));
        has_read = has_read || is_new;
      }
      if (has_read) continue;
      if (!found.is_certain()) {
        return absl::OutOfRangeError(
            fmt::format("the times of log entries {} to {} are unknown (the leader ran etcd or an earlier "
                        "release, or a clock jumped): use {} or {}",
                        stamps[after].from, ends[found.next - 1], flags.revision, flags.index));
      }
      if (!found.last) return Found{.index = std::nullopt, .is_end = stamps.empty()};
      return Found{.index = ends[*found.last],
                   .is_end = found.next == stamps.size(),
                   .unix_seconds = stamps[*found.last].unix_seconds};
    }
  }

  /// Whether Run used times that an earlier release recorded from the archiving member's clock.
  bool has_old_times() const { return has_old_times_; }

 private:
  /// Returns false if that piece was read before.
  absl::StatusOr<bool> ReadAround(uint64_t index) {
    const auto piece = std::ranges::lower_bound(
        pieces_, index, {}, [](const LogPiece& candidate) { return candidate.last.index; });
    if (!read_.insert(piece->name).second) return false;
    KVORUM_ASSIGN_OR_RETURN(const LogPart part, ReadPiece(target_, cluster_, *piece));
    has_old_times_ = has_old_times_ || !part.previous;
    const uint64_t before = piece == pieces_.begin() ? from_.index : (piece - 1)->last.index;
    for (const Position& mark : part.marks) {
      if (mark.index > before && mark.index <= piece->last.index) times_[mark.index] = mark.unix_ms / 1000;
    }
    return true;
  }

  Target& target_;
  const ClusterId cluster_;
  const Position from_;
  const std::vector<LogPiece> pieces_;
  std::map<uint64_t, int64_t> times_;  ///< by index: the time of the entries since the previous index
  std::set<std::string> read_;
  bool has_old_times_ = false;
};

/// Checks that no entry up to `unix_seconds` is missing, given that no entry of `range` is later than that
/// time. `last` is the time of the range's last entry.
absl::Status CheckComplete(const Timeline& timeline, const Catalog::RestorableRange& range, int64_t last,
                           int64_t unix_seconds, int64_t now, const FlagNames& flags) {
  const kvorumpb::TimelineHead& head = timeline.head;
  // The missing entries may be from the same second.
  if (range.to.index < timeline.LastIndex()) {
    return absl::OutOfRangeError(
        fmt::format("the archive has a gap after log entry {0}, {1}. To restore the last state before the "
                    "gap, use {2} {0}",
                    range.to.index, UtcText(last), flags.index));
  }
  int64_t complete = std::max(last, head.complete_unix_ms() / 1000);
  for (const BaseBackup& base : timeline.catalog.bases) {
    if (base.at.index == range.to.index) complete = std::max(complete, base.at.unix_ms / 1000);
  }
  const bool is_live = !head.is_closed() && now < complete + kLiveSeconds && complete < now + kSkewSeconds;
  // More entries from the last second may still arrive.
  if (unix_seconds < complete || (unix_seconds == complete && !is_live)) return absl::OkStatus();
  const std::string text = fmt::format(
      "timeline {0} is complete up to {1}, revision {2}; later changes may be missing. To restore its latest "
      "state, use {3} {0} and omit the time",
      timeline.catalog.timeline.Name(), UtcText(complete), range.to.revision, flags.timeline);
  return is_live ? absl::AbortedError(text) : absl::OutOfRangeError(text);
}

/// Returns nullopt if the timeline begins after the goal.
absl::StatusOr<std::optional<uint64_t>> IndexAt(Target& target, const Timeline& timeline,
                                                int64_t unix_seconds, int64_t now, const FlagNames& flags,
                                                bool* has_old_times) {
  std::vector<Catalog::RestorableRange> ranges = timeline.catalog.RestorableRanges();
  std::ranges::reverse(ranges);
  for (const Catalog::RestorableRange& range : ranges) {
    TimeSearch search(&target, timeline.catalog, range.from);
    KVORUM_ASSIGN_OR_RETURN(TimeSearch::Found found, search.Run(unix_seconds, now, flags));
    if (!found.index) {
      // Use the time of the base backup itself. Its content may be older than the timeline, and the cluster
      // may have had other data in between.
      found.unix_seconds = range.from.unix_ms / 1000;
      if (unix_seconds < found.unix_seconds) continue;
      found.index = range.from.index;
    }
    *has_old_times = search.has_old_times();
    if (found.is_end)
      KVORUM_RETURN_IF_ERROR(CheckComplete(timeline, range, found.unix_seconds, unix_seconds, now, flags));
    return found.index;
  }
  return std::nullopt;
}

/// Returns nullopt if the timeline begins after the goal.
absl::StatusOr<std::optional<Point>> FindIn(Target& target, const Timeline& timeline, Goal goal,
                                            uint64_t last, int64_t now, const FlagNames& flags) {
  bool has_old_times = false;
  if (!goal.index && !goal.revision && goal.unix_seconds) {
    KVORUM_ASSIGN_OR_RETURN(goal.index,
                            IndexAt(target, timeline, *goal.unix_seconds, now, flags, &has_old_times));
    if (!goal.index) return std::nullopt;
  }
  if (!goal.index && !goal.revision) goal.index = last;
  Point point{.timeline = timeline,
              .goal = goal,
              .last = std::min(last, goal.index.value_or(last)),
              .bases = {},
              .has_old_times = has_old_times};
  for (const BaseBackup& base : timeline.catalog.bases) {
    if (base.at.index <= point.last && (goal.index || base.at.revision <= *goal.revision))
      point.bases.insert(point.bases.begin(), base);
  }
  if (point.bases.empty()) return std::nullopt;
  return point;
}

std::string NamesOf(const std::vector<Catalog>& timelines) {
  std::vector<std::string> names;
  names.reserve(timelines.size());
  for (const Catalog& catalog : timelines) names.push_back(catalog.timeline.Name());
  return absl::StrJoin(names, ", ");
}

/// If two timelines are being written, the one with the higher number may be a forgotten test restore.
absl::Status CheckIsNewest(Target& target, const std::vector<Catalog>& timelines, const Timeline& newest,
                           int64_t now, const FlagNames& flags) {
  for (const Catalog& catalog : std::span(timelines).first(timelines.size() - 1)) {
    const absl::StatusOr<kvorumpb::TimelineHead> head = ReadHead(target, catalog);
    if (ConditionOf(head.status()) == Condition::kUnreadable) {
      return absl::UnavailableError(fmt::format(
          "cannot tell whether timeline {} is still being written, so choose a timeline with {}: {}",
          catalog.timeline.Name(), flags.timeline, head.status()));
    }
    const int64_t written = head.ok() ? head->complete_unix_ms() : 0;
    const int64_t seen =
        newest.head.has_parting() ? newest.head.parting().seen_unix_ms() : newest.LastWritten();
    if (written <= seen || written / 1000 > now + kSkewSeconds) continue;
    return absl::InvalidArgumentError(
        fmt::format("timeline {} was written after timeline {} began: choose one with {}",
                    catalog.timeline.Name(), newest.catalog.timeline.Name(), flags.timeline));
  }
  return absl::OkStatus();
}

/// Members that have lost their disks, and are started as before, begin an empty cluster with the same ID.
/// That may have happened several times, so all ancestors of the point's timeline count.
void WarnOfEmptyStart(Target& target, const std::vector<Catalog>& timelines, Point& point,
                      const FlagNames& flags) {
  for (Timeline child = point.timeline;;) {
    const kvorumpb::Parting& parting = child.head.parting();
    // A crash between a timeline's first base backup and its head leaves the parent unrecorded.
    const auto is_parent = [&](const Catalog& candidate) {
      return candidate.timeline < child.catalog.timeline &&
             (!child.head.has_parting() || candidate.timeline.Name() == parting.parent());
    };
    const auto listed = std::ranges::find_last_if(timelines, is_parent).begin();
    if (listed == timelines.end()) return;
    Timeline parent = ReadTimeline(target, *listed).value_or(Timeline{.catalog = *listed, .head = {}});
    const bool went_back = !parting.has_common() && !parting.is_gap() && !child.catalog.bases.empty() &&
                           child.catalog.bases.front().at.revision < listed->End().revision;
    if (went_back) {
      point.warning = fmt::format(
          "timeline {0} does not continue timeline {1}, which reaches revision {2}. If the cluster was "
          "started "
          "empty by mistake, use {3} {1}. For the data of timeline {4}, which reaches revision {5}, use {3} "
          "{4}",
          child.catalog.timeline.Name(), listed->timeline.Name(), listed->End().revision, flags.timeline,
          point.timeline.catalog.timeline.Name(), point.timeline.catalog.End().revision);
      // A new origin shows that somebody has restored an earlier state on purpose.
      point.needs_choice = !child.catalog.has_head || child.head.origin() == parent.head.origin();
      return;
    }
    child = std::move(parent);
  }
}

}  // namespace

absl::StatusOr<size_t> FindTimeline(const std::vector<Catalog>& timelines, const std::string& name,
                                    const FlagNames& flags) {
  const auto is_meant = [name = absl::AsciiStrToLower(name)](const Catalog& catalog) {
    return catalog.timeline.Name() == name || std::to_string(catalog.timeline.number) == name;
  };
  if (std::ranges::count_if(timelines, is_meant) == 1)
    return static_cast<size_t>(std::ranges::find_if(timelines, is_meant) - timelines.begin());
  return absl::InvalidArgumentError(fmt::format("the archive has the timelines {}: choose one with {}",
                                                NamesOf(timelines), flags.timeline));
}

std::string UtcText(int64_t unix_seconds) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixSeconds(unix_seconds), absl::UTCTimeZone());
}

absl::StatusOr<std::vector<Catalog>> FindCluster(Target& target, const std::string& cluster,
                                                 const FlagNames& flags) {
  KVORUM_ASSIGN_OR_RETURN(std::vector<Catalog> timelines, ReadCatalogs(target));
  if (timelines.empty()) return absl::NotFoundError("there is no archive at this location");
  std::set<std::string> ids;
  for (const Catalog& catalog : timelines) ids.insert(fmt::format("{:016x}", catalog.cluster.value()));
  if (cluster.empty() && ids.size() == 1) return timelines;
  std::erase_if(timelines, [id = ParseHex(cluster)](const Catalog& candidate) {
    return candidate.cluster.value() != id;
  });
  if (!timelines.empty()) return timelines;
  return absl::InvalidArgumentError(fmt::format("the archive has the clusters {}: choose one with {} ID",
                                                absl::StrJoin(ids, ", "), flags.cluster));
}

absl::StatusOr<Point> FindPoint(Target& target, std::vector<Catalog> timelines, const std::string& name,
                                const Goal& goal, int64_t now_seconds, const FlagNames& flags) {
  timelines = Existing(std::move(timelines));
  if (timelines.empty()) return absl::NotFoundError("the archive has no complete base backup");
  KVORUM_ASSIGN_OR_RETURN(const size_t chosen,
                          name.empty() ? timelines.size() - 1 : FindTimeline(timelines, name, flags));
  KVORUM_ASSIGN_OR_RETURN(Timeline timeline, ReadTimeline(target, timelines[chosen]));
  if (timeline.catalog.bases.empty()) {
    return absl::NotFoundError(
        fmt::format("timeline {} has no complete base backup{}", timeline.catalog.timeline.Name(),
                    timelines.size() > 1 ? fmt::format(": choose another with {}", flags.timeline) : ""));
  }
  if (name.empty()) KVORUM_RETURN_IF_ERROR(CheckIsNewest(target, timelines, timeline, now_seconds, flags));
  Position first = timeline.catalog.bases.front().at;
  const bool by_time = !goal.index && !goal.revision;
  uint64_t last = timeline.LastIndex();
  for (;;) {
    KVORUM_ASSIGN_OR_RETURN(std::optional<Point> point,
                            FindIn(target, timeline, goal, last, now_seconds, flags));
    if (point && name.empty()) WarnOfEmptyStart(target, timelines, *point, flags);
    if (const auto& head = timeline.head; point && name.empty() && head.has_undecided()) {
      point->warning = fmt::format(
          "timeline {0} lacks acknowledged writes of timeline {1}. For those writes, use {2} {1}. For the "
          "data "
          "that the cluster serves, use {2} {0}",
          timeline.catalog.timeline.Name(), head.undecided().timeline(), flags.timeline);
      point->needs_choice = true;
    }
    if (point && goal.unix_seconds) point->needs_choice = false;  // the cluster had that state at that time
    if (point) return *std::move(point);
    // Before the fork, the cluster had the parent timeline's data. Revisions mean the same in both timelines
    // only up to the fork, unless a recovery has raised them.
    const kvorumpb::Parting parting = timeline.head.parting();
    const auto parent = std::ranges::find(timelines, parting.parent(),
                                          [](const Catalog& candidate) { return candidate.timeline.Name(); });
    if (parent == timelines.end() || parent->timeline >= timeline.catalog.timeline) break;
    if (by_time && !name.empty()) break;
    const bool is_unambiguous =
        by_time || (!goal.index && parting.is_raised() && goal.revision <= parent->End().revision);
    if (!is_unambiguous && (!parting.has_common() || goal.index > parting.common().index())) break;
    KVORUM_ASSIGN_OR_RETURN(timeline, ReadTimeline(target, *parent));
    if (is_unambiguous && !timeline.catalog.bases.empty()) first = timeline.catalog.bases.front().at;
    last = is_unambiguous ? timeline.LastIndex() : std::min(last, parting.common().index());
  }
  return absl::OutOfRangeError(fmt::format(
      "the requested point is before the start of the archive, which begins at revision {}, log entry {}, "
      "{}{}",
      first.revision, first.index, UtcText(first.unix_ms / 1000),
      timelines.size() > 1
          ? fmt::format(". Use {} to choose among the timelines {}", flags.timeline, NamesOf(timelines))
          : ""));
}

}  // namespace kvorum::archive
