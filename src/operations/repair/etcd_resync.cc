#include "operations/repair/etcd_resync.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace kvorum::repair {
namespace {

constexpr std::chrono::milliseconds kStepInterval(100);
constexpr size_t kEntriesPerStep = 300;
/// By default, etcd 3.4 and 3.5 compact their log every 100,000 entries, and later releases more often.
constexpr size_t kMaxEntries = 300'000;
constexpr std::chrono::seconds kCopyRetryInterval(10);

}  // namespace

EtcdResync::EtcdResync(const Parts& parts, std::string directory)
    : parts_(parts), member_(*parts.member), directory_(std::move(directory)), writer_(parts) {}

void EtcdResync::Start(std::vector<MemberId> majority) {
  const bool was_running = is_running();
  majority_ = std::move(majority);
  if (was_running) return;
  snapshot_index_ = member_.beside_etcd().trace.events().snapshot_index;
  proposed_ = 0;
  if (copy_ == Copy::kDone) copy_ = Copy::kMissing;
  Step();
}

void EtcdResync::Stop() {
  if (!is_running()) return;
  majority_.clear();
  awaited_.clear();
  parts_.executor->CancelTimer(timer_);
  member_.beside_etcd().awaits_snapshot.store(false);
}

void EtcdResync::Step() {
  if (!parts_.scheduler->is_running() ||
      member_.beside_etcd().trace.events().snapshot_index != snapshot_index_)
    return member_.beside_etcd().awaits_snapshot.store(false);
  timer_ = parts_.executor->PostAfter(kStepInterval, [this] { Step(); });
  if (copy_ == Copy::kMissing) KeepDatabase();

  const health::ClusterHealth health = member_.health().Current();
  const auto is_source = [this](const health::MemberHealth& member) {
    return member.answers && std::ranges::contains(majority_, member.id);
  };
  const auto source = std::ranges::find_if(health.members, is_source);
  if (member_.status().is_leader && source != health.members.end())
    member_.membership().StepDownFor(source->id);
  const health::MemberHealth* const leader = health.Find(member_.leader());
  const bool has_source = leader != nullptr && is_source(*leader);
  // A quorum that needs this member's acknowledgements must not lose them.
  const bool is_needed = !health.IsQuorum(is_source);
  const bool awaits_snapshot = copy_ == Copy::kDone && has_source && !is_needed;
  member_.beside_etcd().awaits_snapshot.store(awaits_snapshot);

  if (copy_ != Copy::kDone) return;
  if (is_needed) return Await("the etcd voters to form a quorum without this member");
  if (!has_source) return Await("one of the agreeing etcd voters to lead; run `kvorumctl move-leader`");
  if (proposed_ >= kMaxEntries) return Await("a snapshot; if none comes, lower etcd's snapshot-count");
  Await("the leader to compact its log");
  if (pending_probes_ > 0) return;
  if (std::exchange(is_etcd_keeping_up_, true)) {
    member_.writes().ProposeNoOps(kEntriesPerStep);
    proposed_ += kEntriesPerStep;
  }
  for (const health::MemberHealth& member : health.members) {
    if (member.runs_etcd() && member.votes() && member.answers) ProbeBacklog(member);
  }
}

void EtcdResync::ProbeBacklog(const cluster::Member& etcd) {
  // Before it looks a lease up, etcd applies all committed entries. No lease has the ID 0.
  ++pending_probes_;
  parts_.calls->LeaseTimeToLive(
      etcd.peer_urls, LeaseId(0), /*with_keys=*/false,
      parts_.executor->clock().Now() + member_.options().request_timeout(),
      [this](const absl::StatusOr<lease::LeaseView>& answer) {
        parts_.executor->Post([this, has_applied = absl::IsNotFound(answer.status())] {
          --pending_probes_;
          is_etcd_keeping_up_ = is_etcd_keeping_up_ && has_applied;
        });
      });
}

void EtcdResync::KeepDatabase() {
  copy_ = Copy::kRunning;
  const auto on_copied = [this](const absl::Status& status) {
    if (status.ok()) {
      copy_ = Copy::kDone;
      return;
    }
    Await("a copy of this member's database, which has failed: " + std::string(status.message()));
    parts_.executor->PostAfter(kCopyRetryInterval, [this] { copy_ = Copy::kMissing; });
  };
  parts_.background->Post([this, on_copied] {
    // The member keeps the first and the latest of the databases that differed.
    std::string path = directory_ + "/db";
    if (parts_.env->Exists(path).value_or(false)) path = directory_ + "/0000000000000000.snap.db";
    writer_.Replace(path, [this, on_copied](const absl::Status& status) {
      parts_.executor->Post([on_copied, status] { on_copied(status); });
    });
  });
}

void EtcdResync::Await(const std::string& reason) {
  if (std::exchange(awaited_, reason) != reason)
    KVORUM_LOG(*parts_.logger, kWarn, "the resync from etcd is waiting", {"for", reason});
}

}  // namespace kvorum::repair
