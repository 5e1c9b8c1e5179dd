#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "base/env.h"
#include "base/executor.h"
#include "base/random.h"
#include "node/member/ports.h"
#include "operations/archive/target/target.h"
#include "operations/bootstrap/bootstrap.h"

namespace kvorum::server {

/// The threads, disks and network that a member runs on: the system's, or the simulator's. The platform owns
/// all opened objects. Assembly::Open calls each Open method once, in the order of declaration.
class Platform {
 public:
  struct Threads {
    Executor* raft = nullptr;
    Executor* apply = nullptr;
    Executor* background = nullptr;
    Executor* maintenance = nullptr;
    Executor* archive = nullptr;
  };
  struct Network {
    member::PeerTransport* transport = nullptr;
    member::PeerCalls* calls = nullptr;
  };
  /// See backend::LmdbOptions.
  struct BackendHooks {
    std::function<void(const absl::Status&)> on_corruption;
    std::function<void(absl::Status)> on_failure;
  };

  virtual ~Platform() = default;

  virtual Threads threads() = 0;
  virtual Env& env() = 0;
  virtual Random& raft_random() = 0;

  /// Keeps the lock of the data directory until all opened objects are closed.
  virtual void Hold(std::unique_ptr<FileLock> lock) = 0;
  virtual absl::StatusOr<backend::Backend*> OpenBackend(const bootstrap::Prepared& prepared,
                                                        BackendHooks hooks) = 0;
  /// Null if no archive is kept.
  virtual absl::StatusOr<std::unique_ptr<archive::Target>> OpenArchive() = 0;
  /// Takes `prepared.wal`. Keeps `keep_segments` of the released segments; 0 means all.
  virtual wal::LogStorage* OpenLog(bootstrap::Prepared& prepared, size_t keep_segments) = 0;
  virtual member::SnapshotStorage* OpenSnapshots(const bootstrap::Prepared& prepared) = 0;
  virtual Network OpenNetwork(const bootstrap::Prepared& prepared) = 0;
};

}  // namespace kvorum::server
