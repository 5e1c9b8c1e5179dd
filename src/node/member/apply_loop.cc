#include "node/member/apply_loop.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "node/member/errors.h"
#include "node/member/failure.h"
#include "store/apply/contested.h"
#include "store/apply/entry_view.h"
#include "store/apply/quick_entry.h"
#include "store/cluster/missing_v2_keys.h"
#include "store/cluster/v2_store_json.h"

namespace kvorum::member {
namespace {

/// The most results that are delivered together, with one wake-up.
constexpr size_t kMaxAnswers = 64;
/// Applying this many entries takes about as long as waking the apply thread.
constexpr size_t kMaxQuickEntries = 16;
/// The in-memory log is compacted after this many entries or bytes.
constexpr uint64_t kCompactIntervalEntries = 1000;
constexpr uint64_t kMaxCompactIntervalBytes = uint64_t{4} << 20;
/// An upper bound per entry, for the header, the frame, a hard state and a checksum record.
constexpr uint64_t kWalOverheadBytes = 128;
/// The capacity of Bytes.
constexpr size_t kMaxSnapshotDataBytes = UINT32_MAX;

}  // namespace

ApplyLoop::ApplyLoop(const Parts& parts, const MemberOptions& options, const Ports& ports)
    : parts_(parts),
      options_(options),
      ports_(ports),
      compact_interval_bytes_(std::min(options.memory.replication_bytes() / 16, kMaxCompactIntervalBytes)),
      entries_(parts.state) {
  last_snapshot_ = last_compaction_ = parts.snapshot_index.value();
  bytes_since_snapshot_ = parts.bytes_since_snapshot;
  bytes_since_compaction_ =
      compact_interval_bytes_;  // the snapshot's data is in memory until the first compaction
  if (ports_.history != nullptr) ports_.history->Connect(&parts_.state->times());
}

void ApplyLoop::Start() {
  ports_.apply_executor->Post([this] { parts_.compactor->Run(); });
}

void ApplyLoop::Stop(absl::AnyInvocable<void()> done) {
  ports_.apply_executor->Post([this, done = std::move(done)]() mutable {
    stopped_ = true;
    parts_.compactor->Stop(StoppedError());
    DeliverConfChanges();
    parts_.requests->Stop();
    done();
  });
}

void ApplyLoop::Apply(std::vector<raft::Entry> entries, bool idle, absl::AnyInvocable<void()> applied) {
  if (ports_.stage_times != nullptr && !entries.empty()) {
    ports_.stage_times->Note(replication::StageTimes::Stage::kCommitted, entries.front().index.value(),
                             entries.back().index.value(), ports_.clock->Now());
  }
  if (idle && TryApply(entries, applied)) return;
  ports_.apply_executor->Post([this, entries = std::move(entries), applied = std::move(applied)]() mutable {
    ApplyBatch(entries, applied);
  });
}

bool ApplyLoop::TryApply(const std::vector<raft::Entry>& entries, absl::AnyInvocable<void()>& applied) {
  if (entries.size() > kMaxQuickEntries) return false;
  bool done = false;
  const auto apply = [&] {
    // The Raft thread must not block on the database, which may be waiting for OnLogDurable.
    if (!ports_.backend->HasRoom() || !std::ranges::all_of(entries, apply::IsQuick)) return;
    ApplyBatch(entries, applied);
    done = true;
  };
  if (!ports_.apply_executor->TryRun(apply) && IsPlanted(PlantedBug::kAppliesOutOfTurn)) apply();
  return done;
}

void ApplyLoop::ApplyBatch(const std::vector<raft::Entry>& entries, absl::AnyInvocable<void()>& applied) {
  if (parts_.shared->failed.load(std::memory_order_acquire)) return;
  if (stopped_ || entries.empty()) return applied();
  if (!ApplyNow(entries)) return;
  applied();
  if (!conf_answers_.empty()) {
    // The client may propose the next change at once, so Raft has to apply this one first.
    loop_->AfterApplied([this] { ports_.apply_executor->Post([this] { DeliverConfChanges(); }); });
  }
  CommitIfDue();
  // After a restart the database may be ahead of what the core knows to be committed.
  if (entries.back().index.value() == parts_.shared->applied.load()) CompactLogIfDue(entries.back().term);
}

absl::Status ApplyLoop::Validate(const raft::Entry& entry) const {
  // The proposer's own gate may close seconds later than the leader's.
  return apply::CheckProposal(entry, [this](const v2store::RequestView& request) {
    return apply::MembershipPutOf(request) ? absl::OkStatus() : parts_.v2_gate->Check();
  });
}

void ApplyLoop::OnLeadershipLost() { parts_.state->lessor().Demote(); }

bool ApplyLoop::ApplyNow(const std::vector<raft::Entry>& entries) {
  entry_start_ = ports_.clock->Now();
  const uint64_t done = ports_.backend->applied().index;
  for (const raft::Entry& entry : entries) {
    bytes_since_compaction_ += entry.data.size();
    // Skips the entries that were applied before a restart.
    if (entry.index.value() > done) {
      bytes_since_snapshot_ += entry.data.size() + kWalOverheadBytes;
      bytes_since_commit_ += entry.data.size();
      if (!ApplyEntry(entry).ok()) {
        answers_.clear();
        return false;
      }
      if (entry.attachment != nullptr) parts_.compression->OnCompressedEntry();
      parts_.dictionaries->FollowUsers();
      if (parts_.shared->beside_etcd.is_active.load(std::memory_order_relaxed)) Trace();
      parts_.shared->applied_term.store(entry.term.value(), std::memory_order_relaxed);
      parts_.shared->applied.store(entry.index.value(), std::memory_order_release);
    }
    if (answers_.size() >= kMaxAnswers) parts_.requests->Deliver(answers_);
  }
  parts_.requests->Deliver(answers_);
  if (ports_.history != nullptr) ports_.history->OnApplied(entries, parts_.state->store().current_revision());
  return true;
}

void ApplyLoop::RecordRevision(const raft::Entry& entry, const apply::EntryApplier::Outcome& outcome) {
  const bool has_users = parts_.state->auth().enabled();
  if (ports_.history == nullptr || (!has_users && !outcome.is_stamped)) return;
  const std::optional<apply::EntryView> view =
      has_users ? apply::ParseEntry(entry.data.view()) : std::nullopt;
  ports_.history->OnRevision(entry.index, outcome.revision, parts_.state->times().clock().unix_seconds,
                             view ? view->username : "");
}

absl::Status ApplyLoop::ApplyEntry(const raft::Entry& entry) {
  PendingRequest request;
  const auto is_awaited = [&](apply::RequestId id) {
    request = parts_.requests->Take(id);
    return request.done != nullptr;
  };
  // A replay by etcd or by an earlier release would not raise the v2 index.
  if (parts_.state->cluster().awaits_raise()) parts_.shared->wants_snapshot.store(true);
  absl::StatusOr<apply::EntryApplier::Outcome> applied = entries_.Apply(entry, is_awaited);
  if (!applied.ok()) {
    // Before `request` is destroyed, because this thread must not answer the caller.
    StopOnError(*parts_.shared, ports_, applied.status());
    return applied.status();
  }
  apply::EntryApplier::Outcome& outcome = *applied;
  if (outcome.is_contested || outcome.auth_revision_lead != 0) NoteContested(entry.index.value(), outcome);
  if (outcome.revision != 0) RecordRevision(entry, outcome);
  if (entry.type == raft::EntryType::kNormal && entry.data.empty()) {
    OnFirstOfTerm(entry.term);
    return absl::OkStatus();
  }
  if (outcome.for_core) {
    loop_->ApplyConfChange(*std::move(outcome.for_core));
  } else if (outcome.kind != 0) {
    Observe(outcome, request.id);
  }
  if (request.done == nullptr) return absl::OkStatus();
  if (!parts_.shared->beside_etcd.hold.is_open() && !request.is_own && outcome.kind != 0)
    HoldResponse(request);
  apply::Result& result = outcome.result;
  result.index = entry.index.value();
  result.term = parts_.shared->term.load(std::memory_order_relaxed);
  if (result.v2 != nullptr) {
    result.v2->raft_index =
        std::max(parts_.shared->committed.load(std::memory_order_acquire), entry.index.value());
  }
  const bool waits_for_core = entry.type != raft::EntryType::kNormal;
  (waits_for_core ? conf_answers_ : answers_).push_back({std::move(request), std::move(result)});
  return absl::OkStatus();
}

void ApplyLoop::Trace() {
  if (stopped_ || parts_.shared->installing.load()) return;
  parts_.shared->beside_etcd.trace.Add(
      {.index = ports_.backend->applied().index,
       .revision = parts_.state->store().current_revision(),
       .auth_revision = static_cast<int64_t>(parts_.state->auth().revision())});
}

void ApplyLoop::NoteContested(uint64_t index, const apply::EntryApplier::Outcome& outcome) {
  BesideEtcd& beside = parts_.shared->beside_etcd;
  const bool has_new_lead = outcome.auth_revision_lead != 0 &&
                            beside.trace.NoteAuthRevisionLead(outcome.id, outcome.auth_revision_lead);
  if (!outcome.is_contested && !has_new_lead) return;
  has_contested_ = true;
  if (beside.is_active.load()) beside.hold.Hold(index);
  beside.trace.NoteContested(index, has_new_lead || apply::ChangesUsers(outcome.kind));
}

void ApplyLoop::HoldResponse(PendingRequest& request) {
  request.done = [&hold = parts_.shared->beside_etcd.hold,
                  done = std::move(request.done)](apply::Result result) mutable {
    hold.Wait([done = std::move(done), result = std::move(result)](absl::Status held) mutable {
      done(held.ok() ? std::move(result) : apply::Result{.status = std::move(held)});
    });
  };
}

void ApplyLoop::Observe(const apply::EntryApplier::Outcome& outcome, apply::RequestId id) {
  const MonotonicTime now = ports_.clock->Now();
  const std::chrono::nanoseconds took = now - std::exchange(entry_start_, now);
  const apply::Result& result = outcome.result;
  if (outcome.kind > apply::kV2Kind) {
    parts_.metrics->ApplyDuration(outcome.kind, result.status.ok()).Observe(took);
  }
  if (took <= options_.warning_apply_duration) return;
  parts_.metrics->slow_apply.Add();
  KVORUM_LOG(*ports_.logger, kWarn, "apply request took too long", {"took", took},
             {"expected-duration", options_.warning_apply_duration},
             {"request", fmt::format("header:<ID:{} > {}", id, apply::KindName(outcome.kind))},
             {"response", fmt::format("size:{}", result.body.size())}, {"error", result.status});
}

void ApplyLoop::DeliverConfChanges() { parts_.requests->Deliver(conf_answers_); }

void ApplyLoop::OnFirstOfTerm(raft::Term term) {
  parts_.shared->applied_leader_term.store(term.value(), std::memory_order_release);
  loop_->OnTermApplied(term);
  entry_start_ = ports_.clock->Now();
  if (!parts_.shared->is_leader() || parts_.shared->term.load() != term.value()) return;
  if (parts_.state->conf_state().voters.size() == 1) parts_.state->quota().EnforceAlone();
  parts_.state->lessor().Promote(options_.election_timeout);
  // OnLeadershipLost may have run just before Promote.
  if (!parts_.shared->is_leader()) parts_.state->lessor().Demote();
  parts_.on_leading();
}

// ---- Snapshots.

replication::SnapshotPoint ApplyLoop::AppliedPoint(raft::Term term) {
  return {.index = raft::Index(parts_.shared->applied.load()),
          .term = term,
          .conf_state = parts_.state->conf_state(),
          .data = {}};
}

void ApplyLoop::WithData(SnapshotPoint point, absl::AnyInvocable<void(SnapshotPoint)> done) {
  ports_.background_executor->Post([this, view = parts_.state->v2().store().SaveView(),
                                    point = std::move(point), done = std::move(done)]() mutable {
    const std::string json = view->ToJson();
    if (json.size() > kMaxSnapshotDataBytes) {
      return StopOnError(*parts_.shared, ports_,
                         absl::ResourceExhaustedError(fmt::format(
                             "the keys of the v2 API take {} bytes in a snapshot, but the limit is {}",
                             json.size(), kMaxSnapshotDataBytes)));
    }
    point.data = Bytes::Copy(json);
    ports_.apply_executor->Post(
        [this, view = std::move(view), point = std::move(point), done = std::move(done)]() mutable {
          if (!stopped_ && !parts_.shared->failed.load()) done(std::move(point));
        });
  });
}

void ApplyLoop::SendSnapshot(raft::Message message) {
  const MemberId to(message.to.value());
  const health::Integrity integrity = parts_.shared->integrity.load();
  const bool is_disputed =
      integrity.has_hash_mismatch || integrity.differs_from_voter || integrity.differs_from_etcd();
  // The receiver may be etcd, which would apply the raising entry without the raise.
  if (is_disputed || parts_.state->cluster().awaits_raise()) {
    KVORUM_LOG(*ports_.logger, kWarn,
               is_disputed ? "not sending a snapshot while there is a hash mismatch with another voter"
                           : "not sending a snapshot until a majority of the restored members has started",
               LogField::Id("remote-peer-id", to.value()));
    ports_.apply_executor->PostAfter(options_.request_timeout(),
                                     [this, node = message.to] { loop_->ReportSnapshot(node, false); });
    return;
  }
  parts_.v2_gate->MayHaveKeys(to, [this, message = std::move(message)](bool with_v2_keys) mutable {
    auto send = [this, with_v2_keys, message = std::move(message)]() mutable {
      if (stopped_ || parts_.shared->failed.load() || ports_.transport == nullptr) return;
      CopyApplied(with_v2_keys, [this, message = std::move(message)](StateCopy copy) mutable {
        message.snapshot = std::move(copy.snapshot);
        ports_.transport->SendSnapshot({.message = std::move(message), .database = std::move(copy.database)});
      });
    };
    if (with_v2_keys) return ports_.apply_executor->Post(std::move(send));
    // The gate may have only just closed, and the snapshot has to cover the v2 requests that are in flight.
    ports_.apply_executor->PostAfter(options_.election_timeout, std::move(send));
  });
}

void ApplyLoop::Copy(absl::AnyInvocable<void(StateCopy)> done) {
  ports_.apply_executor->Post([this, done = std::move(done)]() mutable {
    if (stopped_ || parts_.shared->failed.load()) return;
    // Later v2 requests depend on the tree's index, even if the tree has no keys now.
    CopyApplied(/*with_v2_keys=*/true, std::move(done));
  });
}

void ApplyLoop::CopyV2Keys(absl::AnyInvocable<void(Bytes)> done) {
  if (!parts_.state->v2().store().HasUserKeys()) return done({});
  WithData({}, [done = std::move(done)](SnapshotPoint point) mutable { done(std::move(point.data)); });
}

void ApplyLoop::CopyApplied(bool with_v2_keys, absl::AnyInvocable<void(StateCopy)> done) {
  SnapshotPoint here = AppliedPoint(raft::Term(ports_.backend->applied().term));
  KVORUM_CHECK(here.index == raft::Index(ports_.backend->applied().index));
  absl::StatusOr<std::unique_ptr<backend::ReadView>> view = ports_.backend->NewReadView();
  if (!with_v2_keys && parts_.state->v2().store().HasUserKeys())
    view = cluster::WithMissingV2Keys(*std::move(view), cluster::kV2KeysWithheld);
  if (!view.ok()) return StopOnError(*parts_.shared, ports_, view.status());
  auto deliver = [done = std::move(done), revision = parts_.state->store().current_revision(),
                  unix_seconds = parts_.state->times().clock().unix_seconds,
                  database = *std::move(view)](SnapshotPoint point) mutable {
    done({.snapshot = {.data = std::move(point.data),
                       .metadata = {.conf_state = std::move(point.conf_state),
                                    .index = point.index,
                                    .term = point.term}},
          .revision = revision,
          .unix_seconds = unix_seconds,
          .database = std::move(database)});
  };
  if (with_v2_keys) return WithData(std::move(here), std::move(deliver));
  here.data = Bytes::Copy(cluster::V2StoreJson(parts_.state->cluster()));
  deliver(std::move(here));
}

/// A restart loads the entries that the database lacks. Large entries that change little, such as failed
/// transactions, would not fill the write buffer.
void ApplyLoop::CommitIfDue() {
  if (bytes_since_commit_ < options_.memory.replication_bytes() / 2) return;
  bytes_since_commit_ = 0;
  ports_.backend->Commit([](const absl::Status&) {});  // the backend reports a failure itself
}

void ApplyLoop::CompactLogIfDue(raft::Term term) {
  const uint64_t applied = parts_.shared->applied.load();
  // If the member's files are lost, the data directory may no longer belong to this member.
  const bool snapshot_due = !snapshot_running_ &&
                            !parts_.shared->integrity.load(std::memory_order_relaxed).is_doomed &&
                            (applied > last_snapshot_ + options_.snapshot_count ||
                             bytes_since_snapshot_ >= options_.snapshot_bytes ||
                             parts_.shared->wants_snapshot.load(std::memory_order_relaxed));
  // A replay of contested entries can give other data than this member has, and v2 requests crash etcd 3.6.
  const bool hides_start = parts_.state->store().compact_revision() > 0 || parts_.was_imported ||
                           has_contested_ || parts_.state->v2().has_key_requests();
  const bool compaction_due = std::exchange(hides_start_, hides_start) != hides_start ||
                              applied >= last_compaction_ + kCompactIntervalEntries ||
                              bytes_since_compaction_ >= compact_interval_bytes_;
  if (!snapshot_due && !compaction_due) return;
  last_compaction_ = applied;
  bytes_since_compaction_ = 0;
  SnapshotPoint point = AppliedPoint(term);
  point.hides_start = hides_start;
  loop_->CompactMemory(point);
  if (!snapshot_due) return;

  KVORUM_LOG(*ports_.logger, kInfo, "triggering snapshot",
             LogField::Id("local-member-id", parts_.state->cluster().local().value()),
             {"local-member-applied-index", applied}, {"local-member-snapshot-index", last_snapshot_},
             {"local-member-snapshot-count", options_.snapshot_count});
  last_snapshot_ = applied;
  bytes_since_snapshot_ = 0;
  snapshot_running_ = true;
  parts_.shared->wants_snapshot.store(false);
  if (parts_.state->v2().store().HasUserKeys())
    return WithData(std::move(point), [this](SnapshotPoint full) { Save(std::move(full)); });
  // The WAL grows until the snapshot is saved, so a small tree does not wait for the background thread.
  point.data = Bytes::Copy(parts_.state->v2().store().SaveView()->ToJson());
  Save(std::move(point));
}

void ApplyLoop::Save(SnapshotPoint point) {
  // The database must be durable up to the snapshot before the WAL drops the earlier entries.
  ports_.backend->Commit([this, point = std::move(point)](const absl::Status& status) mutable {
    if (!status.ok()) {
      StopOnError(*parts_.shared, ports_, status);
      return;
    }
    const uint64_t index = point.index.value();
    loop_->SaveSnapshot(std::move(point), [this, index](bool saved) {
      // Received databases up to this index are installed or obsolete.
      if (saved) ports_.snapshots->ReleaseDatabases(raft::Index(index));
      KVORUM_LOG(*ports_.logger, kInfo, "saved snapshot to disk", {"snapshot-index", index});
      ports_.apply_executor->Post([this] { snapshot_running_ = false; });
    });
  });
}

void ApplyLoop::Install(raft::Snapshot snapshot, absl::AnyInvocable<void()> installed) {
  ports_.apply_executor->Post(
      [this, snapshot = std::move(snapshot), installed = std::move(installed)]() mutable {
        installations_.push_back({std::move(snapshot), std::move(installed)});
        if (installations_.size() == 1) InstallNext();
      });
}

void ApplyLoop::InstallNext() {
  if (installations_.empty() || stopped_ || parts_.shared->failed.load()) return;
  const uint64_t index = installations_.front().snapshot.metadata.index.value();
  // Nothing is known about the snapshot's revisions beyond what the snapshot contains.
  if (ports_.history != nullptr) {
    ports_.history->OnRevision(raft::Index(parts_.shared->applied.load() + 1),
                               parts_.state->store().current_revision() + 1, 0, "");
  }
  parts_.installer->Run(
      std::move(installations_.front().snapshot), [this, index](const absl::Status& status) {
        if (!status.ok()) return StopOnError(*parts_.shared, ports_, status);
        if (ports_.history != nullptr) {
          ports_.history->OnInstalled(
              {.term = raft::Term(ports_.backend->applied().term), .index = raft::Index(index)},
              parts_.state->store().current_revision());
        }
        BesideEtcd& beside = parts_.shared->beside_etcd;
        beside.awaits_snapshot.store(false);
        beside.trace.NoteSnapshot(index);
        if (beside.is_active.load()) Trace();
        last_snapshot_ = last_compaction_ = index;
        bytes_since_compaction_ = compact_interval_bytes_;
        bytes_since_snapshot_ = 0;
        installations_.front().installed();
        installations_.pop_front();
        InstallNext();
      });
}

}  // namespace kvorum::member
