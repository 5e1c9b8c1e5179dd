#include "store/reads/response_body.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "base/wire.h"

namespace kvorum::reads {

void ResponseBody::Prepend(std::string_view fields) {
  parts_.front().fields.insert(0, fields);
  size_ += fields.size();
}

void ResponseBody::Append(std::string_view fields) {
  parts_.back().fields.append(fields);
  size_ += fields.size();
}

absl::Status ResponseBody::AppendRecords(RangeAnswer& answer) {
  auto records = std::make_unique<RangeBody>(std::move(answer.records), std::move(answer.origin));
  if (has_ranges()) KVORUM_RETURN_IF_ERROR(records->Pause());
  size_ += records->size();
  parts_.back().records = std::move(records);
  parts_.emplace_back();
  return absl::OkStatus();
}

absl::Status ResponseBody::Read(char* out, size_t bytes) {
  while (bytes > 0) {
    Part& part = parts_.at(part_);
    const size_t part_bytes = part.fields.size() + (part.records == nullptr ? 0 : part.records->size());
    const size_t copied = std::min(bytes, part_bytes - offset_);
    const size_t fields = part.fields.copy(out, copied, std::min(offset_, part.fields.size()));
    if (fields < copied) KVORUM_RETURN_IF_ERROR(part.records->Read(out + fields, copied - fields));
    out += copied;
    bytes -= copied;
    offset_ += copied;
    if (offset_ < part_bytes) break;
    part.records.reset();
    ++part_;
    offset_ = 0;
  }
  return absl::OkStatus();
}

std::string EncodeRangeTail(const RangeAnswer& answer) {
  constexpr uint32_t kMore = 3;
  constexpr uint32_t kCount = 4;
  std::string tail;
  if (answer.more) wire::AppendUint(tail, kMore, 1);
  if (answer.count != 0) wire::AppendUint(tail, kCount, static_cast<uint64_t>(answer.count));
  return tail;
}

}  // namespace kvorum::reads
