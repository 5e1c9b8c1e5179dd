#include "operations/archive/writer/later_writes.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <utility>

#include "absl/functional/function_ref.h"
#include "base/status.h"
#include "consensus/wal/wal.h"
#include "operations/archive/format/base_backup.h"
#include "operations/archive/writer/own_log.h"
#include "store/apply/contested.h"
#include "store/apply/entry_view.h"
#include "store/apply/v2_tree.h"
#include "store/cluster/v2_store_json.h"

namespace kvorum::archive {
namespace {

using apply::KindNumber;
using apply::RequestKind;

/// Whether the entry changes keys, leases or users. Members write the other entries by themselves.
bool IsClientWrite(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kNormal || entry.data.empty()) return false;
  const std::optional<apply::EntryView> view = apply::ParseEntry(entry.data.view());
  if (const auto v2 = apply::V2RequestOf(entry.data.view(), view))
    return v2->method != "SYNC" && v2->method != "QGET" && !apply::MembershipPutOf(*v2);
  constexpr std::array kWrites = {RequestKind::kPut, RequestKind::kDeleteRange, RequestKind::kTxn,
                                  RequestKind::kLeaseGrant, RequestKind::kLeaseRevoke};
  return view && (std::ranges::contains(kWrites, view->kind, KindNumber) || apply::ChangesUsers(view->kind));
}

/// The client URLs that the entry publishes for the member `id`, if any.
std::optional<std::vector<std::string>> PublishedUrls(const raft::Entry& entry, MemberId id) {
  if (entry.type != raft::EntryType::kNormal || entry.data.empty()) return std::nullopt;
  const std::optional<apply::EntryView> view = apply::ParseEntry(entry.data.view());
  if (const auto v2 = apply::V2RequestOf(entry.data.view(), view)) {
    if (apply::MembershipPutOf(*v2).value_or(apply::V2MembershipPut()).attributes_of != id)
      return std::nullopt;
    return cluster::AttributesFromJson(v2->value).value_or(cluster::Member()).client_urls;
  }
  if (!view || view->kind != KindNumber(RequestKind::kClusterMemberAttrSet)) return std::nullopt;
  const std::optional<apply::MemberAttributes> published = apply::ParseMemberAttributes(view->body);
  return published && published->id == id ? std::optional(published->client_urls) : std::nullopt;
}

absl::StatusOr<std::vector<cluster::Member>> MembersIn(Target& target, const Catalog& catalog,
                                                       const BaseBackup& base) {
  KVORUM_ASSIGN_OR_RETURN(const BaseInfo info, ReadBaseInfo(target, catalog.cluster, base));
  KVORUM_ASSIGN_OR_RETURN(cluster::Roster roster, cluster::RosterFromV2StoreJson(info.snapshot.data.view()));
  return std::move(roster.members);
}

enum class Search : uint8_t { kFound, kNotFound, kIncomplete };

/// Looks at the entries after `index` in order, until one matches.
absl::StatusOr<Search> FindEntry(Target& target, const Catalog& catalog, uint64_t index,
                                 absl::FunctionRef<bool(const raft::Entry&)> matches) {
  for (const LogPiece& piece : catalog.After(index)) {
    const absl::StatusOr<LogPart> part = ReadPiece(target, catalog.cluster, piece);
    if (IsLost(part.status())) return Search::kIncomplete;
    KVORUM_RETURN_IF_ERROR(part.status());
    for (const raft::Entry& entry : part->entries) {
      if (entry.index.value() > index && matches(entry)) return Search::kFound;
    }
    index = piece.last.index;
  }
  return index < catalog.LastIndex() ? Search::kIncomplete : Search::kNotFound;
}

/// Compares the WAL of one member with the timelines of its cluster.
class Examination {
 public:
  /// Borrows `target` and `member`. `log` begins after `start`.
  Examination(Target* target, const StoppedMember* member, const wal::SnapshotRecord& start,
              wal::Recovered log)
      : target_(*target),
        member_(*member),
        log_(std::move(log)),
        first_(start.index.value() + 1),
        committed_(std::clamp(log_.hard_state.commit.value(), first_ - 1, first_ - 1 + log_.entries.size())) {
    options_.env = member->env;
    options_.wal_dir = member->wal_dir;
    own_.Skip({.index = committed_, .term = committed_ < first_ ? start.term.value() : TermAt(committed_)});
  }

