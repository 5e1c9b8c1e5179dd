// The part of the fault shim that the sweeps use: numbers the operations on files below
// KVORUM_SWEEP_DISKS, where each directory is a disk, and makes one operation fail. tests/sweep/disks.py
// controls the faults through the files in KVORUM_SWEEP.
//
// Not seen: reads through a map, which fail with a signal, and reads that bypass the page cache.
#pragma once

#include <fcntl.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::numbered_faults {

/// Each effect includes the previous ones. As in disks.py.
enum class Effect : uint8_t { kLooks, kReads, kChanges, kNeedsRoom };

/// A descriptor, a path, or a name in an open directory.
struct File {
  int descriptor = AT_FDCWD;
  const char* name = "";

  std::string Path() const;
};

/// Whether this process takes part in a sweep.
bool IsEnabled();

/// Counts one call of the program. While the object exists, the thread's further calls are the shim's own,
/// and are not counted.
class Operation {
 public:
  /// Sets errno if the call has to fail, or kills the process if that is the fault.
  Operation(std::string_view call, Effect effect, const File& file);
  ~Operation();
  Operation(const Operation&) = delete;
  Operation& operator=(const Operation&) = delete;

  bool fails() const { return fails_; }

 private:
  bool is_outermost_ = false;
  bool fails_ = false;
};

}  // namespace kvorum::numbered_faults
