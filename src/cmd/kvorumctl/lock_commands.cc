#include <unistd.h>

#include <csignal>
#include <stop_token>
#include <thread>

#include "absl/strings/match.h"
#include "absl/synchronization/mutex.h"
#include "api/client/observer.h"
#include "api/lock/queue_place.h"
#include "base/status.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/guarded_program.h"
#include "cmd/kvorumctl/history_commands.h"
#include "cmd/kvorumctl/key_output.h"
#include "cmd/kvorumctl/process.h"
#include "fmt/format.h"
#include "kvorum/lock.h"

namespace kvorum::ctl {
namespace {

constexpr std::chrono::seconds kElectionTtl(60);

/// Holds a lock or leadership until a signal arrives, a program exits, or the lock is lost. Shared with the
/// threads that report these events.
class LockHolder : public std::enable_shared_from_this<LockHolder> {
 public:
  LockHolder(Session& session, cli::Connection& connection)
      : session_(session), cluster_(connection.cluster()), client_(ClientOf(connection)) {}

  /// Waits for the lock. `lost` is the error message for a later loss.
  absl::Status Acquire(const Signals& signals, std::chrono::seconds ttl, const std::string& value,
                       const char* lost, std::chrono::nanoseconds timeout = std::chrono::nanoseconds::max()) {
    signals.Handle(std::bind_front(&LockHolder::OnSignal, shared_from_this()));
    absl::StatusOr<Lock> lock =
        Lock::TryAcquire(*client_, session_.words()[0], ttl, timeout, value, stop_.get_token()).Wait();
    if (absl::IsAlreadyExists(lock.status())) return ExplainHeld(lock.status());
    if (!lock.ok()) return cli::ExitWith(cli::kExitError, MessageView(lock.status()));
    lock_ = std::make_unique<Lock>(*std::move(lock));
    lock_->OnLost(
        [self = shared_from_this(), lost] { self->finished_.Set(cli::ExitWith(cli::kExitError, lost)); });
    return absl::OkStatus();
  }

  /// Prints the key as `get` does, and holds the lock until a signal or a loss.
  absl::Status Hold() {
    absl::Status status = PrintKey();
    if (status.ok()) status = finished_.Wait();
    status.Update(Release());
    return status;
  }

  /// Holds the lock while a program runs. With `kill_after`, a loss sends SIGTERM, and later SIGKILL.
  absl::Status Run(const std::vector<std::string>& words, std::optional<std::chrono::nanoseconds> kill_after,
                   std::chrono::nanoseconds hold_for) {
    const MonotonicTime start = SystemClock().Now();
    absl::Status status = Start(words, kill_after.has_value());
    const bool has_started = status.ok();
    if (has_started) status = Await(kill_after);
    const bool was_held = lock_->held();  // the read may wait through an outage
    // The watch may not have reported a deletion yet.
    const absl::StatusOr<etcdserverpb::RangeResponse> key = ReadKey();
    const bool is_lost = !was_held || (key.ok() && key->kvs().empty());
    if (has_started && !is_lost) HoldUntil(start + hold_for);
    const absl::Status released = Release();
    if (!released.ok()) cli::PrintNotice(fmt::format("Warning: {}\n", released));
    if (!is_lost) return status;
    return cli::ExitWith(std::max<int>(cli::ExitStatusOf(status), cli::kExitError),
                         fmt::format("the lock was lost{}{}", status.ok() ? "" : "; ", status));
  }

