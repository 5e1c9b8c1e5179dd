#pragma once

#include <string>

#include "absl/status/status.h"
#include "operations/bootstrap/bootstrap.h"

namespace kvorum::bootstrap {

// --force-new-cluster works once, because a supervisor repeats a start whose flag was forgotten. Any start
// with the flag spends the flag, and creates the file Layout::spent_flag. A start without the flag removes
// that file.

/// Whether a spent flag still forces: the member has every committed entry, and no other voter has the flag,
/// with which that voter could have gone on alone. Pure.
bool ForcesWhenSpent(const LocalState& local);

/// The state of the flag during one start.
class ForceFlag {
 public:
  explicit ForceFlag(Options options);

  /// The options of the start, with `force_new_cluster` only while the flag takes effect.
  const Options& options() const { return options_; }
  /// Call after each Inspect. The first call decides whether the flag takes effect, and records the start.
  absl::Status Spend(LocalState& local, Prepared& prepared);
  /// Call if the forced start is refused. Returns whether the start continues as an ordinary one.
  bool IgnoreIfSpent();
  /// Forces the start, even if the flag is spent or absent, because an operator has decided anew.
  void Renew();

 private:
  const bool is_given_;
  Options options_;
  bool is_decided_ = false;
  bool was_spent_ = false;
};

/// Both are durable. A forced start clears the mark until that
/// start is complete, so that an interrupted attempt is repeated.
absl::Status MarkFlagSpent(const Options& options, const Layout& layout);
absl::Status ClearSpentFlag(const Options& options, const Layout& layout);

/// For a start that has failed, possibly before the data directory was read. Returns whether the flag is now
/// spent.
bool SpendAfterFailure(const Options& options);

/// Keeps a reason for DescribeSpentFlag in the mark, if the disk has room.
void NoteWhyFlagIsSpent(const Options& options, const Layout& layout, std::string_view reason);
/// For health::Profile::ignored_settings.
std::string DescribeSpentFlag(Env& env, const Layout& layout);

}  // namespace kvorum::bootstrap
