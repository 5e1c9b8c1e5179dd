#pragma once

#include <functional>
#include <map>
#include <memory>

#include "absl/synchronization/mutex.h"
#include "node/member/member.h"
#include "node/member/renewal_forwarder.h"

namespace kvorum::member {

/// Renewals and queries of leases, which only the leader can answer: here where this member leads, else on
/// the leader through its peer URLs, with backoff until the request timeout
/// (docs/internals/etcd/peer-protocol.md, "/leases"). Thread-safe.
class LeaseRequests final : public Leases {
 public:
  /// `write_resets`: has the log take what renewals wait for (lease::Lessor::TakeResets).
  LeaseRequests(Member* member, lease::Lessor* lessor, std::function<void()> write_resets, const Ports& ports)
      : member_(*member),
        lessor_(*lessor),
        write_resets_(std::move(write_resets)),
        ports_(ports),
        forwarder_(ports.calls, ports.clock, &member->options()) {}

  /// What waits for its next try fails, and what comes after.
  void Stop();

  void RenewFor(Client client, LeaseId id, Done<int64_t> done) override;
  void RenewAsLeader(std::vector<LeaseId> ids, Done<std::vector<int64_t>> done) override;
  void TimeToLive(LeaseId id, bool with_keys, Done<lease::LeaseView> done) override;
  void List(MonotonicTime deadline, Done<std::vector<LeaseId>> done) override;

 private:
  template <typename T>
  struct Request {
    LeaseId id;
    MonotonicTime deadline;
    std::function<absl::StatusOr<T>()> here;
    std::function<void(RenewalForwarder::Target leader, const Request& self, Done<T> done)> there;
    Done<T> done;
  };
  template <typename T>
  using RequestPtr = std::shared_ptr<Request<T>>;  // shared with the one callback that is under way

  /// REQUIRES: Reads::ConfirmAhead has succeeded since the renewal arrived
  absl::StatusOr<int64_t> RenewConfirmed(LeaseId id);

  template <typename T>
  std::chrono::nanoseconds Waited(const Request<T>& request) const;
  template <typename T>
  MonotonicTime EndOfAttempt(const Request<T>& request) const;
  template <typename T>
  void Try(RequestPtr<T> request);
  template <typename T>
  void AskHere(RequestPtr<T> request);
  template <typename T>
  void AskLeader(const MemberStatus& status, RequestPtr<T> request);
  template <typename T>
  void OnAnswer(RequestPtr<T> request, absl::StatusOr<T> answer);
  template <typename T>
  bool Contradicts(LeaseId id, const absl::StatusOr<T>& answer) const;
  template <typename T>
  void TryAgain(RequestPtr<T> request, absl::Status overdue);

  /// Takes a request off the list of those that wait for their next try; false where it is not there.
  bool StopWaiting(uint64_t number);

  Member& member_;
  lease::Lessor& lessor_;
  const std::function<void()> write_resets_;
  const Ports ports_;
  RenewalForwarder forwarder_;

  absl::Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t last_number_ ABSL_GUARDED_BY(mutex_) = 0;
  /// How those that wait for their next try are answered, by number.
  std::map<uint64_t, absl::AnyInvocable<void(absl::Status)>> waiting_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::member
