#include "operations/bootstrap/raise.h"

#include <algorithm>
#include <chrono>

#include "base/status.h"
#include "store/auth/store.h"
#include "store/mvcc/record_format.h"

namespace kvorum::bootstrap {

Raise Raise::ByTime(const Clock& clock) {
  constexpr std::chrono::sys_days kEpoch = std::chrono::year(2026) / 1 / 1;
  const int64_t steps = (clock.WallNow() - kEpoch) / std::chrono::microseconds(10);
  return {.amount = kDefaultAmount, .floor = static_cast<uint64_t>(std::max<int64_t>(steps, 0))};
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
