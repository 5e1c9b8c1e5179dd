#include "cmd/kvorum/process.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <climits>
#include <cstring>

#include <atomic>
#include "absl/time/clock.h"

#include "base/check.h"
#include "base/cpu_limit.h"
#include "base/status.h"
#include "fmt/format.h"
#include "net/http/io/host_lookup.h"

extern char** environ;

/// Writes the profile of an instrumented build (scripts/pgo), which only `exit` would do. Null in others.
extern "C" [[gnu::weak]] void __gcov_dump();

namespace kvorum::cmd {
namespace {

std::atomic<bool> restart_wanted{false};

sigset_t HandledSignals() {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGINT);
  sigaddset(&set, SIGTERM);
  return set;
}

}  // namespace

void BlockSignals() {
  sigset_t set = HandledSignals();
  sigaddset(&set, SIGRTMIN);
  pthread_sigmask(SIG_BLOCK, &set, nullptr);
  signal(SIGPIPE, SIG_IGN);
  signal(SIGXFSZ, SIG_IGN);  // a file over the limit is an error of the write
}

int WaitForStopSignal() {
  sigset_t set = HandledSignals();
  sigaddset(&set, SIGRTMIN);
  for (int signal = 0;;) {
    const int error = sigwait(&set, &signal);
    KVORUM_CHECK(error == 0, "sigwait: {}", strerror(error));
    if (signal != SIGRTMIN) return signal;
    if (restart_wanted.load()) return 0;  // else it is left from before a restart
  }
}

StopAtOnce::StopAtOnce(absl::AnyInvocable<void(int signal)> before)
    : before_(std::move(before)), end_fd_(eventfd(0, EFD_CLOEXEC)), thread_([this] { Watch(); }) {}

StopAtOnce::~StopAtOnce() {
  eventfd_write(end_fd_, 1);
  thread_.join();
  close(end_fd_);
}

void StopAtOnce::Watch() {
  const sigset_t set = HandledSignals();
  const int signals = signalfd(-1, &set, SFD_CLOEXEC);
  KVORUM_CHECK(signals >= 0 && end_fd_ >= 0, "signalfd: {}", strerror(errno));
  pollfd fds[] = {{.fd = end_fd_, .events = POLLIN, .revents = 0},
                  {.fd = signals, .events = POLLIN, .revents = 0}};
  while (fds[0].revents == 0 && fds[1].revents == 0) poll(fds, 2, -1);
  if (fds[0].revents != 0) {
    close(signals);
    return;
  }
  signalfd_siginfo info{};
  const ssize_t size = read(signals, &info, sizeof(info));
  KVORUM_CHECK(size == sizeof(info), "signalfd: {}", strerror(errno));
  before_(static_cast<int>(info.ssi_signo));
  DieBySignal(static_cast<int>(info.ssi_signo));
}

void AskToStop() { kill(getpid(), SIGTERM); }

void AskToRestart() {
  restart_wanted.store(true);
  kill(getpid(), SIGRTMIN);
}

std::string_view SignalName(int signal) {
  switch (signal) {
    case SIGINT:
      return "interrupt";
    case SIGTERM:
      return "terminated";
    default:
      return "signal";
  }
}

void DieBySignal(int signal_number) {
  if (__gcov_dump != nullptr) __gcov_dump();
  if (getpid() == 1) _exit(0);
  signal(signal_number, SIG_DFL);
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, signal_number);
  pthread_sigmask(SIG_UNBLOCK, &set, nullptr);
  kill(getpid(), signal_number);
  _exit(128 + signal_number);
}

uint64_t RaiseFileLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  if (limit.rlim_cur < limit.rlim_max) {
    rlimit raised = limit;
    raised.rlim_cur = limit.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &raised) == 0) limit = raised;
  }
  return limit.rlim_cur;
}

absl::StatusOr<int> FilesForClients(ProcessKind kind, uint64_t io_threads) {
  const uint64_t files = kind == ProcessKind::kMember ? 150 : 32;  // a member's as etcd keeps them
  const uint64_t files_of_loop = kind == ProcessKind::kMember ? 2 : 4;
  const uint64_t loops = io_threads == 0 ? CpuLimit() : io_threads;
  const uint64_t kept = files + files_of_loop * loops;
  const uint64_t limit = RaiseFileLimit();
  if (limit > kept) return static_cast<int>(std::min<uint64_t>(limit - kept, INT_MAX));
  return absl::ResourceExhaustedError(fmt::format(
      "file descriptor limit of etcd process is too low; please set higher (it is {}, and must be more "
      "than {}: ulimit -n, or LimitNOFILE= of the service)",
      limit, kept));
}

void NotifyServiceManager(std::string_view state) {
  const char* path = getenv("NOTIFY_SOCKET");
  if (path == nullptr || (path[0] != '/' && path[0] != '@')) return;
  const size_t length = strlen(path);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (length >= sizeof(address.sun_path)) return;
  std::memcpy(address.sun_path, path, length);
  if (path[0] == '@') address.sun_path[0] = '\0';  // the abstract name space
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return;
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + length);
  sendto(fd, state.data(), state.size(), MSG_NOSIGNAL, reinterpret_cast<sockaddr*>(&address), size);
  close(fd);
}

void NotifyReady() { NotifyServiceManager("READY=1"); }

absl::StatusOr<std::string> ResolveHost(const std::string& host) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> addresses, http::LookupHost(host));
  for (const std::string& address : addresses) {
    if (address.find(':') == std::string::npos) return address;
  }
  return fmt::format("[{}]", addresses.front());
}

absl::StatusOr<std::string> ResolveHostUntil(const std::string& host, MonotonicTime deadline) {
  while (true) {
    absl::StatusOr<std::string> address = ResolveHost(host);
    if (address.ok() || SystemClock().Now() + std::chrono::seconds(1) > deadline) return address;
    absl::SleepFor(absl::Seconds(1));
  }
}

std::vector<std::string> Environment() {
  std::vector<std::string> out;
  for (char** variable = environ; *variable != nullptr; ++variable) out.emplace_back(*variable);
  return out;
}

}  // namespace kvorum::cmd
