#include "operations/bootstrap/raise.h"

#include <chrono>

#include "absl/time/time.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "fmt/format.h"
#include "store/auth/store.h"
#include "store/mvcc/record_format.h"

namespace kvorum::bootstrap {

absl::StatusOr<Raise> Raise::ByTime(const Clock& clock, int64_t archived) {
  constexpr uint64_t kAmount = 1'000'000'000;
  using Step = std::chrono::duration<int64_t, std::ratio<1, 100'000>>;
  constexpr std::chrono::sys_days kEpoch = std::chrono::year(2026) / 1 / 1;
  // No clock can show a time before this release. From 10^14 on, Lua prints numbers with an exponent.
  constexpr std::chrono::sys_days kEarliest = std::chrono::year(2027) / 1 / 1;
  constexpr std::chrono::sys_days kLatest = std::chrono::year(2057) / 1 / 1;
  static_assert(Step(kLatest - kEpoch).count() < 99'000'000'000'000);
  const WallTime now = clock.WallNow();
  if (now < kEarliest || now >= kLatest) {
    return absl::FailedPreconditionError(
        fmt::format("the clock of this machine shows {}, which cannot be right. Set the clock first: a "
                    "recovery takes the new revision from the time",
                    absl::FormatTime("%F", absl::FromChrono(now), absl::UTCTimeZone())));
  }
  if (IsPlanted(PlantedBug::kRaiseRepeats)) return Raise{.amount = kAmount};
  return Raise{.amount = kAmount,
               .floor = static_cast<uint64_t>(std::chrono::floor<Step>(now - kEpoch).count()),
               .archived = static_cast<uint64_t>(archived)};
}

absl::StatusOr<int64_t> RaiseRevisions(backend::Backend& database, int64_t revision, const Raise& raise,
                                       Logger& logger) {
  if (!raise) return revision;
  auth::Store users(&database, &logger);
  KVORUM_RETURN_IF_ERROR(users.Load());
  users.SkipToRevision(raise.Of(users.revision()));
  const auto raised = static_cast<int64_t>(raise.Of(static_cast<uint64_t>(revision)));
  KVORUM_LOG(logger, kInfo, "bumping latest revision", {"latest-revision", revision},
             {"bump-amount", raised - revision}, {"new-latest-revision", raised});
  database.Put(backend::Bucket::kKey, mvcc::RevisionKey({.main = raised}).view(), Bytes::Copy(""));
  return raised;
}

void MarkCompacted(backend::Backend& database, int64_t revision, Logger& logger) {
  KVORUM_LOG(logger, kInfo, "marking revision compacted", {"revision", revision});
  database.Put(backend::Bucket::kMeta, mvcc::kScheduledCompactKey,
               Bytes::Copy(mvcc::RevisionKey({.main = revision}).view()));
}

}  // namespace kvorum::bootstrap
