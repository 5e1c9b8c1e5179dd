#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/auth/store.h"
#include "store/mvcc/store.h"

namespace kvorum::reads {

/// The watchers of one client. Checks permissions when a watcher is created, and whenever users or
/// permissions change. Not thread-safe.
class WatchStream {
 public:
  /// Returns the client's current identity. Errors: those of auth/errors.h.
  using Identify = std::function<absl::StatusOr<auth::Identity>()>;

  /// Borrows the store and the users. `ready`: see mvcc::WatchHub::NewStream.
  WatchStream(mvcc::Store* store, const auth::Store* users, Identify identify,
              absl::AnyInvocable<void()> ready)
      : users_(*users),
        identify_(std::move(identify)),
        stream_(store->watch_hub().NewStream(std::move(ready))) {}

  /// As mvcc::WatchStream::Watch. Further errors: those of auth/errors.h.
  absl::StatusOr<int64_t> Watch(int64_t watch_id, mvcc::WatchSpec spec);
  bool Cancel(int64_t watch_id) { return stream_->Cancel(watch_id); }

  struct Taken {
    std::vector<mvcc::WatchBatch> batches;
    /// The watchers that were cancelled because the client lost read permission, and the error.
    std::vector<int64_t> forbidden;
    absl::Status why;
  };
  /// As mvcc::WatchStream::Take.
  Taken Take(size_t max_bytes, bool hold = false);

  /// The keys of each watcher.
  void VisitRanges(absl::FunctionRef<void(const mvcc::KeyRange& range)> visit) const {
    stream_->CancelUnless([visit](const mvcc::KeyRange& range) {
      visit(range);
      return true;
    });
  }
  /// Empty if the client is not authenticated.
  std::string_view user() const { return caller_.user; }

  size_t watcher_count() const { return stream_->watcher_count(); }
  int64_t SyncedRevision() { return stream_->SyncedRevision(); }
  int64_t SyncedRevision(int64_t watch_id) { return stream_->SyncedRevision(watch_id); }

 private:
  void CancelForbidden(Taken* taken);

  const auth::Store& users_;
  const Identify identify_;
  const std::unique_ptr<mvcc::WatchStream> stream_;
  auth::Identity caller_;    // as of the newest watcher
  uint64_t checked_at_ = 0;  // auth::Store::state at the last permission check
};

}  // namespace kvorum::reads
