#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "node/member/member.h"
#include "node/recovery/claims.h"

namespace kvorum::maintenance {

/// Performs the join handshakes (member::Greeting) of a running member that was started with --join. The
/// handshakes find members whose address has changed, machines that want to join, and clones of this member.
/// An incoming handshake is only a hint: JoinHandshakes trusts only the response from the address that the
/// handshake advertises. Methods run on the executor unless they say otherwise.
class JoinHandshakes {
 public:
  struct Options {
    member::Greeting own;
    std::function<std::vector<std::string>()> addresses;  ///< returns the addresses of --join; must not block
    /// Called when this member must shut down, because of a removal or because a clone takes precedence.
    std::function<void(bool is_removed)> on_displaced;
    /// Neither a secret nor a certificate guards the peer port, so a cluster with passwords admits nobody.
    bool admits_local_programs = false;
    bool has_root_password = false;  ///< authentication is on, or about to be turned on
  };
  /// Borrows the pointers.
  JoinHandshakes(Options options, member::Member* member, member::PeerCalls* calls, Executor* executor,
                 Logger* logger);

  void Start();
  void Stop() { is_running_ = false; }
  /// Call this once per election timeout.
  void Tick();
  /// Thread-safe.
  member::Greeting Answer(const member::Greeting& other);
  /// Returns the machines that recently asked to join and are not members yet.
  std::vector<cluster::Member> Applicants();
  /// Describes a problem with --join or with a joining machine; empty if there is none.
  std::string Warning() const;

 private:
  member::Greeting Own() const;
  bool NeedsSecret() const;
  void OnHint(const member::Greeting& other);
  void Send(const std::string& url, MemberId applicant = {});
  void RecordReachability(const std::string& url, MemberId applicant,
                          const absl::StatusOr<member::Greeting>& answer);
  void RecordListed(const std::string& url, const absl::StatusOr<member::Greeting>& answer);
  void OnAnswer(const member::Greeting& other);
  void OnClaim(recovery::Claim claim, const member::Greeting& other, std::string_view evidence);
  void Report(const member::Greeting& other, std::string_view evidence);

  /// The member that last responded at an address of --join.
  struct Responder {
    MemberId id{};
    bool is_foreign = false;
  };
  struct Applicant {
    cluster::Member member;
    MonotonicTime until;
  };

  struct Unreachable {
    std::string why;
    MonotonicTime until;
  };

  const Options options_;
  member::Member& member_;
  member::PeerCalls& calls_;
  Executor& executor_;
  Logger& logger_;
  bool is_running_ = false;
  uint64_t ticks_ = 0;
  std::set<std::string> in_flight_;  // URLs with a handshake in flight
  std::set<std::string> next_urls_;  // URLs to contact in the next round
  std::set<MemberId> hinted_;        // members whose hint was followed since the last tick
  std::map<std::string, Responder> listed_;
  std::map<MemberId, Applicant> applicants_;
  mutable absl::Mutex mutex_;
  std::map<MemberId, Unreachable> unreachable_ ABSL_GUARDED_BY(mutex_);  // unreachable applicants
};

}  // namespace kvorum::maintenance
