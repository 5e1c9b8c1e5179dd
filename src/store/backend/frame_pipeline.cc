#include "store/backend/frame_pipeline.h"

#include <utility>

#include "base/status.h"
#include "store/backend/compressor.h"

namespace kvorum::backend {
namespace {

constexpr size_t kPipelineBatchBytes = 1 << 20;

}  // namespace

FramePipeline::FramePipeline(const DictionaryPlan& plan, size_t threads, Write write)
    : sections_(plan.sections), write_(std::move(write)) {
  for (size_t i = 0; i < threads && !sections_.empty(); ++i) threads_.push_back(StartThread("compress"));
}

std::shared_ptr<const compression::FrameCompressor> FramePipeline::CompressorFor(std::string_view key) {
  while (!sections_.empty() && sections_.front().last_key < key) sections_.pop_front();
  if (sections_.empty()) return nullptr;
  if (frames_ == nullptr || frames_->dictionary() != sections_.front().dictionary)
    frames_ = std::make_shared<const compression::FrameCompressor>(sections_.front().dictionary);
  return frames_;
}

absl::Status FramePipeline::Add(std::string_view key, std::string_view record) {
  if (threads_.empty()) return write_(key, record, nullptr);
  if (open_ == nullptr) {
    open_ = std::make_unique<Batch>();
    open_->text.reserve(kPipelineBatchBytes + kPipelineBatchBytes / 8);
  }
  open_->text.append(key).append(record);
  open_->items.push_back({.key_bytes = key.size(),
                          .record_bytes = record.size(),
                          .frames = record.size() < Compressor::kLeastBytes ? nullptr : CompressorFor(key)});
  return open_->text.size() < kPipelineBatchBytes ? absl::OkStatus() : Drain(2 * threads_.size());
}

absl::Status FramePipeline::Finish() { return Drain(0); }

absl::Status FramePipeline::Drain(size_t kept) {
  if (open_ != nullptr) {
    Batch* const batch = submitted_.emplace_back(std::move(open_)).get();
    threads_[next_thread_++ % threads_.size()]->Post([batch] {
      std::string_view rest = batch->text;
      for (Item& item : batch->items) {
        if (item.frames != nullptr)
          item.frame = Compressor::FrameOf(rest.substr(item.key_bytes, item.record_bytes), *item.frames);
        rest.remove_prefix(item.key_bytes + item.record_bytes);
      }
      batch->is_compressed.Notify();
    });
  }
  for (; submitted_.size() > kept; submitted_.pop_front()) {
    const Batch& batch = *submitted_.front();
    batch.is_compressed.WaitForNotification();
    std::string_view rest = batch.text;
    for (const Item& item : batch.items) {
      const compression::CompressedValue value{
          .frame = item.frame, .dictionary = item.frames == nullptr ? nullptr : item.frames->dictionary()};
      KVORUM_RETURN_IF_ERROR(write_(rest.substr(0, item.key_bytes),
                                    rest.substr(item.key_bytes, item.record_bytes),
                                    item.frame.is_null() ? nullptr : &value));
      rest.remove_prefix(item.key_bytes + item.record_bytes);
    }
  }
  return absl::OkStatus();
}

}  // namespace kvorum::backend
