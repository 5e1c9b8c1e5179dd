#pragma once

#include <memory>
#include <string_view>

#include "absl/synchronization/mutex.h"
#include "base/compression/compressed_value.h"
#include "base/compression/frame_compressor.h"
#include "base/compression/sampler.h"
#include "base/executor.h"
#include "store/backend/backend.h"

namespace kvorum::member {

/// Compresses the values of the writes that this member receives from clients.
///
/// The compressor uses the newest dictionary of the member's database, until its samples show a better one. A
/// new dictionary travels with the first entry that uses it, and so becomes the newest in every member's
/// database. Members therefore share dictionaries without having to agree on them. Thread-safe.
class ValueCompressor {
 public:
  /// Borrows both. Dictionaries are trained on `background`.
  ValueCompressor(backend::Backend* backend, Executor* background, uint64_t first_dictionary_bytes)
      : backend_(*backend), background_(*background), sampler_(first_dictionary_bytes) {}

  /// Null if the database does not compress, or no value of `entry` is worth compressing.
  compression::SharedValues Compress(std::string_view entry);

 private:
  using Frames = std::shared_ptr<const compression::FrameCompressor>;

  Frames CurrentFrames() ABSL_LOCKS_EXCLUDED(mutex_);
  void Sample(std::string_view field, size_t frame_bytes) ABSL_LOCKS_EXCLUDED(mutex_);
  void Train(const compression::Samples& samples, const Frames& current) ABSL_LOCKS_EXCLUDED(mutex_);

  backend::Backend& backend_;
  Executor& background_;

  absl::Mutex mutex_;
  backend::NewestDictionary stored_ ABSL_GUARDED_BY(mutex_);  // as last seen
  Frames frames_ ABSL_GUARDED_BY(mutex_);                     // created on first use
  compression::Sampler sampler_ ABSL_GUARDED_BY(mutex_);
  bool is_training_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::member
