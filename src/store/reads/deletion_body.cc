#include "store/reads/deletion_body.h"

#include <utility>

#include "store/apply/kv.h"

namespace kvorum::reads {

DeletionBody::DeletionBody(std::string fields, mvcc::RangeResult deleted)
    : copied_(std::move(fields)), records_(apply::kDeletePrevKvs) {
  const size_t count = deleted.records.size();
  records_.Add({.found = std::move(deleted), .count = count, .cold = {}});
  size_ = copied_.size() + records_.size();
}

absl::Status DeletionBody::Read(char* out, size_t bytes) {
  const size_t copied = copied_.copy(out, bytes, offset_);
  offset_ += copied;
  return records_.Read(out + copied, bytes - copied);
}

absl::Status DeletionBody::Pause() {
  Records rest = std::exchange(records_, {});
  const size_t begin = copied_.size();
  copied_.resize(begin + rest.left());
  return rest.Read(copied_.data() + begin, rest.left());
}

}  // namespace kvorum::reads
