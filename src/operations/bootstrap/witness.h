#pragma once

#include <optional>

#include "absl/status/status.h"
#include "operations/archive/writer/later_writes.h"
#include "operations/bootstrap/bootstrap.h"

namespace kvorum::bootstrap {

/// Asks the archive whether a member that would go on alone lacks acknowledged writes. No other member could
/// tell: the member is the only voter, or is being forced. One start asks at most once.
class Witness {
 public:
  /// Borrows `options`.
  explicit Witness(const Options* options) : options_(*options) {}

  /// Whether --abandon-revision gives up exactly the writes that the member lacks. The start is then forced.
  bool IsOverruled(const LocalState& local, const Prepared& prepared);
  /// Call before a restart or a forced start changes any file. Tells `prepared` what a forced start must
  /// raise. Errors: FailedPrecondition, with the remedies.
  absl::Status Check(const LocalState& local, Prepared& prepared);

 private:
  bool Applies(const LocalState& local, bool forces) const;
  const archive::Testimony& Ask(const LocalState& local, const Prepared& prepared, bool forces);

  const Options& options_;
  std::optional<archive::Testimony> testimony_;
};

}  // namespace kvorum::bootstrap
