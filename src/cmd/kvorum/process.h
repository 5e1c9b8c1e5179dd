#pragma once

#include <csignal>
#include <functional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/clock.h"
#include "base/log.h"

namespace kvorum::cmd {

/// What the system is asked for on behalf of the whole process.

/// Keeps SIGINT and SIGTERM from every thread made from now on, so that `WaitForStopSignal` alone sees them,
/// and ignores SIGPIPE and SIGXFSZ. Called once, before the first thread.
void BlockSignals();

/// Waits for SIGINT or SIGTERM; its number. REQUIRES: BlockSignals was called
int WaitForStopSignal();

/// Makes WaitForStopSignal return, as SIGTERM does. From any thread.
void AskToStop();
/// Makes it return 0.
void AskToRestart();

/// As long as it lives, SIGINT or SIGTERM ends the process at once, by that signal: for a start that waits
/// for others. REQUIRES: BlockSignals was called
class StopAtOnce {
 public:
  /// `before` is called first, on another thread.
  explicit StopAtOnce(absl::AnyInvocable<void(int signal)> before);
  ~StopAtOnce();
  StopAtOnce(const StopAtOnce&) = delete;
  StopAtOnce& operator=(const StopAtOnce&) = delete;

 private:
  void Watch();

  absl::AnyInvocable<void(int signal)> before_;
  const int end_fd_;  // an eventfd
  std::thread thread_;
};

/// "terminated", "interrupt": Go's names.
std::string_view SignalName(int signal);

/// Ends the process by that signal, so that whoever waits for it sees the signal; process 1, which the system
/// does not let die so, exits with 0.
[[noreturn]] void DieBySignal(int signal);

/// Raises the limit of open files as far as the process may. The limit that holds then.
uint64_t RaiseFileLimit();

enum class ProcessKind : uint8_t { kMember, kProxy };

/// The same, and how many descriptors clients' connections may take: the others are for files, other members
/// and the `io_threads` loops (0: as many as CpuLimit says). Errors: ResourceExhausted where the process
/// may open too few.
absl::StatusOr<int> FilesForClients(ProcessKind kind, uint64_t io_threads = 0);

/// Lets a bus error (a page of a mapped file that the disk cannot give, or take) end the process with a fatal
/// line that names the file, and status 1. The same for a crash inside LMDB. If the database is to blame,
/// `on_corruption` is called first. Called once; `logger` lives as long as the process.
void ReportBusErrors(Logger* logger, std::function<void(const absl::Status&)> on_corruption = nullptr);

/// Sends a state, as "WATCHDOG=1", to a service manager that listens (systemd, Type=notify).
void NotifyServiceManager(std::string_view state);
/// Tells it that the process is ready.
void NotifyReady();

/// The address of a host name, IPv4 where there is one. May take as long as the resolver does.
absl::StatusOr<std::string> ResolveHost(const std::string& host);
/// The same, tried again every second until `deadline`: names may come up later than the members do.
absl::StatusOr<std::string> ResolveHostUntil(const std::string& host, MonotonicTime deadline);

std::vector<std::string> Environment();

}  // namespace kvorum::cmd
