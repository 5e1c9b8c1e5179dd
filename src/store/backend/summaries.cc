#include "store/backend/summaries.h"

#include <sys/mman.h>

#include <string>

#include "base/wire.h"
#include "store/backend/backend_format.h"
#include "store/backend/compressed_record.h"
#include "store/backend/tree_pages.h"

namespace kvorum::backend {
namespace {

/// Larger summaries, of very long keys, would save little. Summaries never need overflow pages.
constexpr size_t kMaxSummaryBytes = 512;

std::string SummaryKey(std::string_view key) { return std::string(1, kSummaryPrefix).append(key); }

}  // namespace

absl::Status PutSummary(const Table& keys, std::string_view key, std::string_view record) {
  if (record.size() < kSummarizedBytes || key.size() >= kMaxPlainKeyBytes) return absl::OkStatus();
  std::string summary;
  wire::AppendVarint(summary, record.size());
  if (const auto compressed = CompressedRecord::Parse(record)) record = compressed->summary;
  wire::Reader reader(record);
  std::string_view rest = record;
  for (wire::Field field; reader.Next(&field); rest = reader.rest()) {
    if (field.number == kValueField && field.type == wire::Type::kLength) continue;
    const std::string_view encoded = rest.substr(0, rest.size() - reader.rest().size());
    if (summary.size() + encoded.size() > kMaxSummaryBytes) return absl::OkStatus();
    summary += encoded;
  }
  if (!reader.ok()) return absl::OkStatus();
  return PutRecord(MainTableOf(keys), SummaryKey(key), summary, Place::kAnywhere);
}

absl::Status DeleteSummary(const Table& keys, std::string_view key) {
  return DeleteRecord(MainTableOf(keys), SummaryKey(key));
}

std::optional<std::string_view> FindSummary(const Table& keys, std::string_view key, size_t record_bytes) {
  if (record_bytes < kSummarizedBytes) return std::nullopt;
  std::optional<std::string_view> summary =
      GetRecord(MainTableOf(keys), SummaryKey(key)).value_or(std::nullopt);
  uint64_t size = 0;
  if (!summary || !wire::TakeVarint(&*summary, &size) || size != record_bytes) return std::nullopt;
  return summary;
}

ReadAround::ReadAround(const Table& keys) : map_(MapOf(keys)) {
  MDB_envinfo info{};
  mdb_env_info(mdb_txn_env(keys.txn), &info);
  map_bytes_ = info.me_mapsize;
}

void ReadAround::Count(size_t read_bytes, size_t record_bytes) {
  constexpr size_t kSampleWindowBytes = size_t{1} << 20;
  // Random page reads take about this many times as long as sequential reads.
  constexpr size_t kCostOfSinglePages = 16;
  read_bytes_ += read_bytes;
  passed_bytes_ += record_bytes;
  if (passed_bytes_ < kSampleWindowBytes) return;
  SetEnabled(read_bytes_ * kCostOfSinglePages > passed_bytes_);
  read_bytes_ = passed_bytes_ = 0;
}

void ReadAround::SetEnabled(bool on) {
  if (on == on_ || map_ == nullptr) return;
  on_ = on;
  ::madvise(map_, map_bytes_, on ? MADV_NORMAL : MADV_RANDOM);
}

}  // namespace kvorum::backend
