#include "consensus/replication/core.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/status.h"

namespace kvorum::replication {

/// The log, except that a restart begins with the configuration that was applied.
class Core::Storage final : public raft::Storage {
 public:
  Storage(const raft::MemoryStorage* log, std::optional<raft::ConfState> conf_state)
      : log_(log), conf_state_(std::move(conf_state)) {}

  absl::StatusOr<InitialState> GetInitialState() const override {
    absl::StatusOr<InitialState> state = log_->GetInitialState();
    if (state.ok() && conf_state_) state->conf_state = *conf_state_;
    return state;
  }
  absl::StatusOr<std::vector<raft::Entry>> Entries(raft::Index low, raft::Index high,
                                                   uint64_t max_bytes) const override {
    return log_->Entries(low, high, max_bytes);
  }
  absl::StatusOr<raft::Term> GetTerm(raft::Index index) const override { return log_->GetTerm(index); }
  raft::Index LastIndex() const override { return log_->LastIndex(); }
  raft::Index FirstIndex() const override { return log_->FirstIndex(); }
  absl::StatusOr<raft::Snapshot> GetSnapshot() const override { return log_->GetSnapshot(); }

 private:
  const raft::MemoryStorage* const log_;
  const std::optional<raft::ConfState> conf_state_;
};

/// With asynchronous writes, several storage responses name the same last entry. Raft logs each repetition
/// for the scenario tests. This logger demotes those lines to debug level.
class Core::QuietLogger final : public Logger {
 public:
  explicit QuietLogger(Logger* logger) : logger_(logger) {}
  bool Enabled(LogLevel level) const override { return logger_->Enabled(level); }
  void Write(LogLevel level, const char* file, int line, std::string_view message,
             std::initializer_list<LogField> fields) override {
    if (level == LogLevel::kInfo && message.starts_with("entry at ")) {
      level = LogLevel::kDebug;
      if (!logger_->Enabled(level)) return;
    }
    logger_->Write(level, file, line, message, fields);
  }

 private:
  Logger* const logger_;
};

Core::Core(const Setup& setup, const Options& options, const raft::MemoryStorage* log, Logger* logger)
    : id_(setup.id),
      budget_(options.memory),
      logger_(*logger),
      node_logger_(std::make_unique<QuietLogger>(logger)),
      storage_(std::make_unique<Storage>(log, setup.conf_state)) {}

Core::~Core() = default;

absl::StatusOr<std::unique_ptr<Core>> Core::Create(const Setup& setup, const Options& options,
                                                   const raft::MemoryStorage* log, Random* random,
                                                   Logger* logger) {
  std::unique_ptr<Core> core(new Core(setup, options, log, logger));
  KVORUM_ASSIGN_OR_RETURN(const raft::Storage::InitialState initial, core->storage_->GetInitialState());
  core->hard_state_ = initial.hard_state;
  core->conf_state_ = initial.conf_state;

  raft::Config config;
  config.id = setup.id;
  config.election_ticks =
      std::max<int>(2, static_cast<int>(options.election_timeout / options.heartbeat_interval));
  config.heartbeat_ticks = 1;
  config.storage = core->storage_.get();
  // The commit index on disk may lag behind the applied index, because a commit alone causes no sync.
  config.applied = std::min(setup.applied, initial.hard_state.commit);
  config.min_log_end = setup.min_log_end;
  config.max_size_per_message = core->limits_.batch_bytes;
  config.max_committed_size_per_ready = core->limits_.applying_bytes;
  config.max_inflight_bytes = core->limits_.in_flight_bytes;
  // LogPipeline::IsBehind limits the uncommitted entries: Raft's own limit would drop forwarded proposals.
  config.repeat_probes_empty = true;
  config.check_quorum = true;
  config.pre_vote = options.pre_vote;
  config.async_storage_writes = true;
  config.apply_before_durable = true;
  config.random = random;
  config.logger = core->node_logger_.get();
  KVORUM_ASSIGN_OR_RETURN(core->node_, raft::RawNode::Create(config));
  if (setup.founders.empty()) return core;

  for (const raft::RawNode::Peer& peer : setup.founders) core->conf_state_.voters.push_back(peer.id);
  KVORUM_RETURN_IF_ERROR(core->node_->Bootstrap(setup.founders));
  return core;
}

raft::Ready Core::TakeReady() {
  raft::Ready ready = node_->GetReady();
  if (!ready.hard_state.empty()) hard_state_ = ready.hard_state;
  if (ready.soft_state) soft_state_ = *ready.soft_state;
  if (!ready.snapshot.empty()) conf_state_ = ready.snapshot.metadata.conf_state;
  return ready;
}

void Core::Step(raft::Message&& message) {
  if (const absl::Status status = node_->Step(std::move(message)); !status.ok()) {
    KVORUM_LOG(logger_, kDebug, "dropped a raft message", {"error", status.ToString()});
  }
}

void Core::Campaign() {
  if (const absl::Status status = node_->Campaign(); !status.ok()) {
    KVORUM_LOG(logger_, kDebug, "cannot campaign", {"error", status.ToString()});
  }
}

raft::Term Core::LedTerm() const {
  return node_->soft_state().role == raft::Role::kLeader ? node_->term() : raft::Term(0);
}

bool Core::IsOnlyVoter() const {
  return conf_state_.voters.size() == 1 && conf_state_.voters[0] == id_ &&
         conf_state_.voters_outgoing.empty();
}

void Core::CheckInvariants() const {
  node_->CheckInvariants();
  KVORUM_CHECK(!node_->HasReady());
  KVORUM_CHECK(soft_state_.role == node_->soft_state().role);
  KVORUM_CHECK(soft_state_.lead == node_->soft_state().lead);
  KVORUM_CHECK(hard_state_ == node_->hard_state());
}

}  // namespace kvorum::replication
