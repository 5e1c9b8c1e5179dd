#include "store/reads/watch_stream.h"

#include <algorithm>
#include <utility>

#include "base/planted_bug.h"
#include "base/status.h"
#include "store/auth/errors.h"

namespace kvorum::reads {

absl::StatusOr<int64_t> WatchStream::Watch(int64_t watch_id, mvcc::WatchSpec spec) {
  // A negative start revision creates no watcher.
  if (users_.enabled() && spec.start_revision >= 0) {
    KVORUM_ASSIGN_OR_RETURN(caller_, identify_());
    const std::string_view key = spec.key.empty() ? std::string_view("\0", 1) : std::string_view(spec.key);
    KVORUM_RETURN_IF_ERROR(users_.CheckRange(caller_, auth::Access::kRead, key, spec.end));
  }
  return stream_->Watch(watch_id, std::move(spec));
}

WatchStream::Taken WatchStream::Take(size_t max_bytes, bool hold) {
  Taken taken;
  taken.batches = stream_->Take(max_bytes, hold);
  // Checked after Take, because the events may be newer than the revocation of a permission.
  if (users_.state() != checked_at_ && !IsPlanted(PlantedBug::kWatchKeepsRight)) CancelForbidden(&taken);
  return taken;
}

void WatchStream::CancelForbidden(Taken* taken) {
  checked_at_ = users_.state();
  if (!users_.enabled()) return;
  if (caller_.user.empty()) caller_ = identify_().value_or(auth::Identity());
  // A watch survives the expiry of the token, but not a password change.
  const bool logged_out = caller_.by_token && !users_.CheckLogin(caller_).ok();
  taken->forbidden = stream_->CancelUnless([&](const mvcc::KeyRange& range) {
    const auth::Caller now{.user = caller_.user, .revision = caller_.user.empty() ? 0 : users_.revision()};
    absl::Status allowed = users_.CheckRange(now, auth::Access::kRead, range.key, range.end);
    if (allowed.ok() && logged_out) allowed = auth::InvalidTokenError();
    if (!allowed.ok()) taken->why = allowed;
    return allowed.ok();
  });
  std::erase_if(taken->batches, [taken](const mvcc::WatchBatch& batch) {
    return std::binary_search(taken->forbidden.begin(), taken->forbidden.end(), batch.watch_id);
  });
}

}  // namespace kvorum::reads
