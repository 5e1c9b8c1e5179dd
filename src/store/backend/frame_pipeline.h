#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/synchronization/notification.h"
#include "base/compression/compressed_value.h"
#include "base/compression/frame_compressor.h"
#include "base/thread_executor.h"
#include "store/backend/dictionary_plan.h"

namespace kvorum::backend {

/// Compresses the records of a copy on other threads, and passes the records on in order. Holds about two
/// megabytes for each thread. Not thread-safe.
class FramePipeline {
 public:
  /// `offered` is null if the record was not compressed.
  using Write = std::function<absl::Status(std::string_view key, std::string_view record,
                                           const compression::CompressedValue* offered)>;

  FramePipeline(const DictionaryPlan& plan, size_t threads, Write write);

  /// Errors: those of `write`, for this record or an earlier one. REQUIRES: keys ascend
  absl::Status Add(std::string_view key, std::string_view record);
  /// Writes the remaining records.
  absl::Status Finish();

 private:
  struct Item {
    size_t key_bytes = 0;
    size_t record_bytes = 0;
    std::shared_ptr<const compression::FrameCompressor> frames;  ///< null: leave the record to the writer
    Bytes frame{};
  };
  struct Batch {
    std::string text;  ///< the key and the record of each item
    std::vector<Item> items;
    absl::Notification is_compressed;
  };

  std::shared_ptr<const compression::FrameCompressor> CompressorFor(std::string_view key);
  /// Submits the open batch, and writes batches until at most `kept` are left.
  absl::Status Drain(size_t kept);

  std::deque<DictionaryPlan::Section> sections_;
  const Write write_;
  std::shared_ptr<const compression::FrameCompressor> frames_;  // of the first section
  std::unique_ptr<Batch> open_;
  std::deque<std::unique_ptr<Batch>> submitted_;
  size_t next_thread_ = 0;
  std::vector<std::unique_ptr<Worker>> threads_;  // last, because their tasks use the batches
};

}  // namespace kvorum::backend
