#pragma once

#include <memory>

#include "store/backend/backend.h"

namespace kvorum::backend {

/// A backend in memory that keeps what was committed apart from what was not, for tests and the simulator.
/// Everything is done, and `done` called, when the call returns; but for a Commit within an entry, or ahead
/// of the log.
class MemoryBackend : public Backend {
 public:
  static std::unique_ptr<MemoryBackend> Create();
  /// One that compresses as a file does. For one thread, together with those that Crash makes of it.
  static std::unique_ptr<MemoryBackend> CreateCompressing();

  /// Commits only happen here and in `Commit`.
  virtual void CommitNow() = 0;
  /// The applied position that was committed.
  virtual AppliedPosition committed() const = 0;
  /// A backend that has what was committed, as after a crash.
  virtual std::unique_ptr<MemoryBackend> Crash() = 0;
};

}  // namespace kvorum::backend
