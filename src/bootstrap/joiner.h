#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "bootstrap/bootstrap.h"
#include "bootstrap/founding.h"

namespace kvorum::bootstrap {

/// The start of a member with --join: it greets the other machines until it knows its place, and keeps
/// IdentityNote. founding.h has the rules. One for each process.
class Joiner {
 public:
  /// Writes the data and the log of a new cluster's only founder.
  using Restore = std::function<absl::Status(const Place&)>;
  struct Ports {
    /// The peer URLs that --join stands for now. Any thread; must not wait.
    std::function<std::vector<std::string>()> addresses;
    bool is_fixed = true;  ///< they do not come from DNS
    std::function<uint64_t()> entropy;
    /// See IdentityNote::birthmark.
    std::function<uint64_t(const std::string& directory)> birthmark;
    decltype(Round::find_archived) find_archived = nullptr;
    Restore restore = nullptr;  ///< null: a new cluster is empty
  };
  /// Borrows what `options` borrows.
  Joiner(Options options, const member::MemberOptions& member, Ports ports);

  /// One attempt, which waits for the answers of others. Then as RepairAndPrepare. Errors besides: those of
  /// founding.h.
  absl::StatusOr<Prepared> Prepare(bool has_waited);

  // Thread-safe.

  /// Nothing before the first attempt.
  std::optional<member::Greeting> greeting() const;
  /// The same. A caller that has data is greeted in the next attempt.
  std::optional<member::Greeting> Answer(const member::Greeting& other);
  std::vector<std::string> addresses() const { return ports_.addresses(); }
  /// `kvorumctl init`: for a while, the present addresses count as a fixed list.
  void Init();
  /// The member has its log, and is about to use it. Waits for the disk, as does the next.
  absl::Status NoteStarted(MemberId id, ClusterId cluster) const;
  absl::Status NoteRemoved() const;

 private:
  absl::Status FindPlace(bool has_waited);
  /// Begins a new one where needed.
  absl::Status FinishRestore(IdentityNote& note);
  absl::StatusOr<IdentityNote> ReadIdentity(bool has_log);
  absl::Status Save(const IdentityNote& note);
  member::Greeting Publish(const IdentityNote& note, bool is_known_elsewhere);
  Round Greet(const IdentityNote& note);

  Options options_;
  const Ports ports_;
  Env& env_;
  const Layout layout_;
  const member::Greeting constant_;

  mutable absl::Mutex mutex_;
  std::optional<member::Greeting> greeting_ ABSL_GUARDED_BY(mutex_);
  std::set<std::string> callers_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime init_until_ ABSL_GUARDED_BY(mutex_) = MonotonicTime::min();
};

}  // namespace kvorum::bootstrap
