#include "consensus/replication/raft_loop.h"

#include <iterator>
#include <utility>

#include "base/status.h"
#include "consensus/raft/codec.h"
#include "consensus/raft/raft.h"
#include "consensus/replication/errors.h"

namespace kvorum::replication {

absl::StatusOr<std::unique_ptr<RaftLoop>> RaftLoop::Create(const Core::Setup& setup,
                                                           std::unique_ptr<raft::MemoryStorage> log,
                                                           const Options& options, const Ports& ports) {
  const uint64_t first_read_round = setup.id.value() << 48 | ports.random->Next() >> 16;
  KVORUM_ASSIGN_OR_RETURN(auto core, Core::Create(setup, options, log.get(), ports.random, ports.logger));
  return std::unique_ptr<RaftLoop>(
      new RaftLoop(std::move(core), std::move(log), first_read_round, options, ports));
}

RaftLoop::RaftLoop(std::unique_ptr<Core> core, std::unique_ptr<raft::MemoryStorage> log,
                   uint64_t first_read_round, const Options& options, const Ports& ports)
    : options_(options),
      ports_(ports),
      late_heartbeats_(ports.metrics->NewCounter(
          "etcd_server_heartbeat_send_failures_total",
          "The total number of leader heartbeat send failures (likely overloaded from slow disk).")),
      core_(std::move(core)),
      inbox_(ports.executor, DynamicLimit([this] { return core_->max_backlog_bytes(); }), [this] { Turn(); }),
      outbox_(core_.get(), ports.transport, ports.executor),
      log_({.core = core_.get(),
            .inbox = &inbox_,
            .outbox = &outbox_,
            .state_machine = ports.state_machine,
            .storage = ports.log,
            .wal = ports.wal,
            .snapshots = ports.snapshots,
            .transport = ports.transport,
            .clock = &ports.executor->clock(),
            .logger = ports.logger,
            .stage_times = ports.stage_times,
            .on_failure = ports.on_failure},
           std::move(log), options),
      proposals_(core_.get(), ports.state_machine, ports.waiters, ports.transport, &ports.executor->clock(),
                 options.request_timeout()),
      reads_({.core = core_.get(),
              .inbox = &inbox_,
              .state = ports.state,
              .transport = ports.transport,
              .clock = &ports.executor->clock(),
              .metrics = ports.metrics},
             first_read_round),
      elections_({.core = core_.get(),
                  .state = ports.state,
                  .transport = ports.transport,
                  .executor = ports.executor,
                  .logger = ports.logger,
                  .turn = [this] { Turn(); }},
                 options),
      publisher_(core_.get(), ports.state, &ports.executor->clock(), ports.logger, ports.metrics) {
  publisher_.Publish();
  publisher_.PublishLog();
}

// ---- From any thread.

void RaftLoop::Start() {
  inbox_.Call([this] {
    ticking_ = true;
    last_tick_ = ports_.executor->clock().Now();
    elections_.Start();
    tick_timer_ = ports_.executor->PostAfter(options_.heartbeat_interval, [this] { Tick(); });
  });
}

void RaftLoop::Stop(absl::AnyInvocable<void()> done) {
  ports_.executor->Post([this, done = std::move(done)]() mutable {
    Turn();
    inbox_.Close();
    if (std::exchange(ticking_, false)) ports_.executor->CancelTimer(tick_timer_);
    elections_.Stop();
    outbox_.OnLeadershipLost();
    if (!failed()) log_.FlushHardState();
    log_.FlushInline();
    reads_.Stop();
    done();
  });
}

void RaftLoop::Propose(std::span<Proposal> proposals) {
  inbox_.Post([&](Inbox::Batch& batch) {
    batch.proposals.insert(batch.proposals.end(), std::make_move_iterator(proposals.begin()),
                           std::make_move_iterator(proposals.end()));
  });
}

void RaftLoop::ProposeConfChange(const raft::ConfChange& change, MonotonicTime deadline) {
  PostConfChange({.type = raft::EntryType::kConfChange, .data = Bytes::Copy(raft::Encode(change))},
                 {.deadline = deadline});
}

void RaftLoop::ProposeConfChange(const raft::ConfChangeV2& change, MonotonicTime deadline,
                                 ConfChangeProposal::Decision decision) {
  PostConfChange({.type = raft::EntryType::kConfChangeV2, .data = Bytes::Copy(raft::Encode(change))},
                 {.deadline = deadline, .decision = decision});
}

void RaftLoop::PostConfChange(raft::Entry entry, ConfChangeProposal proposal) {
  proposal.message = {.type = raft::MessageType::kProp, .from = core_->id()};
  proposal.message.entries.push_back(std::move(entry));
  inbox_.Post([&](Inbox::Batch& batch) { batch.conf_changes.push_back(std::move(proposal)); });
}

bool RaftLoop::TransferLeadership(raft::NodeId to) {
  return inbox_.Call([this, to] { core_->node().TransferLeader(to); });
}

void RaftLoop::Resign() {
  inbox_.Call([this] { core_->node().Resign(); });
}

void RaftLoop::SetAckedIndexes(AckedIndexes::Map acked) {
  inbox_.Call([this, acked = std::move(acked)]() mutable { outbox_.SetAckedIndexes(std::move(acked)); });
}

void RaftLoop::SetOnlyVoterSince(raft::Index index) {
  inbox_.Call([this, index] { outbox_.only_voter().SetSince(index); });
}

void RaftLoop::GetStatus(absl::AnyInvocable<void(absl::StatusOr<raft::Status>)> done) {
  const bool posted = inbox_.Post([&](Inbox::Batch& batch) {
    batch.calls.emplace_back(
        [this, done = std::exchange(done, nullptr)]() mutable { done(core_->node().GetStatus()); });
  });
  if (!posted) done(StoppedError());
}

void RaftLoop::Receive(raft::Message&& message) {
  const bool proposes = message.type == raft::MessageType::kProp;
  if (proposes || message.type == raft::MessageType::kReadIndex) outbox_.OnRequestFrom(message.from);
  if (reads_.Intercept(message)) return;
  if (proposes && !RemoveInvalidEntries(message)) return;
  inbox_.AddMessage(std::move(message));
}

/// Returns false if no entry is left.
bool RaftLoop::RemoveInvalidEntries(raft::Message& proposal) const {
  std::erase_if(proposal.entries, [&](const raft::Entry& entry) {
    const absl::Status status = ports_.state_machine->Validate(entry);
    if (status.ok()) return false;
    KVORUM_LOG(*ports_.logger, kError, "rejected a proposal that the members could not apply",
               LogField::Id("from", proposal.from.value()), {"error", status});
    return true;
  });
  return !proposal.entries.empty();
}

void RaftLoop::ReportUnreachable(raft::NodeId id) {
  inbox_.Call([this, id] { core_->node().ReportUnreachable(id); });
}

void RaftLoop::ReportGone(raft::NodeId id) {
  inbox_.Call([this, id] { elections_.OnGone(id); });
}

void RaftLoop::ReportSnapshot(raft::NodeId id, bool finished) {
  inbox_.Call([this, id, finished] {
    using Result = raft::RawNode::SnapshotResult;
    const auto report = [this, id, finished, term = core_->LedTerm()] {
      if (core_->LedTerm() == term)
        core_->node().ReportSnapshot(id, finished ? Result::kFinished : Result::kFailed);
    };
    // Raft sends the follower no other snapshot before this report.
    const std::chrono::nanoseconds pause = log_.catch_up().OnSnapshotSent(id, finished);
    if (pause.count() == 0) return report();
    ports_.executor->PostAfter(pause, [this, report] { inbox_.Call(report); });
  });
}

void RaftLoop::ApplyConfChange(raft::ConfChangeV2 change) {
  inbox_.Call([this, change = std::move(change)] {
    core_->ApplyConfChange(change);
    elections_.OnConfChange(change);
    PublishState();
    // The change may remove a member that was part of the committing quorum. After a restart without the
    // commit index, this member would wait for the removed one forever.
    if (!failed()) log_.FlushHardState();
  });
}

void RaftLoop::AfterApplied(Executor::Task task) {
  inbox_.Post([&task](Inbox::Batch& batch) { batch.after_apply.push_back(std::move(task)); });
}

void RaftLoop::OnTermApplied(raft::Term term) {
  inbox_.Call([this, term] { proposals_.RequeueLost(term); });
}

void RaftLoop::CompactMemory(SnapshotPoint point) {
  AfterApplied([this, point = std::move(point)]() mutable { log_.ScheduleCompaction(std::move(point)); });
}

void RaftLoop::SaveSnapshot(SnapshotPoint point, absl::AnyInvocable<void(bool saved)> done) {
  inbox_.Call([this, point = std::move(point), done = std::move(done)]() mutable {
    log_.SaveSnapshot(std::move(point), std::move(done));
  });
}

// ---- On the Raft thread.

void RaftLoop::Turn() {
  Inbox::Batch* const batch = inbox_.Take();
  if (batch == nullptr) return;
  if (failed()) return batch->Clear();
  Consume(*batch);
  if (failed()) return;
  elections_.CampaignIfAlone();
  log_.catch_up().Advance();
  proposals_.Propose(log_.IsBehind());
  reads_.RequestThroughCore();
  log_.PublishDurableIndex();
  while (core_->node().HasReady()) HandleReady();
  publisher_.PublishLog();
  outbox_.Flush();
  inbox_.SetWakeups(NeededWakeups());
  reads_.OnApplied();
  log_.FlushInline();
}

void RaftLoop::Consume(Inbox::Batch& batch) {
  for (Executor::Task& call : batch.calls) call();
  for (Appended& appended : batch.appended) log_.OnAppended(std::move(appended));
  if (!batch.applied.empty()) unreported_bytes_ = 0;
  for (std::vector<raft::Message>& responses : batch.applied) {
    for (raft::Message& response : responses) outbox_.Deliver(std::move(response));
  }
  for (Executor::Task& call : batch.after_apply) call();
  log_.CompactIfDue();
  for (raft::Message& message : batch.messages) Step(std::move(message));
  for (Proposal& proposal : batch.proposals) proposals_.Add(std::move(proposal));
  for (ConfChangeProposal& change : batch.conf_changes) proposals_.Add(std::move(change));
  batch.Clear();
}

void RaftLoop::Step(raft::Message&& message) {
  if (const std::optional<LogClaim> claim = FindClaim(*core_, outbox_.only_voter(), message))
    return OnClaim(*claim, std::move(message));
  if (message.type == raft::MessageType::kHeartbeatResp) confirmations_.OnHeartbeatResponse(message.from);
  if (message.type == raft::MessageType::kHeartbeatResp || message.type == raft::MessageType::kAppResp)
    log_.catch_up().OnResponse(message);
  if (message.type == raft::MessageType::kProp)
    return proposals_.AddForwarded(std::move(message), log_.IsBehind());
  if (message.type != raft::MessageType::kHeartbeat && !core_->is_leader()) {
    if (log_.IsWriteQueueFull() || (message.type == raft::MessageType::kApp && log_.IgnoresAppends())) return;
  }
  outbox_.Deliver(std::move(message));
}

void RaftLoop::OnClaim(const LogClaim& claim, raft::Message&& message) {
  ports_.on_claim(claim, message);
  if (failed()) return;
  // The leader keeps probing such a follower, which lets the follower find the conflict and stop serving.
  if (message.type == raft::MessageType::kHeartbeatResp) return outbox_.Deliver(std::move(message));
  if (message.type == raft::MessageType::kAppResp) outbox_.Deliver(DenialOf(message));
}

void RaftLoop::HandleReady() {
  const raft::SoftState before = core_->soft_state();
  raft::Ready ready = core_->TakeReady();
  if (ready.soft_state) OnSoftStateChange(before);
  if (!ready.snapshot.empty()) proposals_.OnSnapshot();
  PublishState();
  if (!ready.read_states.empty()) reads_.OnReadState(ready.read_states.back());
  std::vector<raft::Message>& messages = ready.messages;
  auto rest = messages.begin();
  for (raft::Message& message : messages) {
    if (DispatchLocal(message)) continue;
    if (&message != &*rest) *rest = std::move(message);
    ++rest;
  }
  messages.erase(rest, messages.end());
  outbox_.Add(std::move(messages));
}

void RaftLoop::OnSoftStateChange(const raft::SoftState& before) {
  if (before.role == raft::Role::kLeader && !core_->is_leader()) {
    ports_.state_machine->OnLeadershipLost();
    outbox_.OnLeadershipLost();
    log_.catch_up().OnLeadershipLost();
  }
  const raft::NodeId leader = core_->soft_state().lead;
  if (leader == before.lead) return;
  publisher_.OnLeaderChange(before.lead);
  if (leader == raft::kNoNode) return;
  elections_.OnNewLeader();
  reads_.OnNewLeader();
}

void RaftLoop::PublishState() {
  publisher_.Publish();
  reads_.OnStateChange();
}

bool RaftLoop::DispatchLocal(raft::Message& message) {
  if (message.to == raft::kAppendThread) {
    outbox_.only_voter().OnAppend(message.entries);
    log_.Append(std::move(message));
  } else if (message.to == raft::kApplyThread) {
    for (const raft::Entry& entry : message.entries) unreported_bytes_ += raft::EncodedSize(entry);
    ports_.state_machine->Apply(std::move(message.entries), /*idle=*/!inbox_.turn_posted(),
                                [this, responses = std::move(message.responses)]() mutable {
                                  inbox_.AddApplied(std::move(responses));
                                });
  } else if (message.type == raft::MessageType::kSnap) {
    const raft::Index applied(ports_.state->applied.load(std::memory_order_acquire));
    if (!log_.catch_up().TryFeed(message.to, applied)) ports_.state_machine->SendSnapshot(std::move(message));
  } else {
    return false;
  }
  return true;
}

Inbox::Wakeups RaftLoop::NeededWakeups() const {
  // A member without a leader may campaign only after applying all committed entries.
  return {.on_applied = core_->soft_state().lead == raft::kNoNode || !proposals_.empty() ||
                        reads_.AwaitsApplied() || unreported_bytes_ > core_->limits().applying_bytes / 4,
          .on_appended = log_.AwaitsWrites()};
}

void RaftLoop::Tick() {
  const MonotonicTime now = ports_.executor->clock().Now();
  const auto late = now - std::exchange(last_tick_, now) - options_.heartbeat_interval;
  const bool was_delayed = late > options_.heartbeat_interval;
  if (was_delayed && core_->HasFollowers() && core_->is_leader()) {
    late_heartbeats_.Add();
    KVORUM_LOG(*ports_.logger, kWarn,
               "leader failed to send out heartbeat on time; took too long, leader is overloaded",
               {"heartbeat-interval", options_.heartbeat_interval}, {"exceeded-duration", late});
  }
  tick_timer_ = ports_.executor->PostAt(now + options_.heartbeat_interval, [this] { Tick(); });
  if (failed()) return;
  Turn();  // the core needs the current applied index to campaign
  // Answers that came meanwhile may still wait in their sockets, and must not count as new.
  confirmations_.OnTick(was_delayed ? now - late : now);
  elections_.OnTick();
  core_->node().Tick();
  if (!failed()) log_.FlushHardState();
  log_.catch_up().OnTick();
  log_.ReleaseWal();
  proposals_.OnTick(now);
  reads_.OnTick(now);
  Turn();
}

void RaftLoop::CheckInvariants() const {
  // These hold whenever the loop sleeps. While a turn is posted, the loop still has work to do.
  if (!ticking_ || failed() || inbox_.turn_posted()) return;
  core_->CheckInvariants();
  inbox_.CheckInvariants(NeededWakeups());
  outbox_.CheckInvariants();
  log_.CheckInvariants();
  proposals_.CheckInvariants();
  reads_.CheckInvariants();
  elections_.CheckInvariants();
  publisher_.CheckInvariants();
}

}  // namespace kvorum::replication
