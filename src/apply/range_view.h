#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "apply/request_view.h"
#include "mvcc/store.h"

namespace kvorum::apply {

// Between a range request, the store and the reply (docs/reference/v3-api.md, "Range"). Used for ranges
// inside transactions and for those that a member answers without the log. Records are encoded
// mvccpb.KeyValue and are copied as they are wherever nothing has to be looked at.

/// The fields of a record. Views into it.
struct RecordView {
  std::string_view key;
  int64_t create_revision = 0;
  int64_t mod_revision = 0;
  int64_t version = 0;
  std::string_view value;
  LeaseId lease;
};
/// REQUIRES: a record of the store, which is well formed.
RecordView ParseRecord(std::string_view record);

/// What to ask the store, with `check_later`. The limit is one more than the request's, to know whether there
/// are more.
mvcc::RangeOptions OptionsFor(const RangeRequestView& request);

/// Appends `field: record`, without its value where `keys_only`. RangeResponse.kvs is field 2.
void AppendKvField(std::string& out, uint32_t field, std::string_view record, bool keys_only);

/// The size of the first `count` records as fields of a reply. Decompresses nothing. Errors: DataLoss.
absl::StatusOr<size_t> KvFieldsSize(mvcc::RangeResult& found, size_t count, bool keys_only);

}  // namespace kvorum::apply
