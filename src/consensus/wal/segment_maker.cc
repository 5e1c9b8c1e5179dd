#include "consensus/wal/segment_maker.h"

#include <utility>

#include "base/status.h"
#include "consensus/wal/segments.h"
#include "fmt/format.h"

namespace kvorum::wal {

SegmentMaker::SegmentMaker(std::string directory, const Options& options)
    : directory_(std::move(directory)), options_(options) {}

SegmentMaker::~SegmentMaker() {
  absl::MutexLock lock(&mutex_);
  if (state_ != State::kReady) return;
  ready_.file.reset();
  // What stays behind is cut to nothing when the name is used again.
  options_.env->RemoveFile(ready_.path).IgnoreError();
}

bool SegmentMaker::IsIdle() const {
  absl::MutexLock lock(&mutex_);
  return state_ == State::kIdle;
}

absl::StatusOr<NewSegment> SegmentMaker::Make(uint64_t number) {
  NewSegment segment;
  segment.path = PathOf(directory_, fmt::format("{}.tmp", number % 2));
  KVORUM_ASSIGN_OR_RETURN(segment.file,
                          options_.env->OpenForWriting(segment.path, Env::Create::kTruncate, 0600));
  KVORUM_ASSIGN_OR_RETURN(segment.lock, options_.env->LockFile(segment.path));
  if (const absl::Status status = segment.file->Allocate(options_.segment_size_bytes); !status.ok()) {
    options_.env->RemoveFile(segment.path).IgnoreError();
    return status;
  }
  return segment;
}

void SegmentMaker::Prepare() {
  uint64_t number = 0;
  {
    absl::MutexLock lock(&mutex_);
    if (state_ != State::kIdle) return;
    state_ = State::kMaking;
    number = made_++;
  }
  absl::StatusOr<NewSegment> segment = Make(number);
  absl::MutexLock lock(&mutex_);
  if (segment.ok()) {
    ready_ = *std::move(segment);
    state_ = State::kReady;
  } else {
    KVORUM_LOG(*options_.logger, kWarn, "failed to preallocate space when creating a new WAL",
               {"size", options_.segment_size_bytes}, {"error", segment.status()});
    state_ = State::kIdle;
  }
}

absl::StatusOr<NewSegment> SegmentMaker::Take() {
  uint64_t number = 0;
  {
    absl::MutexLock lock(&mutex_);
    mutex_.Await(absl::Condition(+[](State* state) { return *state != State::kMaking; }, &state_));
    if (state_ == State::kReady) {
      state_ = State::kIdle;
      return std::move(ready_);
    }
    number = made_++;
  }
  return Make(number);
}

}  // namespace kvorum::wal