 private:
  absl::Status ExplainHeld(const absl::Status& held) {
    const std::string prefix = session_.words()[0] + '/';
    etcdserverpb::RangeRequest request = PrefixRange(prefix);
    request.set_sort_target(etcdserverpb::RangeRequest::CREATE);
    request.set_sort_order(etcdserverpb::RangeRequest::ASCEND);
    request.set_limit(1);
    const auto first = session_.Read<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", request);
    if (first.ok() && !first->kvs().empty() && first->kvs(0).lease() == 0) {
      return cli::ExitWith(
          cli::kExitError,
          fmt::format("the key {} has no lease, and blocks the lock for ever",
                      cli::ReadableKey(first->kvs(0).key())),
          fmt::format("Keep other keys out of {}, or give the lock another name.", cli::ReadableKey(prefix)));
    }
    // Under cron, any output would be mailed.
    return cli::ExitWith(cli::kExitLockHeld, cli::IsTerminal(STDERR_FILENO) ? MessageView(held) : "");
  }

  void OnSignal(Signals::Signal signal) {
    const absl::MutexLock lock(&mutex_);
    // A signal that makes the program reload would end the program's children.
    const bool is_stop = signal.number == SIGTERM || signal.number == SIGINT || signal.number == SIGQUIT;
    if (program_ == 0 || is_stop) dismissed_.Set(absl::OkStatus());
    if (program_ == 0) {
      stop_.request_stop();
      finished_.Set(absl::OkStatus());
    } else if (!signal.by_terminal) {
      stops_all_&& is_stop ? SignalDescendants(signal.number) : kill(program_, signal.number);
    }
  }

  absl::Status Start(const std::vector<std::string>& words, bool stops_all) {
    const absl::MutexLock lock(&mutex_);
    stops_all_ = stops_all;
    if (stops_all) AdoptOrphans();
    if (finished_.IsSet()) return cli::ExitWith(cli::kExitError, "context canceled");
    const ProgramOptions options{.variables = {"ETCD_LOCK_KEY=" + lock_->key(),
                                               fmt::format("ETCD_LOCK_REV={}", lock_->fencing_token())}};
    std::unique_ptr<GuardedProgram> guarded;
    if (stops_all) {
      KVORUM_ASSIGN_OR_RETURN(guarded, GuardedProgram::Start(words, options));
    }
    KVORUM_ASSIGN_OR_RETURN(program_, guarded ? guarded->pid() : StartProgram(words, options));
    std::thread([self = shared_from_this(), program = program_, guarded = std::move(guarded)] {
      self->exit_.Set(guarded ? OutcomeOf(guarded->Await()) : AwaitProgram(program));
      self->finished_.Set(absl::OkStatus());
    }).detach();
    return absl::OkStatus();
  }

  absl::Status Await(std::optional<std::chrono::nanoseconds> kill_after) {
    if (!finished_.Wait().ok()) {
      // Standard error may be a pipe that nobody reads.
      const std::jthread notice(
          &cli::PrintNotice, fmt::format("Warning: the lock was lost, and another client may hold it; {}\n",
                                         kill_after ? "stopping the program" : "the program keeps running"));
      if (kill_after) StopAll(*kill_after);
    }
    absl::Status status = exit_.Wait();
    const absl::MutexLock lock(&mutex_);
    program_ = 0;
    return status;
  }

  /// The lock counts as lost after its TTL without contact, but the cluster keeps the lease through an
  /// outage. No program depends on the lock any more, so the renewals continue.
  void HoldUntil(MonotonicTime end) {
    constexpr std::chrono::nanoseconds kStep = std::chrono::milliseconds(500);
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(lock_->lease());
    while (SystemClock().Now() < end && !dismissed_.WaitFor(std::min(kStep, end - SystemClock().Now()))) {
      if (lock_->held()) continue;
      const auto renewed = cluster_->Await<etcdserverpb::LeaseKeepAliveResponse>(
          "/etcdserverpb.Lease/LeaseKeepAlive", request, {.timeout = 4 * kStep});
      if (renewed.ok() && renewed->ttl() <= 0)
        return cli::PrintNotice("Warning: the lock was lost after the program had ended\n");
    }
  }

