#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "member/member.h"

namespace kvorum::maintenance {

/// The greetings of a running member with --join. It looks for members that have moved, hears of machines
/// that want to join, and notices a clone of itself. A greeting that comes in is only a hint: what counts is
/// the answer at the address that it names. On the executor, unless a method says otherwise.
class Greeter {
 public:
  struct Options {
    member::Greeting own;
    std::function<std::vector<std::string>()> addresses;  ///< of --join; must not wait
    /// The member has to end: it was removed, or a clone has the better right to its ID.
    std::function<void(bool is_removed)> on_unwanted;
    /// It has joined a cluster that had been forced, without learning of that.
    std::function<void(uint64_t epoch)> on_epoch;
    /// It has led alone with an old image of its data.
    std::function<void(const std::string& evidence)> on_set_back;
  };
  /// Borrows the pointers.
  Greeter(Options options, member::Member* member, member::PeerCalls* calls, Executor* executor,
          Logger* logger);

  void Start();
  void Stop() { is_running_ = false; }
  /// Once in an election timeout.
  void LookAround();
  /// Thread-safe.
  member::Greeting Answer(const member::Greeting& other);
  /// Those that have asked of late, and are no members yet.
  std::vector<cluster::Member> Applicants();
  /// What is wrong with --join; empty if nothing is.
  std::string Warning() const;

 private:
  member::Greeting Own() const;
  void OnHint(const member::Greeting& other);
  void Greet(const std::string& url, MemberId applicant = {});
  void NoteReach(const std::string& url, MemberId applicant, const absl::StatusOr<member::Greeting>& answer);
  void NoteListed(const std::string& url, const absl::StatusOr<member::Greeting>& answer);
  void OnAnswer(const member::Greeting& other);

  /// Who has answered last at an address of --join.
  struct Found {
    MemberId id{};
    bool is_foreign = false;
  };
  struct Applicant {
    cluster::Member member;
    MonotonicTime until;
  };

  struct Unreached {
    std::string why;
    MonotonicTime until;
  };

  const Options options_;
  member::Member& member_;
  member::PeerCalls& calls_;
  Executor& executor_;
  Logger& logger_;
  std::atomic<uint64_t> epoch_{options_.own.epoch};
  bool is_running_ = false;
  uint64_t ticks_ = 0;
  std::set<std::string> asked_;    // and not answered yet
  std::set<std::string> rumours_;  // to be asked in the next round
  std::set<MemberId> hinted_;      // since the last tick
  std::map<std::string, Found> listed_;
  std::map<MemberId, Applicant> applicants_;
  mutable absl::Mutex mutex_;
  std::map<MemberId, Unreached> unreached_ ABSL_GUARDED_BY(mutex_);  // machines that want to join
};

}  // namespace kvorum::maintenance
