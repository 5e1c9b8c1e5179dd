#pragma once

#include <span>
#include <string_view>

#include "backend/cold_values.h"
#include "mvcc/store.h"

namespace kvorum::reads {

/// Some records of a range, as they lie in the database: perhaps not in memory, and perhaps damaged. They
/// leave this folder only inside Records.
struct RecordPiece {
  mvcc::RangeResult found;   ///< read with check_later
  size_t count = 0;          ///< how many of its records are part of the range
  backend::ColdValues cold;  ///< has the records that were read past the page cache

  std::span<std::string_view> records() { return std::span(found.records).first(count); }
  std::span<const std::string_view> records() const { return std::span(found.records).first(count); }
};

}  // namespace kvorum::reads
