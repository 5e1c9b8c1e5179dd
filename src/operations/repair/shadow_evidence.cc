#include "operations/repair/shadow_evidence.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/status.h"
#include "base/utf8.h"
#include "fmt/format.h"
#include "operations/bootstrap/identity_file.h"
#include "operations/bootstrap/shadow_directory.h"

namespace kvorum::repair {
namespace {

using kvorumpb::ShadowRecord;
using Kind = recovery::HashVerdict::Kind;

constexpr std::chrono::seconds kSaveInterval(10);
constexpr size_t kMaxReasonBytes = 500;

int64_t UnixSeconds(const Parts& parts) {
  return parts.executor->clock().WallNow().time_since_epoch() / std::chrono::seconds(1);
}

/// The highest value that an etcd member reveals; NaN if none does.
double HighestOfEtcd(member::Member& member, std::optional<int64_t> health::EtcdFacts::* fact) {
  std::optional<int64_t> highest;
  for (const health::MemberHealth& other : member.health().Current().members) {
    if (other.etcd) highest = std::max(highest, *other.etcd.*fact);
  }
  return highest ? static_cast<double>(*highest) : std::numeric_limits<double>::quiet_NaN();
}

}  // namespace

absl::StatusOr<std::unique_ptr<ShadowEvidence>> ShadowEvidence::Open(const Parts& parts,
                                                                     const std::string& data_dir) {
  const std::string directory = bootstrap::ShadowDirectory(data_dir);
  const auto refuse = [&directory](std::string_view why) {
    return absl::FailedPreconditionError(
        fmt::format("{0}/record {1}. To begin a new trial, move {0} away", directory, why));
  };
  const uint64_t cluster_id = parts.member->cluster_id().value();
  const absl::StatusOr<std::string> content = bootstrap::ReadSealedFile(*parts.env, directory + "/record");
  ShadowRecord record;
  if (absl::IsNotFound(content.status())) {
    record.set_cluster_id(cluster_id);
    record.set_since_unix_seconds(UnixSeconds(parts));
    record.set_counted_index(parts.member->applied_index());
  } else if (!content.ok() || !record.ParseFromString(*content)) {
    return refuse(content.ok() ? "is malformed"
                               : "is unreadable: " + std::string(content.status().message()));
  }
  if (record.cluster_id() != cluster_id)
    return refuse(fmt::format("is about another cluster, {:x}", record.cluster_id()));
  return std::unique_ptr<ShadowEvidence>(new ShadowEvidence(parts, directory, std::move(record)));
}

ShadowEvidence::ShadowEvidence(const Parts& parts, std::string directory, ShadowRecord record)
    : parts_(parts),
      directory_(std::move(directory)),
      copy_(parts),
      ticked_at_(parts.executor->clock().Now()),
      record_(std::move(record)) {
  AddMetrics();
  parts.scheduler->Every(parts.member->options().heartbeat_interval, [this] { Tick(); });
  parts.scheduler->Every(kSaveInterval, [this] { SaveSoon(); });
}

void ShadowEvidence::AddMetrics() {
  using metrics::Declared;
  metrics::Registry& registry = *parts_.metrics;
  const auto field = [this](auto getter, double unit = 1) {
    return [this, getter, unit] { return static_cast<double>((record().*getter)()) * unit; };
  };
  const auto etcd = [this](auto fact) {
    return [this, fact] { return HighestOfEtcd(*parts_.member, fact); };
  };
  registry.NewGaugeCallback("kvorum_shadow_observed_seconds_total",
                            "The time for which this shadow has followed a leader, across restarts.",
                            field(&ShadowRecord::observed_milliseconds, 0.001), Declared::kCounter);
  registry.NewGaugeCallback("kvorum_shadow_entries_applied_total",
                            "The log entries that this shadow has applied.",
                            field(&ShadowRecord::entries_applied), Declared::kCounter);
  registry.NewGaugeCallback("kvorum_shadow_comparisons_total",
                            "The comparisons of this shadow's keys with a voter's.",
                            field(&ShadowRecord::comparisons), Declared::kCounter);
  registry.NewGaugeCallback("kvorum_shadow_comparisons_skipped_total",
                            "The comparisons that could not be made.",
                            field(&ShadowRecord::comparisons_skipped), Declared::kCounter);
  registry.NewGaugeCallback("kvorum_shadow_differences_total", "The comparisons that found a difference.",
                            field(&ShadowRecord::differences), Declared::kCounter);
  registry.NewGaugeCallback("kvorum_shadow_etcd_database_bytes",
                            "The largest database of an etcd member; NaN if unknown.",
                            etcd(&health::EtcdFacts::database_bytes));
  registry.NewGaugeCallback("kvorum_shadow_etcd_resident_memory_bytes",
                            "The highest resident memory of an etcd member; NaN if unknown.",
                            etcd(&health::EtcdFacts::resident_memory_bytes));
  registry.NewGaugeCallback("kvorum_shadow_etcd_quota_bytes",
                            "The highest quota of an etcd member; NaN if unknown.",
                            etcd(&health::EtcdFacts::quota_bytes));
}

ShadowRecord ShadowEvidence::record() const {
  const absl::MutexLock lock(&mutex_);
  return record_;
}

void ShadowEvidence::Tick() {
  const member::MemberStatus status = parts_.member->status();
  const auto elapsed =
      std::chrono::floor<std::chrono::milliseconds>(parts_.executor->clock().Now() - ticked_at_);
  ticked_at_ += elapsed;
  const absl::MutexLock lock(&mutex_);
  CountEntries();
  // A paused process has observed nothing.
  if (status.ready && status.leader != MemberId(0) && elapsed < parts_.member->options().election_timeout)
    record_.set_observed_milliseconds(record_.observed_milliseconds() + elapsed.count());
}

void ShadowEvidence::CountEntries() {
  const uint64_t applied = parts_.member->applied_index();
  if (applied <= record_.counted_index()) return;
  record_.set_entries_applied(record_.entries_applied() + applied - record_.counted_index());
  record_.set_counted_index(applied);
}

void ShadowEvidence::AddComparison(const recovery::HashVerdict& verdict, int64_t revision, MemberId voter) {
  const absl::MutexLock lock(&mutex_);
  SaveSoon();  // that task waits for the lock
  if (verdict.kind == Kind::kSkipped) {
    record_.set_comparisons_skipped(record_.comparisons_skipped() + 1);
    record_.set_skipped_in_a_row(record_.skipped_in_a_row() + 1);
    return record_.set_last_skip_reason(ToUtf8(verdict.detail.substr(0, kMaxReasonBytes)));
  }
  record_.set_comparisons(record_.comparisons() + 1);
  record_.clear_skipped_in_a_row();
  record_.set_last_comparison_unix_seconds(UnixSeconds(parts_));
  record_.set_last_comparison_revision(revision);
  if (verdict.kind == Kind::kEqual) return;
  kvorumpb::ShadowDifference& difference = *record_.mutable_last_difference();
  difference.set_unix_seconds(record_.last_comparison_unix_seconds());
  difference.set_revision(revision);
  difference.set_voter(voter.value());
  difference.set_detail(verdict.detail);
  if (record_.differences() == 0) *record_.mutable_first_difference() = difference;
  record_.set_differences(record_.differences() + 1);
  if (record_.kept_file().empty() && !std::exchange(is_copying_, true))
    parts_.background->Post([this] { KeepDatabase(); });
}

void ShadowEvidence::KeepDatabase() {
  const std::string path = directory_ + "/difference.db";
  copy_.Write(path, [this, path](const absl::Status& status) {
    const absl::MutexLock lock(&mutex_);
    is_copying_ = false;
    if (status.ok()) record_.set_kept_file(ToUtf8(path));
    record_.set_kept_file_error(ToUtf8(MessageView(status)));
    SaveSoon();
  });
}

absl::Status ShadowEvidence::AddSnapshot(uint64_t index) {
  {
    const absl::MutexLock lock(&mutex_);
    CountEntries();
    record_.set_counted_index(std::max(index, record_.counted_index()));
    record_.set_snapshots_received(record_.snapshots_received() + 1);
  }
  return Save();
}

void ShadowEvidence::SaveSoon() {
  parts_.background->Post([this] {
    if (const absl::Status saved = Save(); !saved.ok())
      KVORUM_LOG(*parts_.logger, kWarn, "failed to save the shadow's record", {"error", saved});
  });
}

absl::Status ShadowEvidence::Save() {
  const absl::MutexLock lock(&file_mutex_);
  KVORUM_RETURN_IF_ERROR(parts_.env->CreateDirectories(directory_));
  return bootstrap::WriteSealedFile(*parts_.env, directory_ + "/record", record().SerializeAsString());
}

}  // namespace kvorum::repair
