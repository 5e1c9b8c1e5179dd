#include "operations/archive/reader/verify.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/status.h"
#include "fmt/format.h"
#include "operations/archive/format/base_backup.h"
#include "operations/archive/reader/log_reader.h"
#include "operations/archive/reader/uncertain_v2_writes.h"

namespace kvorum::archive {
namespace {

class Verifier {
 public:
  Verifier(Target* target, Timeline* timeline)
      : target_(*target), head_(timeline->head), catalog_(timeline->catalog), last_(timeline->LastIndex()) {}

  absl::StatusOr<std::vector<std::string>> Run() {
    // Pruning removes the head first, so a missing head is not a problem.
    if (catalog_.has_head && !head_.has_to() &&
        ConditionOf(target_.Read(NameOfHead(catalog_)).status()) != Condition::kMissing)
      problems_.emplace_back(
          "the timeline's head object is corrupt, so the timeline's branch point and end are unknown");
    for (const BaseBackup& base : std::vector<BaseBackup>(catalog_.bases))
      KVORUM_RETURN_IF_ERROR(CheckBase(base));
    if (bases_.empty()) problems_.emplace_back("there is no complete base backup");
    for (const LogPiece& piece : catalog_.log) wanted_.insert(piece.last.index);
    uint64_t reached = 0;
    for (const BaseInfo& base : bases_) {
      if (base.copy.at.index <= reached) {
        CheckLink(base.tip.link, "the base backup");
        continue;
      }
      KVORUM_ASSIGN_OR_RETURN(reached, CheckLogFrom(base));
    }
    KVORUM_RETURN_IF_ERROR(CheckOverlaps());
    if (std::string warning = uncertain_v2_writes_.Text(); !warning.empty())
      problems_.push_back(std::move(warning));
    return std::move(problems_);
  }

 private:
  /// Records a problem, unless `base` has been pruned since the listing.
  absl::Status ReportProblem(const BaseBackup& base, const absl::Status& status, std::string_view subject) {
    if (!IsLost(status)) return status;
    KVORUM_ASSIGN_OR_RETURN(const bool is_pruned, WasPruned(target_, catalog_, base.at.index));
    if (is_pruned) {
      catalog_.Erase(base.folder);
    } else {
      problems_.push_back(fmt::format("{}{}", subject, status));
    }
    return absl::OkStatus();
  }

  absl::Status CheckBase(const BaseBackup& copy) {
    absl::StatusOr<BaseInfo> base = ReadBaseInfo(target_, catalog_.cluster, copy);
    const auto take = [](backend::Bucket, std::string_view, std::string_view) { return absl::OkStatus(); };
    const absl::Status status = base.ok() ? ReadRecords(target_, copy, take) : base.status();
    // The writer has replaced this backup, and its point can be reached from an earlier backup.
    if (IsLost(status) && !bases_.empty() && std::ranges::contains(head_.damaged(), copy.folder))
      return absl::OkStatus();
    if (!status.ok())
      return ReportProblem(copy, status, fmt::format("the base backup at log entry {}: ", copy.at.index));
    lacks_v2_index_[copy.at.index] = LacksV2Index(*base);
    base->snapshot = {};
    wanted_.insert(copy.at.index);
    bases_.push_back(*std::move(base));
    return absl::OkStatus();
  }

  /// Returns the index of the last entry that was read.
  absl::StatusOr<uint64_t> CheckLogFrom(const BaseInfo& base) {
    links_[base.tip.link.index] = base.tip.link;
    LogReader reader(&target_, catalog_, base.tip.link, last_);
    for (;;) {
      const Link before = reader.end();
      const absl::StatusOr<std::optional<LogPart>> next = reader.Next();
      if (!next.ok()) KVORUM_RETURN_IF_ERROR(ReportProblem(base.copy, next.status(), ""));
      if (!next.ok()) return before.index;
      const std::optional<LogPart>& part = *next;
      if (!part) return before.index;
      ends_.insert(reader.end().index);
      Chain chain(before);
      for (const raft::Entry& entry : part->entries) {
        if (std::prev(lacks_v2_index_.lower_bound(entry.index.value()))->second)
          uncertain_v2_writes_.Note(entry);
        chain.Add(entry.type, entry.term, entry.data.view());
        if (wanted_.contains(entry.index.value())) links_[entry.index.value()] = chain.link();
      }
    }
  }

  void CheckLink(const Link& link, std::string_view subject) {
    const auto found = links_.find(link.index);
    if (found != links_.end() && Compare(found->second, link) == HistoryMatch::kDifferent)
      problems_.push_back(fmt::format(
          "{} at log entry {} belongs to a different history than the archived log", subject, link.index));
  }

  /// Pieces that a restore does not need may still show that two histories were written here.
  absl::Status CheckOverlaps() {
    for (const LogPiece& piece : catalog_.log) {
      if (ends_.erase(piece.last.index) > 0 || !links_.contains(piece.last.index)) continue;
      const absl::StatusOr<LogPart> part = ReadPiece(target_, catalog_.cluster, piece);
      if (!part.ok() && !IsLost(part.status())) return part.status();
      if (part.ok()) CheckLink(part->LinkAt(piece.last.index), "a log piece that ends");
    }
    return absl::OkStatus();
  }

  Target& target_;
  const kvorumpb::TimelineHead& head_;
  Catalog& catalog_;
  const uint64_t last_;
  std::vector<BaseInfo> bases_;     ///< the readable base backups
  std::set<uint64_t> wanted_;       ///< the indexes at which a piece or a base backup ends
  std::map<uint64_t, Link> links_;  ///< the links of the log that was read, at the indexes in wanted_
  std::set<uint64_t> ends_;         ///< last indexes of the pieces that were read
  std::map<uint64_t, bool> lacks_v2_index_{{0, false}};  ///< by the index of each readable base backup
  UncertainV2Writes uncertain_v2_writes_;
  std::vector<std::string> problems_;
};

}  // namespace

absl::StatusOr<std::vector<std::string>> Verify(Target& target, Timeline* timeline) {
  for (;;) {
    const bool had_backup = !timeline->catalog.bases.empty();
    absl::StatusOr<std::vector<std::string>> problems = Verifier(&target, timeline).Run();
    if (!problems.ok() || !had_backup || !timeline->catalog.bases.empty()) return problems;
    // All that was listed has been pruned.
    KVORUM_ASSIGN_OR_RETURN(Catalog now,
                            ReadCatalog(target, timeline->catalog.cluster, timeline->catalog.timeline));
    KVORUM_ASSIGN_OR_RETURN(*timeline, ReadTimeline(target, std::move(now)));
    if (timeline->catalog.bases.empty()) return std::vector<std::string>();
  }
}

}  // namespace kvorum::archive
