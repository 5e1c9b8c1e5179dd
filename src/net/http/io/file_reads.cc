#include "net/http/io/file_reads.h"

#include <memory>
#include <utility>

#include "base/direct_reader.h"
#include "net/http/io/poller.h"

namespace kvorum::http {
namespace {

/// The direct reads of one loop. Those of a turn are submitted together.
class LoopReader final : public Poller::Descriptor, public TurnEnd {
 public:
  /// Returns null if asynchronous I/O is unavailable. On the loop.
  static LoopReader* Of(SystemLoop& loop) {
    thread_local LoopReader* const reader = Make(loop);
    return reader;
  }

  LoopReader(SystemLoop& loop, std::unique_ptr<DirectReader> reader)
      : loop_(loop), reader_(std::move(reader)) {}

  void Add(DirectRead* read, absl::AnyInvocable<void()> done) {
    reader_->Add(read, std::move(done));
    if (!std::exchange(submits_, true)) loop_.AtTurnEnd(self_);
  }

  void OnTurnEnd() override {
    submits_ = false;
    reader_->Submit();
  }
  void OnReadable(bool /*ended*/) override { reader_->Collect(); }
  void OnWritable() override {}
  void OnLoopEnd() override { std::exchange(self_, nullptr); }

 private:
  static LoopReader* Make(SystemLoop& loop) {
    std::unique_ptr<DirectReader> reader = DirectReader::New();
    if (reader == nullptr) return nullptr;
    const int event_fd = reader->event_fd();
    const auto made = std::make_shared<LoopReader>(loop, std::move(reader));
    if (!loop.poller().Add(event_fd, Poller::kInput, made.get())) return nullptr;
    made->self_ = made;
    return made.get();
  }

  SystemLoop& loop_;
  const std::unique_ptr<DirectReader> reader_;
  std::shared_ptr<LoopReader> self_;  // until the loop's end; shared with the loop for the end of a turn
  bool submits_ = false;
};

}  // namespace

void ReadFileOn(SystemLoop& loop, DirectRead* read, Executor::Task done) {
  LoopReader* const reader = LoopReader::Of(loop);
  if (reader == nullptr) return loop.Post(std::move(done));
  reader->Add(read, std::move(done));
}

}  // namespace kvorum::http
