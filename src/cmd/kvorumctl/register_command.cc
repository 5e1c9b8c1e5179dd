#include <sys/wait.h>

#include <csignal>
#include <optional>
#include <thread>

#include "absl/synchronization/mutex.h"
#include "base/status.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/extra_words.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/guarded_program.h"
#include "cmd/kvorumctl/history_commands.h"
#include "fmt/format.h"
#include "kvorum/registration.h"

namespace kvorum::ctl {
namespace {

struct HealthCheck {
  std::string command;
  std::chrono::nanoseconds interval{};
  std::chrono::nanoseconds timeout{};
  size_t max_failures = 0;

  absl::Status Run() const {
    KVORUM_ASSIGN_OR_RETURN(const auto program,
                            GuardedProgram::Start({"/bin/sh", "-c", command}, {.with_output = false}));
    return program->EndsWithin(timeout) ? OutcomeOf(program->Await())
                                        : absl::DeadlineExceededError("timed out");
  }
};

absl::StatusOr<HealthCheck> HealthCheckOf(const Arguments& arguments) {
  HealthCheck check{.command = arguments.Text("check")};
  KVORUM_ASSIGN_OR_RETURN(check.interval, DurationOf(arguments, "check-interval"));
  KVORUM_ASSIGN_OR_RETURN(check.timeout, DurationOf(arguments, "check-timeout"));
  KVORUM_ASSIGN_OR_RETURN(check.max_failures, CountOf(arguments, "check-failures"));
  if (check.interval.count() == 0 || check.timeout.count() == 0)
    return BadArguments("--check-interval and --check-timeout must be above 0");
  for (const std::string_view flag : {"check", "check-interval", "check-timeout", "check-failures"}) {
    if (arguments.IsGiven(flag) && check.command.empty())
      return BadArguments(fmt::format("--{} needs a command in --check", flag));
  }
  return check;
}

/// A key that is switched on and off until the command ends. Shared with the threads that report events.
class Service {
 public:
  Service(const cli::Connection& connection, std::string key, std::string value, std::chrono::seconds ttl)
      : client_(ClientOf(connection)), key_(std::move(key)), value_(std::move(value)), ttl_(ttl) {}

  void Add() {
    const absl::MutexLock lock(&mutex_);
    if (registration_ || ended.IsSet()) return;
    const auto report = [this](const absl::Status& state) {
      Say(state.ok()
              ? "registered"
              : fmt::format("not registered: {}; {}", state.message(),
                            absl::IsAlreadyExists(state) ? "waiting for the key to go" : "trying again"));
    };
    registration_.emplace(*client_, key_, value_, RegistrationOptions{.ttl = ttl_, .on_change = report});
  }

  void Remove() {
    const absl::MutexLock lock(&mutex_);
    if (!registration_) return;
    const absl::Status removed = registration_->Remove().Wait().status();
    registration_.reset();
    Say(removed.ok() ? "deregistered" : fmt::format("left to expire: {}", removed.message()));
  }

  void FollowCheck(const HealthCheck& check) {
    size_t failures = 0;
    do {
      const absl::Status health = check.Run();
      failures = health.ok() ? 0 : failures + 1;
      if (health.ok()) Add();
      if (failures != check.max_failures || ended.IsSet()) continue;
      Say(fmt::format("the check has failed: {}", health.message()));
      Remove();
    } while (!ended.WaitFor(check.interval));
  }

  cli::Ending ended;

 private:
  void Say(std::string_view text) const {
    cli::PrintNotice(fmt::format("{}: {}\n", cli::ReadableKey(key_), text));
  }

  const std::unique_ptr<Client> client_;
  const std::string key_;
  const std::string value_;
  const std::chrono::seconds ttl_;
  absl::Mutex mutex_;
  std::optional<Registration> registration_ ABSL_GUARDED_BY(mutex_);
};

absl::Status Register(Session& session) {
  const std::vector<std::string>& words = session.words();
  const size_t dashes = session.arguments().before_dashes().value_or(words.size());
  if (dashes > 2)
    return cli::WithAdvice(cli::RefuseExtraWords(session.arguments(), 2), "Put -- before a program to run.");
  if (dashes < 2 || words[0].empty())
    return BadArguments("register takes a key, a value, and after -- an optional program");
  if (session.arguments().before_dashes() && words.size() == 2)
    return BadArguments("a program must follow --");
  KVORUM_ASSIGN_OR_RETURN(const auto ttl, DurationOf(session.arguments(), "ttl"));
  if (ttl < std::chrono::seconds(1)) return BadArguments("--ttl must be at least 1 second");
  KVORUM_ASSIGN_OR_RETURN(const HealthCheck check, HealthCheckOf(session.arguments()));
  KVORUM_RETURN_IF_ERROR(session.Configure().status());  // before Signals, so Ctrl-C ends the password prompt
  const Signals signals;
  std::unique_ptr<GuardedProgram> program;
  if (words.size() > 2) {
    KVORUM_ASSIGN_OR_RETURN(program,
                            GuardedProgram::Start({words.begin() + 2, words.end()}, {.with_input = true}));
  }
  const auto service = std::make_shared<Service>(session.ConnectInBackground(), words[0], words[1],
                                                 std::chrono::ceil<std::chrono::seconds>(ttl));
  signals.Handle([service, pid = program ? program->pid() : 0](Signals::Signal signal) {
    if (pid == 0) service->ended.Set(absl::OkStatus());
    if (!service->ended.IsSet() && !signal.by_terminal) kill(pid, signal.number);
  });
  if (check.command.empty()) {
    service->Add();
  } else {
    std::thread([service, check] { service->FollowCheck(check); }).detach();
  }
  if (program) {
    constexpr int kSignalBase = 128;  // as in a shell
    const int status = program->Await();
    const int code = WIFSIGNALED(status) ? kSignalBase + WTERMSIG(status) : WEXITSTATUS(status);
    service->ended.Set(code == 0 ? absl::OkStatus() : cli::ExitWith(code, ""));
  }
  const absl::Status outcome = service->ended.Wait();
  service->Remove();
  return outcome;
}

}  // namespace

std::vector<Command> RegisterCommands() {
  return {{.name = "register",
           .usage = "KEY VALUE [-- PROGRAM ARGUMENTS…]",
           .summary = "Keeps a key present while a program runs and a check passes",
           .example = "register services/web/a 10.0.0.5:80 --check 'curl -fs localhost/health' -- ./server",
           .group = Group::kConcurrency,
           .flags = {{"ttl", "10", "Seconds until the key disappears if this process or its machine dies"},
                     {"check", "", "Shell command that succeeds while the service is healthy"},
                     {"check-interval", "1s", "Time between two checks"},
                     {"check-timeout", "5s", "Time after which a check is killed, and has failed"},
                     {"check-failures", "3", "Number of failed checks in a row that remove the key"}},
           .run = &Register}};
}

}  // namespace kvorum::ctl
