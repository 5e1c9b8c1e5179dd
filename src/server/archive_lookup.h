#pragma once

#include <optional>

#include "absl/status/statusor.h"
#include "base/clock.h"
#include "base/config/config.h"
#include "base/ids.h"

namespace kvorum::server {

/// bootstrap::FindArchived for --archive. Keeps a result that delays the start, so that the bucket is not
/// listed at each attempt.
class ArchiveLookup {
 public:
  explicit ArchiveLookup(const config::Config* config) : config_(config) {}

  absl::StatusOr<std::optional<ClusterId>> operator()();

 private:
  absl::StatusOr<std::optional<ClusterId>> Find() const;

  const config::Config* config_;  ///< borrowed
  absl::StatusOr<std::optional<ClusterId>> found_;
  MonotonicTime found_until_{};
};

}  // namespace kvorum::server
