#pragma once

#include <memory>
#include <string_view>

#include "base/bytes.h"
#include "base/compression/compressed_value.h"

namespace kvorum::backend {

/// The arguments of RecordCompression::Offer for the entry that is being applied.
struct OfferedValues {
  Bytes entry;
  compression::SharedValues values;

  /// Returns the offered value that equals the value in `record`, or null. REQUIRES: `values` is not null
  std::shared_ptr<const compression::CompressedValue> Find(std::string_view record) const;
};

}  // namespace kvorum::backend