  /// Signals all descendants, because the program's children may outlive the program.
  static void StopAll(std::chrono::nanoseconds kill_after) {
    const MonotonicTime end = SystemClock().Now() + kill_after;
    SignalDescendants(SIGTERM);
    SignalDescendants(SIGCONT);
    while (SignalDescendants(SystemClock().Now() < end ? 0 : SIGKILL))
      cli::Pause(std::chrono::milliseconds(20));
  }

  absl::StatusOr<etcdserverpb::RangeResponse> ReadKey() {
    etcdserverpb::RangeRequest request;
    request.set_key(lock_->key());
    return session_.Read<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", request);
  }

  absl::Status PrintKey() {
    KVORUM_ASSIGN_OR_RETURN(const etcdserverpb::RangeResponse response, ReadKey());
    if (response.kvs().empty()) return cli::ExitWith(cli::kExitError, "lock lost on init");
    KVORUM_RETURN_IF_ERROR(ShowKeys(session_, response));
    return session_.Flush();
  }

  /// Revokes the lease, which deletes the key, before the process exits. The request is idempotent.
  absl::Status Release() {
    etcdserverpb::LeaseRevokeRequest request;
    request.set_id(lock_->lease());
    const absl::Status status =
        session_.Read<etcdserverpb::LeaseRevokeResponse>("/etcdserverpb.Lease/LeaseRevoke", request).status();
    if (status.ok() || absl::StrContains(status.message(), "lease not found")) return absl::OkStatus();
    return cli::ExitWith(
        cli::kExitError,
        fmt::format("failed to revoke the lease, so other clients must wait until it expires: {}", status));
  }

