#include "backend/dictionaries.h"

#include <optional>
#include <utility>

#include "backend/compressed_record.h"
#include "base/check.h"

namespace kvorum::backend {

bool Dictionaries::Add(std::string content) {
  ZstdHandle<ZSTD_DDict> prepared(ZSTD_createDDict(content.data(), content.size()));
  if (prepared == nullptr) return false;
  all_.at(size()) = std::move(prepared);
  newest_ = std::move(content);
  size_.fetch_add(1, std::memory_order_release);
  return true;
}

absl::StatusOr<std::string_view> Dictionaries::Decompress(std::string_view stored,
                                                          std::string& buffer) const {
  if (!CompressedRecord::Is(stored)) return stored;
  const std::optional<CompressedRecord> record = CompressedRecord::Parse(stored);
  if (!record) return absl::DataLossError("malformed compressed record");
  if (record->dictionary > size()) return absl::DataLossError("missing dictionary");
  thread_local const ZstdHandle<ZSTD_DCtx> context(ZSTD_createDCtx());
  KVORUM_CHECK(context != nullptr, "out of memory");

  const std::string_view before = record->summary.substr(0, record->value_at);
  const std::string_view after = record->summary.substr(record->value_at);
  const size_t field_bytes = record->plain_bytes - record->summary.size();
  buffer.resize(record->plain_bytes);
  char* const field = buffer.data() + before.copy(buffer.data(), before.size());
  const ZSTD_DDict* const dictionary = record->dictionary == 0 ? nullptr : all_[record->dictionary - 1].get();
  if (ZSTD_decompress_usingDDict(context.get(), field, field_bytes, record->frame.data(),
                                 record->frame.size(), dictionary) != field_bytes) {
    return absl::DataLossError("undecodable compressed record");
  }
  after.copy(field + field_bytes, after.size());
  return buffer;
}

}  // namespace kvorum::backend
