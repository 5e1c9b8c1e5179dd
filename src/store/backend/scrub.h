#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "store/backend/backend.h"

namespace kvorum::backend {

/// Reads a whole database in steps. Each step has a new view, so no old pages stay in use. Not thread-safe.
class Scrub {
 public:
  /// Borrows the backend.
  explicit Scrub(Backend* backend) : backend_(*backend) {}

  /// Checks about `bytes`. Nothing is decompressed, but plain bytes count, because the rounds set the pace of
  /// the hashes. Returns false at the end; the next step begins again. Errors: DataLoss.
  absl::StatusOr<bool> Step(size_t bytes) {
    size_t read = 0;
    const std::unique_ptr<ReadView> view = backend_.NewReadView();
    for (; bucket_ < kBucketCount; ++bucket_) {
      const auto bucket = static_cast<Bucket>(bucket_);
      const std::string from = std::exchange(next_key_, {});
      absl::Status status = view->ScanStored(bucket, from, [&](std::string_view key, std::string_view value) {
        if (read >= bytes) next_key_ = key;
        read += key.size() + (bucket == Bucket::kKey ? view->PlainSize(value) : value.size());
        return next_key_.empty();
      });
      if (!status.ok()) return status;
      if (!next_key_.empty()) return true;
    }
    bucket_ = 0;
    return false;
  }

 private:
  Backend& backend_;
  size_t bucket_ = 0;
  std::string next_key_;
};

}  // namespace kvorum::backend
