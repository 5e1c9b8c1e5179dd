#include "store/backend/lmdb_version.h"

#include <lmdb.h>

#include "fmt/format.h"

namespace kvorum::backend {

absl::Status CheckLmdbVersion() {
  int major = 0;
  int minor = 0;
  int patch = 0;
  mdb_version(&major, &minor, &patch);
  if (major == 0 && minor == 9) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("Kvorum needs LMDB 0.9, but has loaded LMDB {}.{}.{}, which has another file format", major,
                  minor, patch));
}

}  // namespace kvorum::backend