  /// The newest timeline that has the member's last committed entries decides. If the archive no longer
  /// reaches back to those entries, the newest timeline of the member's history decides.
  absl::StatusOr<bool> Run(const std::vector<Catalog>& timelines) {
    if (std::ranges::none_of(timelines, [this](const Catalog& one) { return one.LastIndex() > committed_; }))
      return false;
    members_ = member_.read_members();
    std::optional<Catalog> of_same_history;
    std::vector<Timeline> newer;
    for (const Catalog& listed : std::views::reverse(timelines)) {
      absl::StatusOr<Timeline> timeline = ReadTimeline(target_, listed);
      if (IsLocked(timeline.status())) continue;
      KVORUM_RETURN_IF_ERROR(timeline.status());
      KVORUM_ASSIGN_OR_RETURN(const HistoryMatch match, Match(timeline->catalog));
      if (match == HistoryMatch::kSame) {
        KVORUM_ASSIGN_OR_RETURN(const bool was_continued, WasContinued(*timeline, newer));
        return was_continued ? true : HasLaterWrites(timeline->catalog);
      }
      newer.push_back(*timeline);
      const kvorumpb::TimelineHead& head = timeline->head;
      if (match == HistoryMatch::kUnknown && !of_same_history && member_.history != 0 &&
          head.history() == member_.history && (member_.origin.empty() || head.origin() == member_.origin))
        of_same_history = std::move(timeline->catalog);
    }
    return of_same_history ? HasLaterWrites(*of_same_history) : false;
  }

 private:
  /// 0 for an entry that was not read from the WAL.
  uint64_t TermAt(uint64_t index) const {
    return index >= first_ && index - first_ < log_.entries.size() ? log_.entries[index - first_].term.value()
                                                                   : 0;
  }
  bool IsCopy(MemberId id, const std::vector<std::string>& client_urls) const {
    if (id.value() == log_.metadata.node_id && std::ranges::is_permutation(client_urls, member_.client_urls))
      return false;
    return std::ranges::none_of(members_, [&](const cluster::Member& member) {
      return member.id == id && std::ranges::is_permutation(client_urls, member.client_urls);
    });
  }

  /// Whether the timeline `own` has ended, and an earlier start from the same data has gone on in another
  /// one.
  absl::StatusOr<bool> WasContinued(const Timeline& own, const std::vector<Timeline>& newer) {
    const int64_t revision = std::max<int64_t>(HighestRevision(std::span(&own.catalog, 1)), 1);
    for (const Timeline& child : newer) {
      const kvorumpb::TimelineHead& head = child.head;
      const bool has_history = member_.history != 0 && head.history() == member_.history;
      const bool continues =
          head.origin() == own.head.origin()
              ? has_history
              : (has_history || (member_.history != 0 && head.parent_history() == member_.history)) &&
                    ForcedRevisionOf(head.origin()) >= revision;
      if (!continues || child.catalog.bases.empty() ||
          head.parting().seen_unix_ms() < own.head.complete_unix_ms())
        continue;
      KVORUM_ASSIGN_OR_RETURN(const bool has_writes, HasWritesBeyond(target_, child, revision));
      if (!has_writes) continue;
      KVORUM_ASSIGN_OR_RETURN(const auto members,
                              MembersIn(target_, child.catalog, child.catalog.bases.front()));
      if (std::ranges::any_of(members, [this](const auto& one) { return !IsCopy(one.id, one.client_urls); }))
        return true;
    }
    return false;
  }

  absl::StatusOr<HistoryMatch> Match(const Catalog& catalog) {
    const uint64_t index = std::min(committed_, catalog.LastIndex());
    for (const LogPiece& piece : catalog.log) {
      if (piece.first > index + 1 || piece.last.index < index) continue;
      const absl::StatusOr<LogPart> part = ReadPiece(target_, catalog.cluster, piece);
      if (part.ok()) return own_.Match(part->LinkAt(index));
      if (!IsUnusable(part.status())) return part.status();
    }
    for (const BaseBackup& base : catalog.bases) {
      if (base.at.index != index) continue;
      const absl::StatusOr<BaseInfo> info = ReadBaseInfo(target_, catalog.cluster, base);
      if (info.ok()) return own_.Match(info->tip.link);
      if (!IsUnusable(info.status())) return info.status();
    }
    return HistoryMatch::kUnknown;
  }

