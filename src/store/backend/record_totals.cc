#include "store/backend/record_totals.h"

#include <algorithm>

#include "base/record_room.h"
#include "store/backend/backend_format.h"
#include "store/backend/lmdb_format.h"

namespace kvorum::backend {
namespace {

constexpr size_t kTotalBytes = sizeof(uint64_t);
constexpr size_t kEncodedTotalsBytes = 5 * kTotalBytes;

int64_t CountedBytes(size_t key_size, size_t stored_bytes) {
  return static_cast<int64_t>(key_size + stored_bytes) - static_cast<int64_t>(kChecksumBytes) +
         kRecordOverheadBytes;
}

/// The record's share of a leaf page that is full of records of the same size.
int64_t PackedLeafBytes(size_t key_size, size_t stored_bytes, size_t page_bytes) {
  const size_t in_leaf =
      lmdb::HasOwnPages(key_size, stored_bytes, page_bytes) ? sizeof(uint64_t) : stored_bytes;
  const size_t node = ((sizeof(lmdb::NodeHead) + key_size + in_leaf + 1) & ~size_t{1}) + sizeof(uint16_t);
  const size_t nodes_per_page = std::max<size_t>((page_bytes - sizeof(lmdb::PageHead)) / node, 1);
  return static_cast<int64_t>((page_bytes + nodes_per_page - 1) / nodes_per_page);
}

}  // namespace

void RecordTotals::Add(Bucket bucket, size_t key_size, size_t stored_bytes, size_t page_bytes) {
  (bucket == Bucket::kKey ? key_bytes : other_bytes) += CountedBytes(key_size, stored_bytes);
  packed_leaf_bytes += PackedLeafBytes(key_size, stored_bytes, page_bytes);
}

void RecordTotals::Remove(Bucket bucket, size_t key_size, size_t stored_bytes, size_t page_bytes) {
  (bucket == Bucket::kKey ? key_bytes : other_bytes) -= CountedBytes(key_size, stored_bytes);
  packed_leaf_bytes -= PackedLeafBytes(key_size, stored_bytes, page_bytes);
}

std::string RecordTotals::Encode(uint64_t transaction) const {
  std::string encoded(BigEndian64(transaction).view());
  for (const int64_t total : {key_bytes, other_bytes, packed_leaf_bytes, packing_loss_bytes})
    encoded += BigEndian64(static_cast<uint64_t>(total)).view();
  return encoded;
}

std::optional<RecordTotals> RecordTotals::Decode(std::string_view encoded, uint64_t transaction) {
  if (encoded.size() != kEncodedTotalsBytes ||
      DecodeBigEndian64(encoded.substr(0, kTotalBytes)) != transaction)
    return std::nullopt;
  const auto next = [&encoded] {
    encoded.remove_prefix(kTotalBytes);
    return static_cast<int64_t>(DecodeBigEndian64(encoded.substr(0, kTotalBytes)));
  };
  return RecordTotals{
      .key_bytes = next(), .other_bytes = next(), .packed_leaf_bytes = next(), .packing_loss_bytes = next()};
}

}  // namespace kvorum::backend
