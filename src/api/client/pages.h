#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "api/client/cluster.h"
#include "proto/history.pb.h"
#include "proto/rpc.pb.h"

namespace kvorum::client {

/// Reads a range at one revision, one page at a time. A page has a few megabytes at most, or a single key.
/// The protocol limits only the number of keys, so that limit is derived from the previous page, and an
/// oversized response is dropped unread. Shared with pending callbacks.
class Pages : public std::enable_shared_from_this<Pages> {
 public:
  struct Options {
    CallOptions call;
    int64_t first_keys = 4;
    int64_t max_keys = 1000;
  };
  Pages(std::shared_ptr<Cluster> cluster, etcdserverpb::RangeRequest range, Options options);

  using Done = absl::AnyInvocable<void(absl::StatusOr<etcdserverpb::RangeResponse> page)>;
  /// REQUIRES: more()
  void Next(Done done);
  /// The next page begins at `key` or later.
  void SkipTo(const std::string& key);

  /// Postpones automatic compaction of revision(). Blocks. Errors: Unimplemented from etcd and earlier
  /// releases.
  absl::StatusOr<kvorumpb::HoldResponse> Hold(kvorumpb::HoldRequest::Rollback rollback = {}) const;

  bool more() const { return more_; }
  /// 0 before the first page of a range at the newest revision.
  int64_t revision() const { return request_.revision(); }

 private:
  void Take(const etcdserverpb::RangeResponse& page);

  const std::shared_ptr<Cluster> cluster_;
  const Options options_;
  etcdserverpb::RangeRequest request_;
  bool more_ = true;
};

/// A blocking iterator over pairs, sorted by key.
class PairSource {
 public:
  virtual ~PairSource() = default;
  /// Null at the end. The pair lives until the next call.
  virtual absl::StatusOr<mvccpb::KeyValue*> Next() = 0;
};

/// Returns `key` if that is wanted, and otherwise a later key before which none is wanted, or null if no
/// later key is wanted.
using Seek = std::function<std::optional<std::string>(const std::string& key)>;

/// Iterates over the keys of Pages.
class PairReader final : public PairSource {
 public:
  /// Errors pass through `explain`, if there is one.
  explicit PairReader(std::shared_ptr<Pages> pages,
                      std::function<absl::Status(const absl::Status&)> explain = nullptr)
      : pages_(std::move(pages)), explain_(std::move(explain)) {}

  /// Protects the revision from automatic compaction during further reads, if the cluster supports holds.
  void HoldHistory() { next_hold_ = MonotonicTime::min(); }
  /// Leaves out the unwanted keys, most of them unread. `seek` may be null.
  void Select(Seek seek) { seek_ = std::move(seek); }
  absl::StatusOr<mvccpb::KeyValue*> Next() override;
  /// Leaves out the other keys that begin with `prefix`.
  void SkipPrefix(const std::string& prefix);
  /// Stops at the first error from `visit`.
  absl::Status ForEach(absl::FunctionRef<absl::Status(mvccpb::KeyValue& pair)> visit);

  /// REQUIRES: Next was OK
  int64_t revision() const { return pages_->revision(); }

 private:
  absl::StatusOr<mvccpb::KeyValue*> NextOfAll();

  const std::shared_ptr<Pages> pages_;
  const std::function<absl::Status(const absl::Status&)> explain_;
  Seek seek_;
  etcdserverpb::RangeResponse page_;
  int at_ = 0;
  MonotonicTime next_hold_ = MonotonicTime::max();
};

/// Calls `visit` for each key of either reader, in order, with null for a reader that lacks the key.
absl::Status ForEachOfBoth(PairSource& a, PairSource& b,
                           absl::FunctionRef<absl::Status(mvccpb::KeyValue* a, mvccpb::KeyValue* b)> visit);

}  // namespace kvorum::client
