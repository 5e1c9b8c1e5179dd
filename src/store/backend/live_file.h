#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "store/backend/backend.h"

namespace kvorum::backend {

/// One commit of a database, without the keys and the leases.
struct LiveCopy {
  std::unique_ptr<Backend> records;  ///< in memory
  bool has_keys = false;
  bool is_compressed = false;
  bool is_of_earlier_release = false;  ///< Kvorum 1.1.0 or earlier made the commit
};

/// Reads a database file that another process may be writing. Takes no lock, and writes nothing.
/// The pages are not validated, and the writer may reuse them, so the call can crash: use a child process.
/// Errors: Aborted if the writer has overtaken the read; those of OpenDatabaseFile.
absl::StatusOr<LiveCopy> CopyLiveFile(const std::string& path);

}  // namespace kvorum::backend
