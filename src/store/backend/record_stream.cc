#include "store/backend/record_stream.h"

#include <array>
#include <cstring>
#include <utility>

#include "base/crc32c.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::backend {
namespace {

constexpr size_t kNumberBytes = 4;
constexpr size_t kHeadBytes = 2 * kNumberBytes;
/// Replaces the bucket byte; the number of records follows.
constexpr char kEnd = '\xff';
/// Replaces the bucket byte; the number and the content of a dictionary follow.
constexpr char kDictionary = '\xfe';
constexpr size_t kEndBytes = 1 + sizeof(uint64_t);
/// Far above the maximum size of a record.
constexpr uint32_t kMaxBlockBytes = uint32_t{1} << 30;

void AppendNumber(std::string& out, uint64_t number, size_t bytes) {
  std::array<char, sizeof(number)> digits{};
  for (size_t i = 0; i < sizeof(number); ++i) digits[i] = static_cast<char>(number >> 8 * i);
  out.append(digits.data(), bytes);
}

uint64_t NumberAt(std::string_view in, size_t at, size_t bytes) {
  uint64_t number = 0;
  for (size_t i = 0; i < bytes; ++i) number |= uint64_t{static_cast<uint8_t>(in[at + i])} << 8 * i;
  return number;
}

/// REQUIRES: `block` begins with space for the header
void FillHead(std::string& block) {
  std::string head;
  const std::string_view content = std::string_view(block).substr(kHeadBytes);
  AppendNumber(head, content.size(), kNumberBytes);
  AppendNumber(head, Crc32c(0, content), kNumberBytes);
  std::memcpy(block.data(), head.data(), kHeadBytes);
}

absl::Status Malformed(std::string_view reason) {
  return absl::DataLossError(fmt::format("malformed records of a database: {}", reason));
}

}  // namespace

void RecordEncoder::NoteDictionary(std::string_view stored) {
  const uint8_t number = CompressedRecord::Parse(stored).value_or(CompressedRecord()).dictionary;
  if (is_sent_[number]) return;
  is_sent_[number] = true;
  const compression::SharedDictionary dictionary = view_->dictionary(number);
  if (dictionary == nullptr) return;
  std::string block(kHeadBytes, '\0');
  block.append({kDictionary, static_cast<char>(number)}).append(dictionary->content());
  FillHead(block);
  dictionaries_ += block;
}

Bytes RecordEncoder::Seal(std::string& block) {
  FillHead(block);
  if (!dictionaries_.empty()) block.insert(0, std::exchange(dictionaries_, {}));
  return Bytes::Copy(block);
}

absl::StatusOr<Bytes> RecordEncoder::Next(size_t usual_bytes) {
  if (bucket_ > kBucketCount) return Bytes();
  std::string block(kHeadBytes, '\0');
  block.reserve(usual_bytes + usual_bytes / 4);
  for (; bucket_ < kBucketCount; ++bucket_, next_key_.clear()) {
    block.push_back(static_cast<char>(bucket_));
    const size_t empty = block.size();
    bool whole = true;
    std::string last;
    const auto bucket = static_cast<Bucket>(bucket_);
    const bool is_stored = keeps_frames_ && bucket == Bucket::kKey;
    const auto add = [&](std::string_view key, std::string_view value) {
      whole = block.size() < usual_bytes;
      if (!whole) return false;
      if (is_stored) NoteDictionary(value);
      AppendNumber(block, key.size(), kNumberBytes);
      AppendNumber(block, value.size(), kNumberBytes);
      block.append(key).append(value);
      ++records_;
      last = key;
      return true;
    };
    KVORUM_RETURN_IF_ERROR(is_stored ? view_->ScanStored(bucket, next_key_, add)
                                     : view_->Scan(bucket, next_key_, "", add));
    if (!whole) {
      next_key_ = std::move(last) + '\0';
      return Seal(block);
    }
    if (block.size() > empty) {
      ++bucket_;
      next_key_.clear();
      return Seal(block);
    }
    block.resize(kHeadBytes);
  }
  ++bucket_;
  block.push_back(kEnd);
  AppendNumber(block, records_, sizeof(records_));
  return Seal(block);
}

absl::Status RecordDecoder::Append(std::string_view data, Take take) {
  const bool is_unbuffered = waiting_.empty();
  if (!is_unbuffered) waiting_.append(data);
  std::string_view rest = is_unbuffered ? data : waiting_;
  while (rest.size() >= kHeadBytes) {
    if (ended_) return Malformed("data after the end marker");
    const uint64_t size = NumberAt(rest, 0, kNumberBytes);
    if (size > kMaxBlockBytes) return Malformed(fmt::format("a block of {} bytes", size));
    if (rest.size() - kHeadBytes < size) break;
    const std::string_view content = rest.substr(kHeadBytes, size);
    if (NumberAt(rest, kNumberBytes, kNumberBytes) != Crc32c(0, content)) return Malformed("wrong checksum");
    KVORUM_RETURN_IF_ERROR(DecodeBlock(content, take));
    rest.remove_prefix(kHeadBytes + size);
  }
  if (ended_ && !rest.empty()) return Malformed("data after the end marker");
  if (is_unbuffered) {
    waiting_ = rest;
  } else {
    waiting_.erase(0, waiting_.size() - rest.size());
  }
  return absl::OkStatus();
}

absl::StatusOr<compression::SharedDictionary> RecordDecoder::DictionaryOf(
    const CompressedRecord& record) const {
  if (record.dictionary == 0) return nullptr;
  if (record.dictionary >= dictionaries_.size() || dictionaries_[record.dictionary] == nullptr)
    return Malformed("a dictionary is missing");
  return dictionaries_[record.dictionary];
}

absl::Status RecordDecoder::DecodeBlock(std::string_view content, Take take) {
  if (content.empty()) return Malformed("an empty block");
  if (content[0] == kEnd) {
    if (content.size() != kEndBytes) return Malformed("an invalid end marker");
    if (NumberAt(content, 1, sizeof(records_)) != records_) return Malformed("records are missing");
    ended_ = true;
    return absl::OkStatus();
  }
  if (content[0] == kDictionary) {
    const size_t number = content.size() > 1 ? static_cast<uint8_t>(content[1]) : 0;
    if (number == 0 || number >= dictionaries_.size()) return Malformed("an invalid dictionary number");
    dictionaries_[number] = compression::Dictionary::Of(content.substr(2));
    return dictionaries_[number] == nullptr ? Malformed("a corrupt dictionary") : absl::OkStatus();
  }
  const size_t bucket = static_cast<uint8_t>(content[0]);
  if (bucket >= kBucketCount || bucket < bucket_) return Malformed("an unknown table, or one out of order");
  if (bucket != bucket_) last_key_.clear();
  bucket_ = bucket;
  content.remove_prefix(1);
  while (!content.empty()) {
    if (content.size() < kHeadBytes) return Malformed("a truncated record");
    const uint64_t key_size = NumberAt(content, 0, kNumberBytes);
    const uint64_t value_size = NumberAt(content, kNumberBytes, kNumberBytes);
    content.remove_prefix(kHeadBytes);
    if (key_size + value_size > content.size()) return Malformed("a truncated record");
    const std::string_view key = content.substr(0, key_size);
    if (key <= last_key_) return Malformed("keys out of order");
    KVORUM_RETURN_IF_ERROR(take(static_cast<Bucket>(bucket), key, content.substr(key_size, value_size)));
    last_key_ = key;
    ++records_;
    content.remove_prefix(key_size + value_size);
  }
  return absl::OkStatus();
}

}  // namespace kvorum::backend