  absl::StatusOr<bool> HasLaterWrites(const Catalog& catalog) {
    const MemberId id(log_.metadata.node_id);
    bool is_by_copy = false;
    const auto is_lacking = [&](const raft::Entry& entry) {
      if (const auto urls = PublishedUrls(entry, id)) is_by_copy = IsCopy(id, *urls);
      return !is_by_copy && entry.term.value() != TermAt(entry.index.value()) && IsClientWrite(entry);
    };
    KVORUM_ASSIGN_OR_RETURN(const Search search, FindEntry(target_, catalog, committed_, is_lacking));
    if (search != Search::kIncomplete) return search == Search::kFound;
    // The entries are unknown, but a later base backup shows the URLs under which the member has run.
    if (catalog.LastIndex() < first_ + log_.entries.size()) return false;
    if (catalog.bases.empty() || catalog.bases.back().at.index <= committed_) return !is_by_copy;
    KVORUM_ASSIGN_OR_RETURN(const auto members, MembersIn(target_, catalog, catalog.bases.back()));
    const auto self = std::ranges::find(members, id, &cluster::Member::id);
    return self == members.end() || !IsCopy(id, self->client_urls);
  }

  Target& target_;
  const StoppedMember& member_;
  const wal::Recovered log_;
  const uint64_t first_;
  const uint64_t committed_;
  std::vector<cluster::Member> members_;
  ArchiverOptions options_;
  OwnLog own_{&options_};
};

}  // namespace

absl::Status FindLaterWrites(Target& target, const StoppedMember& member, Testimony& testimony) {
  const wal::Options options{.env = member.env};
  KVORUM_ASSIGN_OR_RETURN(const std::vector<wal::SnapshotRecord> snapshots,
                          wal::ValidSnapshots(member.wal_dir, options));
  if (snapshots.empty()) return absl::DataLossError("the beginning of the WAL is missing");
  const wal::SnapshotRecord& start = *std::ranges::max_element(snapshots, {}, &wal::SnapshotRecord::index);
  KVORUM_ASSIGN_OR_RETURN(wal::Recovered log,
                          wal::ReadOnly(member.wal_dir, start, options, wal::EntryData::kLeaveOnDisk));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Catalog> timelines,
                          ReadCatalogs(target, ClusterId(log.metadata.cluster_id)));
  for (const Catalog& timeline : timelines) {
    if (!timeline.empty()) testimony.last_revision = HighestRevision(std::span(&timeline, 1));
  }
  KVORUM_ASSIGN_OR_RETURN(testimony.has_later_writes,
                          Examination(&target, &member, start, std::move(log)).Run(timelines));
  return absl::OkStatus();
}

absl::StatusOr<bool> HasWritesAfter(Target& target, const Catalog& catalog, uint64_t index) {
  KVORUM_ASSIGN_OR_RETURN(const Search search, FindEntry(target, catalog, index, IsClientWrite));
  return search != Search::kNotFound;
}

absl::StatusOr<bool> HasWritesBeyond(Target& target, const Timeline& timeline, int64_t revision) {
  const Catalog& catalog = timeline.catalog;
  const int64_t highest = HighestRevision(std::span(&catalog, 1));
  if (catalog.bases.empty() || highest != RaisedRevisionOf(timeline.head.origin())) return highest > revision;
  if (ForcedRevisionOf(timeline.head.origin()) > revision) return true;
  return HasWritesAfter(target, catalog, catalog.bases.front().at.index);  // leases and users
}

int64_t HighestRevision(std::span<const Catalog> timelines) {
  int64_t highest = 0;
  for (const Catalog& catalog : timelines) {
    for (const BaseBackup& base : catalog.bases) highest = std::max(highest, base.at.revision);
    for (const LogPiece& piece : catalog.log) highest = std::max(highest, piece.last.revision);
  }
  return highest;
}

absl::StatusOr<int64_t> HighestRevision(Target& target) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Catalog> timelines, ReadCatalogs(target));
  return HighestRevision(timelines);
}

}  // namespace kvorum::archive
