#pragma once

#include <string_view>

#include "base/wire.h"

namespace kvorum::apply {

/// Calls `take` for each field. Returns false if `encoded` is malformed, or `take` rejects a field.
template <typename TakeField>
bool Scan(std::string_view encoded, TakeField take) {
  wire::Reader reader(encoded);
  for (wire::Field field; reader.Next(&field);) {
    if (!take(field)) return false;
  }
  return reader.ok();
}

}  // namespace kvorum::apply
