#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "store/apply/request_view.h"
#include "store/mvcc/record_format.h"
#include "store/mvcc/store.h"

namespace kvorum::apply {

// Converts between range requests, store reads and responses (docs/internals/etcd/v3-api.md, "Range"), inside
// and outside transactions. Records are encoded mvccpb.KeyValue, and are copied without parsing if possible.

using RecordView = mvcc::Record;
/// REQUIRES: a record of the store, which is well formed.
RecordView ParseRecord(std::string_view record);

/// Sets `check_later`. The limit is one above the request's, to find out whether there are more keys.
mvcc::RangeOptions OptionsFor(const RangeRequestView& request);

/// Appends `record` as `field`, without the value if `keys_only`. RangeResponse.kvs is field 2.
void AppendKvField(std::string& out, uint32_t field, std::string_view record, bool keys_only);

/// The size of the first `count` records as fields of a reply. Decompresses nothing. Errors: DataLoss.
absl::StatusOr<size_t> KvFieldsSize(mvcc::RangeResult& found, size_t count, bool keys_only);

}  // namespace kvorum::apply
