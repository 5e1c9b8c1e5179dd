#include "operations/repair/self_repair.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "consensus/replication/errors.h"
#include "operations/repair/shadow_evidence.h"
#include "store/backend/scrub.h"

namespace kvorum::repair {

SelfRepair::SelfRepair(const Options& options, const bootstrap::Options* bootstrap,
                       const bootstrap::Prepared& prepared, Owner owner)
    : options_(options),
      bootstrap_(*bootstrap),
      layout_(prepared.layout),
      record_(prepared.record),
      first_snapshot_(prepared.start.log->FirstIndex() - 1),
      is_restart_(prepared.initialized),
      is_being_repaired_(prepared.is_being_repaired),
      owner_(std::move(owner)) {}

SelfRepair::~SelfRepair() = default;

absl::Status SelfRepair::Watch(const Parts& parts) {
  const absl::MutexLock lock(&mutex_);
  parts_ = parts;
  copied_at_ = record_->Get().copied_at;
  parts.Publish(&health::Integrity::is_copy, copied_at_ != 0);
  peer_memory_ = std::make_unique<PeerMemory>(parts, record_.get(), options_.save_interval);
  if (parts.member->is_shadow()) {
    KVORUM_ASSIGN_OR_RETURN(evidence_, ShadowEvidence::Open(parts, bootstrap_.data_dir));
  } else {
    comparison_ = std::make_unique<Comparison>(
        options_, parts,
        Comparison::Outcomes{.on_outvoted = std::bind_front(&SelfRepair::ReportLater, this, Cause::kDatabase),
                             .on_confirmed = std::bind_front(&SelfRepair::ConfirmCopy, this)});
    kv_comparison_ = std::make_unique<KvComparison>(options_, parts);
  }
  learner_comparison_ = std::make_unique<LearnerComparison>(options_, parts, evidence_.get());
  etcd_comparison_ = std::make_unique<EtcdComparison>(parts, layout_, OutcomesBesideEtcd());
  files_ = std::make_unique<FileWatch>(options_, parts, layout_, first_snapshot_,
                                       std::bind_front(&SelfRepair::ReportLater, this, Cause::kLog));
  const auto database = [scrub = std::make_shared<backend::Scrub>(parts.backend)](size_t bytes) {
    return scrub->Step(bytes);
  };
  const auto small_files = [this](size_t) {
    peer_memory_->Save();
    return files_->ScrubOtherFiles();
  };
  scrubber_ = std::make_unique<Scrubber>(
      options_.scrub_interval,
      Scrubber::Ports{.scheduler = parts.scheduler,
                      .executor = parts.background,
                      .steps = {database, std::bind_front(&FileWatch::ScrubLog, files_.get()), small_files},
                      .scheduler_executor = parts.executor,
                      .after_round =
                          [this] {
                            if (comparison_ != nullptr) comparison_->AfterScrub();
                          },
                      .metrics = parts.metrics});
  return absl::OkStatus();
}

EtcdComparison::Outcomes SelfRepair::OutcomesBesideEtcd() {
  return {.on_difference =
              [this](MemberId etcd_member, const std::string& detail) {
                if (evidence_ == nullptr) return;
                evidence_->AddComparison({recovery::HashVerdict::Kind::kDifferent, detail},
                                         parts_.member->current_revision(), etcd_member);
              },
          .on_doubtful_member_gone =
              [this] {
                if (comparison_ != nullptr) comparison_->AfterScrub();
              }};
}

std::string SelfRepair::EncodeShadowRecord() const { return evidence_->record().SerializeAsString(); }

void SelfRepair::SaveEvidence() {
  if (evidence_ != nullptr) evidence_->SaveSoon();
}

void SelfRepair::Start(absl::AnyInvocable<void()> ready) {
  peer_memory_->Update();
  if (is_being_repaired_) AwaitResync(0);
  scrubber_->Start();
  etcd_comparison_->BeforeServing([this, ready = std::move(ready)]() mutable {
    // An outvoted member serves nothing but its status.
    parts_.member->beside_etcd().hold.is_refusing() ? ready() : CheckHashes(std::move(ready));
  });
}

void SelfRepair::CheckHashes(absl::AnyInvocable<void()> ready) {
  if (!options_.initial_corrupt_check || !is_restart_ || evidence_ != nullptr) return ready();
  kv_comparison_->BeforeServing([this, ready = std::move(ready)](const absl::Status& status) mutable {
    if (!parts_.scheduler->is_running()) return;
    status.ok() ? comparison_->BeforeServing(std::move(ready)) : owner_.on_fatal(status);
  });
}

void SelfRepair::Report(Cause cause, const absl::Status& corruption, bool can_stop) {
  absl::ReleasableMutexLock lock(&mutex_);
  if (corruption_recorded_ && can_stop) return;
  // The peers in memory may be the only remaining copy of the member list.
  if (peer_memory_ != nullptr && parts_.env->CreateDirectories(layout_.member_dir).ok()) peer_memory_->Save();
  if (!corruption_recorded_ || replication::IsForgotten(corruption))
    corruption_recorded_ = bootstrap::RecordCorruption(bootstrap_, *record_, cause, corruption);
  const absl::Status recorded = *corruption_recorded_;
  lock.Release();
  if (recorded.ok()) return owner_.on_corruption(can_stop);
  owner_.on_fatal(absl::InternalError(
      absl::StrCat(corruption.message(), "; cannot start a repair: ", recorded.message())));
}

void SelfRepair::ReportLater(Cause cause, const absl::Status& corruption) {
  parts_.background->Post([this, cause, corruption] { Report(cause, corruption, /*can_stop=*/true); });
}

absl::Status SelfRepair::RecordCopy(uint64_t index) {
  if (evidence_ != nullptr) KVORUM_RETURN_IF_ERROR(evidence_->AddSnapshot(index));
  const absl::MutexLock lock(&mutex_);
  return SetCopy(std::max(index, copied_at_));
}

void SelfRepair::ConfirmCopy(uint64_t index) {
  parts_.background->Post([this, index] {
    const absl::MutexLock lock(&mutex_);
    // If this fails, the next comparison tries again.
    if (copied_at_ != 0 && index > copied_at_) SetCopy(0).IgnoreError();
  });
}

absl::Status SelfRepair::SetCopy(uint64_t index) {
  KVORUM_RETURN_IF_ERROR(
      record_->Update([index](recovery::IdentityRecord& record) { record.copied_at = index; }));
  copied_at_ = index;
  parts_.executor->Post([this, index] { parts_.Publish(&health::Integrity::is_copy, index != 0); });
  return absl::OkStatus();
}

/// `end` is the last index at the time when the Raft log reached the repair's bounds; 0 until then.
void SelfRepair::AwaitResync(uint64_t end) {
  const health::LogReach log = parts_.member->condition().log;
  if (end == 0 && !log.is_refilling) end = log.last_index;
  if (end == 0 || log.acked_index < std::min(end, log.last_index)) {
    parts_.executor->PostAfter(parts_.member->options().heartbeat_interval,
                               [this, end] { AwaitResync(end); });
    return;
  }
  parts_.background->Post([this] {
    const auto finish = [this](recovery::IdentityRecord& record) {
      if (record.repair.stage != recovery::Repair::Stage::kResyncing) return;
      KVORUM_LOG(*parts_.logger, kInfo, "the repair of this member is complete",
                 {"reason", record.repair.last.reason});
      record.repair.stage = recovery::Repair::Stage::kDone;
    };
    // If this fails, the next write of the identity file includes the change.
    record_->Update(finish).IgnoreError();
  });
}

}  // namespace kvorum::repair
