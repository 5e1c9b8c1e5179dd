#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <csignal>
#include <string>
#include <thread>

#include "base/check.h"
#include "base/env.h"
#include "base/status_tag.h"
#include "cmd/kvorum/process.h"
#include "fmt/format.h"
#include "store/backend/backend_format.h"
#include "store/backend/inside_lmdb.h"

namespace kvorum::cmd {
namespace {

struct Fault {
  uintptr_t address = 0;
  bool inside_lmdb = false;
  bool is_disk_error = false;
};

/// The signal handler writes a Fault here, for a thread that is allowed to log.
int fault_pipe = -1;
/// The previous handlers, by signal number.
std::array<struct sigaction, NSIG> earlier_actions;

/// Runs on the faulting thread, which may hold any lock, so another thread does the reporting.
void OnFault(int signal_number, siginfo_t* info, void*) {
  const Fault fault{.address = reinterpret_cast<uintptr_t>(info->si_addr),
                    .inside_lmdb = backend::is_inside_lmdb,
                    .is_disk_error = signal_number == SIGBUS};
  // LMDB's own checks end with abort(). A signal from another process says nothing about this thread.
  const bool is_own = info->si_code > 0 || (info->si_code == SI_TKILL && info->si_pid == getpid());
  const bool is_of_file = is_own && (fault.inside_lmdb || signal_number == SIGBUS);
  if (is_of_file && write(fault_pipe, &fault, sizeof(fault)) == static_cast<ssize_t>(sizeof(fault))) {
    for (;;) pause();
  }
  sigaction(signal_number, &earlier_actions[signal_number], nullptr);
  if (info->si_code <= 0) raise(signal_number);  // a real fault recurs when the handler returns
}

/// The file that is mapped at `address`. The kernel's lines are "from-to rights offset device inode path".
std::string FileAt(uintptr_t address) {
  const absl::StatusOr<std::string> maps = PosixEnv().ReadFile("/proc/self/maps");
  if (!maps.ok()) return "";
  std::string_view rest = *maps;
  while (!rest.empty()) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    uintptr_t from = 0;
    uintptr_t to = 0;
    const char* const end = line.data() + line.size();
    const char* const dash = std::from_chars(line.data(), end, from, 16).ptr;
    if (dash == end || *dash != '-') continue;
    std::from_chars(dash + 1, end, to, 16);
    const size_t path = line.find('/');
    if (from <= address && address < to && path != std::string_view::npos)
      return std::string(line.substr(path));
  }
  return "";
}

}  // namespace

void ReportBusErrors(Logger* logger, std::function<void(const absl::Status&)> on_corruption) {
  int ends[2];
  KVORUM_CHECK(pipe2(ends, O_CLOEXEC) == 0, "pipe2: {}", errno);
  fault_pipe = ends[1];
  std::thread([logger, on_corruption = std::move(on_corruption), fd = ends[0]] {
    Fault fault;
    while (read(fd, &fault, sizeof(fault)) != static_cast<ssize_t>(sizeof(fault))) {
    }
    const std::string file = FileAt(fault.address);
    const std::string error = file.empty() ? "a page of the database is corrupt"
                                           : fmt::format(
                                                 "a page of {} cannot be read or written: the disk is "
                                                 "failing or full, or the file was truncated",
                                                 file);
    if (on_corruption && (fault.inside_lmdb || file.ends_with(backend::kDataFile)))
      on_corruption(fault.is_disk_error ? Tagged(StatusTag::kUnreadable, absl::DataLossError(error))
                                        : absl::DataLossError(error));
    KVORUM_LOG(*logger, kFatal, "storage failed", {"error", error});
    _exit(1);
  }).detach();
  struct sigaction action{};
  action.sa_sigaction = OnFault;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  sigemptyset(&action.sa_mask);
  for (const int number : {SIGBUS, SIGSEGV, SIGABRT}) {
    KVORUM_CHECK(sigaction(number, &action, &earlier_actions[number]) == 0, "sigaction: {}", errno);
  }
}

}  // namespace kvorum::cmd
