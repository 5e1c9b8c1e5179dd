#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "store/mvcc/store.h"

namespace kvorum::apply {

/// The prev_kvs of a large deletion. They stay in the database, and are read like a range while the response
/// is sent, so that the next entry need not wait for them.
struct DeletedRecords {
  static constexpr uint32_t kField = 3;  ///< of DeleteRangeResponse
  /// Smaller responses are complete when the request has been applied.
  static constexpr size_t kMinBytes = 256 << 10;

  mvcc::Store* store = nullptr;
  std::shared_ptr<const mvcc::HeldRange> held;  ///< the range before the deletion; shared with the store
  size_t bytes = 0;                             ///< of the encoded fields
};

}  // namespace kvorum::apply
