#pragma once

#include <span>
#include <string_view>

#include "store/backend/cold_values.h"
#include "store/mvcc/store.h"

namespace kvorum::reads {

/// Raw records of a range, possibly not in memory or corrupt. Other folders see them only through Records.
struct RecordPiece {
  mvcc::RangeResult found;   ///< read with check_later
  size_t count = 0;          ///< how many records of `found` belong to the range
  backend::ColdValues cold;  ///< owns the records that bypassed the page cache

  std::span<std::string_view> records() { return std::span(found.records).first(count); }
  std::span<const std::string_view> records() const { return std::span(found.records).first(count); }
};

}  // namespace kvorum::reads
