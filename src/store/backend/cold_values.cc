#include "store/backend/cold_values.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <new>

#include "base/resident.h"
#include "store/backend/backend_format.h"
#include "store/backend/cache_bypass.h"

namespace kvorum::backend {
namespace {

constexpr uint64_t kAlignment = DirectRead::kAlignment;
/// Values that are at most two leaf pages apart share one read, up to this size.
constexpr uint64_t kSharedReadBytes = 256 << 10;
constexpr uint64_t kGapBytes = 8 << 10;

/// A buffer lives until the client has received the response, which can take long.
std::atomic<uint64_t> buffered_bytes{0};

bool ReserveBuffer(uint64_t bytes, uint64_t memory_bytes) {
  const uint64_t limit = std::min(memory_bytes / 16, uint64_t{256} << 20);
  if (buffered_bytes.fetch_add(bytes, std::memory_order_relaxed) + bytes <= limit) return true;
  buffered_bytes.fetch_sub(bytes, std::memory_order_relaxed);
  return false;
}

uint64_t RoundDown(uint64_t offset) { return offset / kAlignment * kAlignment; }

}  // namespace

void ColdValues::FreeBuffer::operator()(char* buffer) const {
  ::operator delete(buffer, std::align_val_t{kAlignment});
  buffered_bytes.fetch_sub(bytes, std::memory_order_relaxed);
}

ColdValues::ColdValues(std::span<const std::string_view> values, CacheBypass* bypass, std::string_view file) {
  std::vector<Copy> wanted;
  for (size_t i = 0; i < values.size(); ++i) {
    const std::string_view value = values[i];
    if (value.size() < kOwnPagesBytes || IsInMemory(value)) continue;
    // An uncommitted value is not in the file, but may be swapped out.
    const uint64_t offset =
        reinterpret_cast<uintptr_t>(value.data()) - reinterpret_cast<uintptr_t>(file.data());
    if (bypass != nullptr && offset < file.size() && bypass->Miss(offset, value.size())) {
      wanted.push_back({.value = i, .offset = offset, .read = 0});
    } else {
      Await(value);
    }
  }
  if (!wanted.empty()) PlanReads(values, wanted, *bypass);
}

void ColdValues::Await(std::string_view value) {
  StartReadahead(value);
  awaited_.push_back(value);
}

void ColdValues::PlanReads(std::span<const std::string_view> values, std::span<Copy> wanted,
                           const CacheBypass& bypass) {
  std::sort(wanted.begin(), wanted.end(), [](const Copy& a, const Copy& b) { return a.offset < b.offset; });
  const auto end_of = [values](const Copy& copy) {
    return RoundDown(copy.offset + values[copy.value].size() + kChecksumBytes + kAlignment - 1);
  };
  while (!wanted.empty()) {
    const uint64_t begin = RoundDown(wanted.front().offset);
    uint64_t end = end_of(wanted.front());
    size_t count = 1;
    while (count < wanted.size() && RoundDown(wanted[count].offset) <= end + kGapBytes &&
           end_of(wanted[count]) - begin <= kSharedReadBytes) {
      end = end_of(wanted[count++]);
    }
    const size_t bytes = end - begin;
    if (ReserveBuffer(bytes, bypass.memory_bytes())) {
      for (const Copy& copy : wanted.first(count)) {
        copies_.push_back({.value = copy.value, .offset = copy.offset, .read = reads_.size()});
      }
      buffers_.emplace_back(static_cast<char*>(::operator new(bytes, std::align_val_t{kAlignment})),
                            FreeBuffer{bytes});
      reads_.push_back({.fd = bypass.fd(), .offset = begin, .buffer = {buffers_.back().get(), bytes}});
    } else {
      for (const Copy& copy : wanted.first(count)) Await(values[copy.value]);
    }
    wanted = wanted.subspan(count);
  }
}

bool ColdValues::UseCopies(std::span<std::string_view> values) const {
  bool all = true;
  for (const Copy& copy : copies_) {
    const DirectRead& read = reads_[copy.read];
    std::string_view& value = values[copy.value];
    if (read.filled) value = {&read.buffer[copy.offset - read.offset], value.size()};
    all = all && read.filled;
  }
  return all;
}

}  // namespace kvorum::backend
