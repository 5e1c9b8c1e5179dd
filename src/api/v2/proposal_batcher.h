#pragma once

#include <memory>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "net/http/io/loop.h"
#include "node/member/member.h"

namespace kvorum::api_v2 {

/// Takes the writes of one loop to the member and their outcomes back. Writes leave together when the input
/// that waits has been read, outcomes come with one post for all since the last: threads that hand over one
/// request at a time spend more on waking each other than on the requests. Shared with what is under way.
class ProposalBatcher final : public std::enable_shared_from_this<ProposalBatcher> {
 public:
  using Outcome = member::V2Outcome;

  /// Who waits for an outcome; on the loop.
  class Writer {
   public:
    virtual ~Writer() = default;
    /// `now` is the same for all outcomes that come together.
    virtual void OnWritten(const Outcome& outcome, MonotonicTime now) = 0;
  };

  /// One write, from Propose to OnWritten.
  class Write {
   public:
    Write(std::shared_ptr<ProposalBatcher> batcher, Writer* writer)
        : batcher_(std::move(batcher)), writer_(writer) {}
    /// Whoever waits does so no more. On the loop.
    void Forget() { writer_ = nullptr; }

   private:
    friend class ProposalBatcher;
    const std::shared_ptr<ProposalBatcher> batcher_;
    Writer* writer_;  // the loop's
    Outcome outcome_;
  };

  ProposalBatcher(member::Member* member, http::Loop* loop) : member_(*member), loop_(*loop) {}

  /// See Member::ProposeAll; gives the request its id. The caller forgets the write before `writer` goes. On
  /// the loop.
  std::shared_ptr<Write> Propose(v2store::RequestView request, MonotonicTime deadline, Writer* writer);

 private:
  using Writes = std::vector<std::shared_ptr<Write>>;

  void ProposeAll();
  void Finish(std::shared_ptr<Write> write);
  static void Deliver(std::shared_ptr<ProposalBatcher> batcher);
  void DeliverSome();

  member::Member& member_;
  http::Loop& loop_;
  std::vector<member::Proposal> proposed_;  // the loop's
  absl::Mutex mutex_;
  Writes finished_ ABSL_GUARDED_BY(mutex_);
  // The loop's: outcomes under way.
  Writes delivering_;
  size_t next_ = 0;
};

/// One for each loop. Thread-safe.
class ProposalBatchers {
 public:
  explicit ProposalBatchers(member::Member* member) : member_(*member) {}

  std::shared_ptr<ProposalBatcher> Of(http::Loop& loop);

 private:
  member::Member& member_;
  absl::Mutex mutex_;
  absl::flat_hash_map<http::Loop*, std::shared_ptr<ProposalBatcher>> batchers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::api_v2
