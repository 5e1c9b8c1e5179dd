#include "operations/archive/writer/archive_state.h"

#include <utility>

#include "base/vital_metrics.h"

namespace kvorum::archive {

using Range = member::ArchiveStatus::Range;

ArchiveState::ArchiveState(const Clock* clock, metrics::Registry* metrics)
    : clock_(*clock),
      failures_(metrics->NewCounter("kvorum_archive_failures_total",
                                    "Number of failed attempts to write to the archive.")) {
  metrics->NewGaugeCallback("kvorum_archive_position", "Index of the last archived Raft log entry.",
                            [this] { return static_cast<double>(position()); });
  metrics->NewGaugeCallback(metrics::vital::kArchiveLag, "How long changes have been waiting to be archived.",
                            [this] { return std::chrono::duration<double>(lag()).count(); });
  metrics->NewGaugeCallback(
      metrics::vital::kAwaitsBaseBackup,
      "Whether the archive counts as failing only because its first base backup is pending.",
      [this] { return status().awaits_base_backup ? 1.0 : 0.0; });
  metrics->NewGaugeCallback(
      metrics::vital::kArchiveFailing,
      "Whether the archive cannot be read or written, or its newest state cannot be restored.",
      [this] { return status().restorable ? 0.0 : 1.0; });
  metrics->NewGaugeCallback(metrics::vital::kArchiveCutShort,
                            "Whether the size limit leaves less history than the retention period.",
                            [this] { return is_cut_short_.load() ? 1.0 : 0.0; });
  metrics->NewGaugeCallback(metrics::vital::kArchiveAhead,
                            "The revision up to which the archive has writes that the cluster lacks, or 0.",
                            [this] { return static_cast<double>(undecided_revision_.load()); });
  metrics->NewGaugeCallback(metrics::vital::kArchiveCannotDelete,
                            "Whether the last attempts to remove old objects from the archive have failed.",
                            [this] { return cannot_delete_.load() ? 1.0 : 0.0; });
  const auto time = [this](int64_t Range::* field) {
    return [this, field] { return static_cast<double>(status().restorable.value_or(Range()).*field); };
  };
  metrics->NewGaugeCallback("kvorum_archive_restorable_from_timestamp_seconds",
                            "The archive can restore every point from this time on (0: it is failing).",
                            time(&Range::from_unix_seconds));
  metrics->NewGaugeCallback("kvorum_archive_restorable_to_timestamp_seconds",
                            "The archive can restore every point up to this time (0: it is failing).",
                            time(&Range::to_unix_seconds));
}

member::ArchiveStatus ArchiveState::status() const {
  const absl::MutexLock lock(&mutex_);
  if (const std::string& error = error_.empty() ? write_check_error_ : error_; !error.empty())
    return {.restorable = std::nullopt, .error = error, .lag = lag()};
  return {.restorable = range_,
          .error = range_ ? "" : "the archive has no usable base backup of this cluster yet",
          .lag = lag(),
          .awaits_base_backup = is_new_};
}

std::chrono::nanoseconds ArchiveState::lag() const {
  const int64_t since = behind_since_.load();
  if (since == 0) return std::chrono::nanoseconds(0);
  return clock_.Now().time_since_epoch() - std::chrono::nanoseconds(since);
}

void ArchiveState::FallBehind() {
  int64_t none = 0;
  if (behind_since_.load() == none)
    behind_since_.compare_exchange_strong(none, clock_.Now().time_since_epoch().count());
}

void ArchiveState::SetRange(std::optional<Range> range) {
  const absl::MutexLock lock(&mutex_);
  range_ = range;
  is_new_ = false;
}

void ArchiveState::ClearRange() {
  const absl::MutexLock lock(&mutex_);
  range_.reset();
}

bool ArchiveState::ExchangeWriteCheck(const absl::Status& status) {
  if (!status.ok()) failures_.Add();
  std::string error =
      status.ok() ? ""
                  : "this member could not write the archive as the leader: " + std::string(status.message());
  const absl::MutexLock lock(&mutex_);
  return !std::exchange(write_check_error_, std::move(error)).empty();
}

void ArchiveState::SetError(const absl::Status& status) {
  if (!status.ok()) failures_.Add();
  const absl::MutexLock lock(&mutex_);
  error_ = std::string(status.message());
}

}  // namespace kvorum::archive
