#pragma once

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"

namespace kvorum::backend {

/// Records in the database's format version that the WAL may have compressed entries, so that earlier
/// releases refuse the file. The mark survives Defragment and Replace. The base class is for databases
/// without a file. Thread-safe.
class CompressedWalMark {
 public:
  virtual ~CompressedWalMark() = default;

  virtual bool is_set() const { return false; }
  /// Sets or clears the mark durably. `done` may run on another thread.
  virtual void Set(bool /*is_marked*/, absl::AnyInvocable<void(absl::Status)> done) {
    done(absl::OkStatus());
  }
};

}  // namespace kvorum::backend
