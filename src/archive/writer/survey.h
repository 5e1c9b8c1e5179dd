#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "archive/format/timeline.h"
#include "archive/writer/own_log.h"

namespace kvorum::archive {

/// Finds the timeline that a member's log continues, in one listing of the archive.
class Survey {
 public:
  /// Who asks.
  struct Member {
    ClusterId cluster;
    std::string origin;  ///< see ArchiverOptions
    bool writes = false;
    bool has_majority = false;  ///< lately
    bool is_alone = false;
    int64_t now_ms = 0;
  };
  /// Borrows `target` and `log`.
  static absl::StatusOr<Survey> Begin(Target* target, OwnLog* log, Member member);

  enum class Verdict : uint8_t {
    kOwn,      ///< timeline() is the one, and ends at end()
    kAsk,      ///< it reaches beyond this log: either the member lags, or it is of another history
    kLater,    ///< the member lags behind timeline()
    kNone,     ///< all are of other histories, or superseded
    kUnknown,  ///< none is known to be the one, but this log does not reach back to the end of the newest
  };
  /// `committed`: an index that the cluster had not gone beyond when the survey began; 0: not known. May be
  /// called again, but not after kOwn.
  absl::StatusOr<Verdict> Judge(uint64_t committed);
  Timeline& timeline() { return timeline_; }
  const Tip& end() const { return end_; }

  bool has_timelines() const { return highest_.has_value(); }
  /// Changes as long as somebody writes.
  uint64_t bytes() const;
  size_t objects() const;
  /// A new timeline for this log, without its tag. After kNone and kUnknown.
  absl::StatusOr<Timeline> Fork();

 private:
  Survey(Target* target, OwnLog* log, Member member)
      : target_(target), log_(log), member_(std::move(member)) {}

  /// Of the end of timeline(). REQUIRES: it is not beyond this log
  Kinship KinshipOfEnd();
  /// False if nothing of it can be read.
  absl::StatusOr<bool> Open(const Catalog& catalog);
  bool IsSilent(const Timeline& timeline) const;
  void NoteThatOlderOnesHaveEnded();
  absl::StatusOr<std::optional<Position>> LastCommon(const Catalog& catalog);

  Target* target_;
  OwnLog* log_;
  Member member_;
  int64_t seen_ms_ = 0;                ///< see kvorumpb::Parting
  std::vector<Catalog> catalogs_;      ///< newest first
  std::optional<TimelineId> highest_;  ///< which a restore would take
  size_t judged_ = 0;
  bool is_open_ = false;
  Timeline timeline_;
  Tip end_;
  Timeline newest_;                 ///< of those that can be read
  std::optional<Kinship> kinship_;  ///< of that one
};

}  // namespace kvorum::archive
