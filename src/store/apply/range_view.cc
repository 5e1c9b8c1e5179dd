#include "store/apply/range_view.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/status.h"
#include "base/wire.h"
#include "store/mvcc/keys_only.h"

namespace kvorum::apply {
namespace {

using wire::Field;
using wire::Reader;
using wire::Type;

constexpr uint32_t kRecordValue = 5;

/// The bytes of a record before and after the value. Without a value, `after` is empty.
struct Pieces {
  std::string_view before;
  std::string_view after;
  size_t size() const { return before.size() + after.size(); }
};
Pieces WithoutValue(std::string_view record) {
  Reader reader(record);
  for (Field field; reader.Next(&field);) {
    if (field.number != kRecordValue) continue;
    const size_t end = record.size() - reader.rest().size();
    const size_t begin = end - field.bytes.size() - wire::VarintSize(field.bytes.size()) -
                         wire::VarintSize(wire::Tag(kRecordValue, Type::kLength));
    return {record.substr(0, begin), record.substr(end)};
  }
  KVORUM_CHECK(reader.ok(), "a record of {} bytes is malformed", record.size());
  return {record, {}};
}

}  // namespace

RecordView ParseRecord(std::string_view record) {
  RecordView view;
  Reader reader(record);
  for (Field field; reader.Next(&field);) {
    switch (field.number) {
      case 1:
        view.key = field.bytes;
        break;
      case 2:
        view.create_revision = static_cast<int64_t>(field.varint);
        break;
      case 3:
        view.mod_revision = static_cast<int64_t>(field.varint);
        break;
      case 4:
        view.version = static_cast<int64_t>(field.varint);
        break;
      case kRecordValue:
        view.value = field.bytes;
        break;
      case 6:
        view.lease = LeaseId(static_cast<int64_t>(field.varint));
        break;
      default:
        break;
    }
  }
  KVORUM_CHECK(reader.ok(), "a record of {} bytes is malformed", record.size());
  return view;
}

mvcc::RangeOptions OptionsFor(const RangeRequestView& request) {
  return {.range = {request.key, request.range_end},
          .revision = request.revision,
          .limit = request.limit <= 0 || request.limit == INT64_MAX ? 0 : request.limit + 1,
          .count_only = request.count_only,
          .check_later = true,
          // Without an order, any target still sorts ascending.
          .selection = {.order = static_cast<mvcc::Selection::Order>(request.sort_target),
                        .is_descending = request.sort_order == RangeRequestView::Order::kDescend,
                        .mod_revision = {request.min_mod_revision, request.max_mod_revision},
                        .create_revision = {request.min_create_revision, request.max_create_revision}}};
}

void AppendKvField(std::string& out, uint32_t field, std::string_view record, bool keys_only) {
  if (!keys_only) {
    wire::AppendBytes(out, field, record);
    return;
  }
  const Pieces pieces = WithoutValue(record);
  wire::AppendVarint(out, wire::Tag(field, Type::kLength));
  wire::AppendVarint(out, pieces.size());
  out.append(pieces.before);
  out.append(pieces.after);
}

absl::StatusOr<size_t> KvFieldsSize(mvcc::RangeResult& found, size_t count, bool keys_only) {
  size_t size = 0;
  for (size_t i = 0; i < count; ++i) {
    if (keys_only) KVORUM_RETURN_IF_ERROR(mvcc::CheckWithoutValue(found, i));
    const size_t bytes = keys_only ? WithoutValue(found.records[i]).size() : found.SizeOf(i);
    size += 1 + wire::VarintSize(bytes) + bytes;
  }
  return size;
}

}  // namespace kvorum::apply
