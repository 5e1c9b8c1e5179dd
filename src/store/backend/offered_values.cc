#include "store/backend/offered_values.h"

#include "store/backend/compressed_record.h"

namespace kvorum::backend {

std::shared_ptr<const compression::CompressedValue> OfferedValues::Find(std::string_view record) const {
  const std::string_view field = ValueField(record);
  if (!field.starts_with(compression::kTagInRecord)) return nullptr;
  for (const compression::CompressedValue& value : *values) {
    if (value.FieldIn(entry.view()).substr(1) == field.substr(1)) return {values, &value};
  }
  return nullptr;
}

}  // namespace kvorum::backend
