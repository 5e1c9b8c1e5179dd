#include "api/v3/first_key.h"

#include <cstdint>

#include "base/wire.h"

namespace kvorum::api_v3 {
namespace {

constexpr uint32_t kAnyField = 0;

/// Returns the first length-delimited field with that number, or else a field with number 0.
wire::Field FirstField(std::string_view message, uint32_t number) {
  wire::Reader reader(message);
  for (wire::Field field; reader.Next(&field);) {
    if (field.type == wire::Type::kLength && (number == kAnyField || field.number == number)) return field;
  }
  return {};
}

std::string_view FirstKeyOfTxn(std::string_view txn) {
  constexpr uint32_t kCompare = 1;
  constexpr uint32_t kCompareKey = 3;
  constexpr uint32_t kNestedTxn = 4;
  for (;;) {
    const wire::Field first = FirstField(txn, kAnyField);
    if (first.number == kCompare) return FirstField(first.bytes, kCompareKey).bytes;
    const wire::Field operation = FirstField(first.bytes, kAnyField);
    if (operation.number != kNestedTxn) return FirstField(operation.bytes, 1).bytes;
    txn = operation.bytes;
  }
}

}  // namespace

std::string_view FirstKeyOf(const api_methods::Method& method, std::string_view request) {
  if (method.traits.key == api_methods::KeyPosition::kNowhere) return {};
  if (method.traits.key == api_methods::KeyPosition::kTransaction) return FirstKeyOfTxn(request);
  return FirstField(request, 1).bytes;
}

}  // namespace kvorum::api_v3
