#pragma once

#include <cstddef>

#include "absl/status/status.h"
#include "store/mvcc/store.h"

namespace kvorum::mvcc {

/// As RangeResult::Check, but a record may then lack its value: a large one is not read, and a compressed one
/// is not decompressed.
absl::Status CheckWithoutValue(RangeResult& result, size_t i);

}  // namespace kvorum::mvcc
