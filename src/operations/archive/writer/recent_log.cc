#include "operations/archive/writer/recent_log.h"

#include <algorithm>

namespace kvorum::archive {

void RecentLog::Add(std::span<const raft::Entry> entries, int64_t revision) {
  if (entries.empty()) return;
  const absl::MutexLock lock(&mutex_);
  for (const raft::Entry& entry : entries) {
    const uint64_t index = entry.index.value();
    if (!open_ || chunks_.back()->last + 1 != index || chunks_.back()->IsFull()) Begin();
    Chunk& chunk = *chunks_.back();
    bytes_ -= chunk.encoded.size();
    chunk.Append(entry);
    bytes_ += chunk.encoded.size();
    chunk.revision = revision;
  }
  last_ = {.index = entries.back().index.value(), .term = entries.back().term.value(), .revision = revision};
  while (bytes_ > max_bytes_.value()) PopFront();
}

void RecentLog::Skip(const State& state) {
  const absl::MutexLock lock(&mutex_);
  last_ = skipped_ = state;
}

RecentLog::State RecentLog::skipped() const {
  const absl::MutexLock lock(&mutex_);
  return skipped_;
}

void RecentLog::Begin() {
  auto chunk = std::make_shared<Chunk>();
  // Under load, the new chunk grows as large as the previous one.
  if (open_) chunk->encoded.reserve(chunks_.back()->encoded.size());
  chunks_.push_back(std::move(chunk));
  open_ = true;
}

void RecentLog::PopFront() {
  bytes_ -= chunks_.front()->encoded.size();
  chunks_.pop_front();
  open_ = open_ && !chunks_.empty();
}

void RecentLog::ForgetTo(uint64_t index) {
  const absl::MutexLock lock(&mutex_);
  while (!chunks_.empty() && chunks_.front()->last <= index) PopFront();
  if (chunks_.empty() || chunks_.front()->first > index) return;
  // Copy the chunk, because another thread may be reading it.
  auto rest = std::make_shared<Chunk>(*chunks_.front());
  rest->DropTo(index);
  bytes_ -= chunks_.front()->encoded.size() - rest->encoded.size();
  chunks_.front() = std::move(rest);
}

std::vector<std::shared_ptr<const RecentLog::Chunk>> RecentLog::After(uint64_t index, size_t bytes) {
  std::vector<std::shared_ptr<const Chunk>> found;
  size_t size = 0;
  const absl::MutexLock lock(&mutex_);
  for (const std::shared_ptr<Chunk>& chunk : chunks_) {
    // A member that installed a snapshot has not applied the entries before it, so there may be a gap.
    if (chunk->first != index + 1 || size >= bytes) break;
    index = chunk->last;
    size += chunk->encoded.size();
    found.push_back(chunk);
  }
  if (found.size() == chunks_.size()) open_ = false;
  return found;
}

Chunks RecentLog::Between(uint64_t first, uint64_t last) {
  const absl::MutexLock lock(&mutex_);
  const auto end =
      std::ranges::upper_bound(chunks_, last, {}, [](const auto& chunk) { return chunk->first; });
  if (end == chunks_.begin() || (*(end - 1))->last < last) return {};
  if (end == chunks_.end()) open_ = false;
  auto begin = end - 1;
  while (begin != chunks_.begin() && (*begin)->first > first && (*(begin - 1))->last + 1 == (*begin)->first)
    --begin;
  return {begin, end};
}

RecentLog::State RecentLog::last() const {
  const absl::MutexLock lock(&mutex_);
  return last_;
}

size_t RecentLog::bytes() const {
  const absl::MutexLock lock(&mutex_);
  return bytes_;
}

}  // namespace kvorum::archive
