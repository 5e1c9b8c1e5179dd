#include "store/backend/dictionaries.h"

#include <utility>

#include "store/backend/compressed_record.h"

namespace kvorum::backend {

void Dictionaries::Append(compression::SharedDictionary dictionary) {
  all_.at(size()) = std::move(dictionary);
  size_.fetch_add(1, std::memory_order_release);
}

bool Dictionaries::Add(std::string_view content) {
  compression::SharedDictionary dictionary = compression::Dictionary::Of(content);
  if (dictionary == nullptr) return false;
  Append(std::move(dictionary));
  return true;
}

std::optional<uint8_t> Dictionaries::NumberFor(const compression::SharedDictionary& dictionary) {
  if (dictionary == nullptr) return 0;
  for (size_t number = size(); number > 0; --number) {
    if (all_[number - 1] == dictionary) return number;
  }
  if (dictionary->epoch() < min_epoch_) return std::nullopt;
  if (size() == kMaxCount) {
    has_overflowed_ = true;
    return std::nullopt;
  }
  Append(dictionary);
  return size();
}

absl::StatusOr<std::string_view> Dictionaries::Decompress(std::string_view stored,
                                                          std::string& buffer) const {
  if (!CompressedRecord::Is(stored)) return stored;
  const std::optional<CompressedRecord> record = CompressedRecord::Parse(stored);
  if (!record) return absl::DataLossError("malformed compressed record");
  if (record->dictionary > size()) return absl::DataLossError("missing dictionary");
  return record->Decompress(record->dictionary == 0 ? nullptr : all_[record->dictionary - 1].get(), buffer);
}

}  // namespace kvorum::backend