  Session& session_;
  const std::shared_ptr<client::Cluster> cluster_;
  const std::unique_ptr<Client> client_;
  std::unique_ptr<Lock> lock_;
  std::stop_source stop_;
  cli::Ending finished_;   // OK unless the lock was lost first
  cli::Ending dismissed_;  // a signal ends --hold-for
  cli::Ending exit_;       // of the program
  absl::Mutex mutex_;
  pid_t program_ ABSL_GUARDED_BY(mutex_) = 0;
  bool stops_all_ ABSL_GUARDED_BY(mutex_) = false;
};

absl::Status LockCommand(Session& session) {
  const std::vector<std::string>& words = session.words();
  if (words.empty())
    return BadArguments("lock takes a lock name argument and an optional command to execute");
  KVORUM_ASSIGN_OR_RETURN(const int64_t ttl, IntegerOf(session.arguments(), "ttl"));
  const bool stops = session.IsOn("stop-when-lost");
  KVORUM_ASSIGN_OR_RETURN(const auto kill_after, DurationOf(session.arguments(), "kill-after"));
  KVORUM_ASSIGN_OR_RETURN(const auto hold_for, DurationOf(session.arguments(), "hold-for"));
  KVORUM_ASSIGN_OR_RETURN(const auto timeout, session.arguments().IsGiven("timeout")
                                                  ? DurationOf(session.arguments(), "timeout")
                                                  : std::chrono::nanoseconds::max());
  if (session.arguments().IsGiven("hold-for") && words.size() == 1)
    return BadArguments("--hold-for needs a program");
  if (session.arguments().IsGiven("kill-after") && !stops)
    return BadArguments("--kill-after cannot be used with --stop-when-lost=false");
  KVORUM_RETURN_IF_ERROR(session.Configure().status());  // before Signals, so Ctrl-C ends the password prompt
  const Signals signals;
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  const auto holder = std::make_shared<LockHolder>(session, *connection);
  KVORUM_RETURN_IF_ERROR(holder->Acquire(signals, std::chrono::seconds(ttl), "", "session expired", timeout));
  if (words.size() == 1) return holder->Hold();
  return holder->Run({words.begin() + 1, words.end()}, stops ? std::optional(kill_after) : std::nullopt,
                     hold_for);
}

absl::Status Campaign(Session& session, cli::Connection& connection, const Signals& signals) {
  const auto holder = std::make_shared<LockHolder>(session, connection);
  KVORUM_RETURN_IF_ERROR(
      holder->Acquire(signals, kElectionTtl, session.words()[1], "elect: session expired"));
  return holder->Hold();
}

/// Prints each new leader and proposal, until a signal arrives.
absl::Status Observe(Session& session, cli::Connection& connection, const Signals& signals) {
  const etcdserverpb::RangeRequest oldest = lock::OldestUnder(session.words()[0] + "/");
  // A wrong endpoint is an error, not a wait.
  KVORUM_RETURN_IF_ERROR(
      connection.Read<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", oldest).status());
  const auto end = std::make_shared<cli::Ending>();
  mvccpb::KeyValue shown;
  const auto show = [&](const etcdserverpb::RangeResponse& response) {
    const mvccpb::KeyValue& leader = response.kvs(0);
    const bool is_same = leader.key() == shown.key() && leader.create_revision() == shown.create_revision();
    if (is_same && leader.mod_revision() <= shown.mod_revision()) return;
    shown = leader;
    absl::Status status = ShowKeys(session, response);
    status.Update(session.Flush());
    if (!status.ok()) end->Set(status);
  };
  client::Observer::Callbacks callbacks;
  callbacks.on_state = [&](const absl::StatusOr<etcdserverpb::RangeResponse>& state) {
    if (!state.ok()) return end->Set(connection.Explain(state.status()));
    if (!state->kvs().empty()) show(*state);
  };
  callbacks.on_event = [&](const etcdserverpb::ResponseHeader& header, const mvccpb::Event& event) {
    if (event.kv().key() != shown.key() || event.kv().create_revision() != shown.create_revision()) return;
    etcdserverpb::RangeResponse proposal;
    *proposal.mutable_header() = header;
    *proposal.add_kvs() = event.kv();
    show(proposal);
  };
  const auto observer = std::make_shared<client::Observer>(
      connection.cluster(), oldest, connection.settings().command_timeout, std::move(callbacks));
  observer->Begin();
  signals.Handle([end](Signals::Signal) { end->Set(absl::OkStatus()); });
  absl::Status status = end->Wait();
  observer->End();
  connection.cluster()->Stop();
  return status;
}

absl::Status Elect(Session& session) {
  const size_t words = session.words().size();
  const bool listens = session.IsOn("listen");
  if (words != 1 && words != 2) {
    return BadArguments("elect takes one election name argument and an optional proposal argument");
  }
  if (words == 1 && !listens) return BadArguments("no proposal argument but -l not set");
  if (words == 2 && listens) return BadArguments("proposal given but -l is set");
  KVORUM_RETURN_IF_ERROR(session.Configure().status());
  const Signals signals;
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  return listens ? Observe(session, *connection, signals) : Campaign(session, *connection, signals);
}

}  // namespace

std::vector<Command> LockCommands() {
  return {
      {.name = "lock",
       .usage = "NAME [PROGRAM ARGUMENTS…]",
       .summary = "Holds a lock until the program ends, or until you interrupt the command",
       .example = "lock nightly -- backup --all",
       .group = Group::kConcurrency,
       .flags = {{"ttl", "10", "Seconds until the lock is released if this process dies"},
                 {"timeout", "",
                  "Exit with 75 if another client still holds the lock after this time; may be 0"},
                 {"hold-for", "0", "Keep the lock for at least this time after the program's start"},
                 {"stop-when-lost", "true",
                  "If the lock is lost, send SIGTERM to the program and its child processes", true},
                 {"kill-after", "5s", "Time between that SIGTERM and SIGKILL"}},
       .run = &LockCommand},
      {.name = "elect",
       .usage = "NAME [PROPOSAL]",
       .summary = "Runs for leader in an election, or shows the leader",
       .example = "elect scheduler \"$(hostname)\"",
       .group = Group::kConcurrency,
       .flags = {{"listen", "false", "Only show the leader, and each new leader", true, 'l'}},
       .run = &Elect},
  };
}

}  // namespace kvorum::ctl
