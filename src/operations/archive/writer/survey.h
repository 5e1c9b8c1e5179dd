#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "operations/archive/format/timeline.h"
#include "operations/archive/writer/own_log.h"

namespace kvorum::archive {

/// Finds the timeline that a member's log continues, in one listing of the archive.
class Survey {
 public:
  /// The member that runs the survey.
  struct Member {
    ClusterId cluster;
    std::string origin;  ///< see ArchiverOptions
    identity::HistoryId history{};
    bool writes = false;
    bool has_quorum = false;  ///< a quorum was confirmed recently
    bool is_alone = false;
    int64_t now_ms = 0;
  };
  /// Borrows `target` and `log`.
  static absl::StatusOr<Survey> Begin(Target* target, OwnLog* log, Member member);

  /// Fails if no timeline has a head or a base backup that can be read back. A new archive must not hide a
  /// volume that is not mounted.
  absl::Status CheckExists(std::string_view place) const;

  enum class Verdict : uint8_t {
    kOwn,               ///< this log continues timeline(), which ends at end()
    kNeedsCommitIndex,  ///< timeline() ends beyond this log: the member lags, or the history differs
    kLagging,           ///< the member lags behind timeline()
    kNone,              ///< all timelines have a different history, or are superseded
    kUnknown,           ///< no timeline matches, but this log no longer reaches back to the end of the newest
  };
  /// `committed` is an upper bound on the cluster's commit index at the start of the survey, or 0 if unknown.
  /// Evaluate may be called again, except after kOwn.
  absl::StatusOr<Verdict> Evaluate(uint64_t committed);
  Timeline& timeline() { return timeline_; }
  const Tip& end() const { return end_; }

  bool has_timelines() const { return highest_.has_value(); }
  /// The total size of the listed objects, which keeps changing while any member writes.
  uint64_t bytes() const;
  size_t objects() const;
  /// Returns a new timeline for this log, still without a tag. REQUIRES: Evaluate returned kNone or kUnknown
  absl::StatusOr<Timeline> Fork();

 private:
  Survey(Target* target, OwnLog* log, Member member)
      : target_(target), log_(log), member_(std::move(member)) {}

  /// Compares the end of timeline() with this log. REQUIRES: the end is not beyond this log
  HistoryMatch MatchEnd();
  /// Returns false if no object of the timeline is readable.
  absl::StatusOr<bool> Open(const Catalog& catalog);
  bool IsInactive(const Timeline& timeline) const;
  void RecordEndOfOlderTimelines();
  /// The default retention of the next timeline; 0 unless the archive is new or known to have one.
  int64_t DefaultKeepMs() const;
  absl::StatusOr<std::optional<Position>> LastCommon(const Catalog& catalog);
  /// Whether the member has the history of `head`, or was forced from that history.
  bool IsOfOwnHistory(const kvorumpb::TimelineHead& head) const;
  /// Whether this cluster, or a copy of a member, has taken writes on other data. A restore does not count.
  absl::StatusOr<bool> HasServedFrom(const Timeline& other);
  /// Whether `next` lacks writes of the newest timeline without an operator's decision, such as a restore.
  absl::StatusOr<bool> LacksWrites(const kvorumpb::TimelineHead& next);

  Target* target_;
  OwnLog* log_;
  Member member_;
  int64_t seen_ms_ = 0;                ///< see kvorumpb::Parting
  std::vector<Catalog> catalogs_;      ///< newest first
  std::optional<TimelineId> highest_;  ///< the timeline that a restore would choose
  size_t evaluated_ = 0;
  bool is_open_ = false;
  bool all_have_default_ = true;  ///< each opened timeline has a default retention
  Timeline timeline_;
  Tip end_;
  Timeline newest_;                           ///< the newest readable timeline
  std::optional<Timeline> superseded_;        ///< a newer timeline, if the fork only gets a higher number
  std::optional<HistoryMatch> newest_match_;  ///< how newest_ relates to this log
};

}  // namespace kvorum::archive
