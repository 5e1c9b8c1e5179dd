#include "operations/archive/format/condition.h"

#include <string>

namespace kvorum::archive {
namespace {

// Status payloads identify these conditions, because S3 errors use the same status code.
constexpr const char* kLacksKey = "kvorum/lacks-key";
constexpr const char* kForeign = "kvorum/foreign";

absl::Status ErrorOfKind(const char* kind, std::string_view text) {
  absl::Status status = absl::FailedPreconditionError(std::string(text));
  status.SetPayload(kind, {});
  return status;
}

}  // namespace

Condition ConditionOf(const absl::Status& read) {
  if (read.ok()) return Condition::kIntact;
  if (absl::IsDataLoss(read)) return Condition::kCorrupt;
  if (absl::IsNotFound(read)) return Condition::kMissing;
  if (read.GetPayload(kLacksKey)) return Condition::kLacksKey;
  return read.GetPayload(kForeign) ? Condition::kForeign : Condition::kUnreadable;
}

absl::Status LacksKeyError(std::string_view text) { return ErrorOfKind(kLacksKey, text); }
absl::Status ForeignError(std::string_view text) { return ErrorOfKind(kForeign, text); }

}  // namespace kvorum::archive
