#include "node/recovery/identity_record.h"

#include <algorithm>
#include <functional>

#include "base/check.h"
#include "node/recovery/forced_start.h"

namespace kvorum::recovery {
namespace {

bool MayFollow(IdentityRecord::Stage before, IdentityRecord::Stage after, bool is_forced) {
  // Stages may be skipped: a machine that has run without an identity file starts at kMember.
  return after >= before ||
         (before == IdentityRecord::Stage::kRemoved && after == IdentityRecord::Stage::kMember && is_forced);
}

bool MayFollow(Repair::Stage before, Repair::Stage after) {
  using enum Repair::Stage;
  if (after == before || after == kDetected) return true;
  if (before == kDetected) return true;  // the files may be intact, or the newest
  return (before == kDecided && after == kResyncing) || (before == kResyncing && after == kDone) ||
         (before == kDone && after == kNone);
}

void AddLatest(std::vector<uint64_t>& histories, uint64_t history) {
  constexpr size_t kMaxHistories = 16;
  if (histories.size() >= kMaxHistories) histories.erase(histories.begin());
  histories.push_back(history);
}

}  // namespace

bool Peers::has_voter() const {
  return std::ranges::any_of(others, [](const auto& other) { return other.second.votes; });
}

void IdentityRecord::CompleteForcedStart(const identity::HistoryId& forced) {
  if (history.parent != 0 && history.parent != forced.parent) AddLatest(ancestors, history.parent);
  history = forced;
  is_forcing = false;
  StopYielding();
}

bool IdentityRecord::HasServedBeside(uint64_t forced_history) const {
  return std::ranges::any_of(served_beside, std::bind_front(&IsSameForcedStart, forced_history));
}

void IdentityRecord::ServeBeside(uint64_t forced_history) {
  if (!HasServedBeside(forced_history)) AddLatest(served_beside, forced_history);
}

void CheckStep(const IdentityRecord& before, const IdentityRecord& after) {
  if (after.id != before.id && before.id != MemberId(0)) {
    KVORUM_CHECK(before.stage == IdentityRecord::Stage::kEmpty || (!after.peers && after.repair == Repair()),
                 "member {:x} inherits from {:x}", after.id.value(), before.id.value());
    return;
  }
  const bool is_forced = after.history.value != before.history.value && after.history.source.empty();
  const bool descends = after.history.parent == before.history.value ||
                        (after.history.parent == before.history.parent && before.history.parent != 0);
  KVORUM_CHECK(!before.history.is_committed() || after.history.value == before.history.value ||
                   (is_forced && descends),
               "history {:x} is forgotten", before.history.value);
  KVORUM_CHECK(MayFollow(before.stage, after.stage, is_forced), "stage {} follows {}",
               static_cast<int>(after.stage), static_cast<int>(before.stage));
  KVORUM_CHECK(MayFollow(before.repair.stage, after.repair.stage), "stage {} of a repair follows {}",
               static_cast<int>(after.repair.stage), static_cast<int>(before.repair.stage));
  if (after.cluster != before.cluster && before.cluster != ClusterId(0)) {
    KVORUM_CHECK(before.stage == IdentityRecord::Stage::kEmpty && after.cluster != ClusterId(0),
                 "cluster {:x} is forgotten", before.cluster.value());
    return;
  }
  const bool has_recovered = after.repair.last.count > before.repair.last.count;
  if (after.repair.stage == Repair::Stage::kNone) return;
  KVORUM_CHECK(after.repair.term >= before.repair.term, "the term falls");
  KVORUM_CHECK(after.repair.min_log_end >= before.repair.min_log_end || has_recovered, "the log's end falls");
}

}  // namespace kvorum::recovery
