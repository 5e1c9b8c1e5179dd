#include "cmd/cli/progress.h"

#include <unistd.h>

#include "base/counted.h"
#include "base/standard_streams.h"
#include "cmd/cli/output.h"
#include "cmd/cli/terminal.h"
#include "fmt/format.h"

namespace kvorum::cli {

Progress::Progress(std::string label, Unit unit)
    : label_(std::move(label)), unit_(unit), shown_(IsTerminal(STDERR_FILENO)), begin_(SystemClock().Now()) {}

Progress::~Progress() {
  if (shown_ && last_ != MonotonicTime()) PrintError("\r\x1b[K");
}

void Progress::Set(uint64_t done, uint64_t total) {
  const MonotonicTime now = SystemClock().Now();
  if (!shown_ || now - last_ < std::chrono::milliseconds(100)) return;
  last_ = now;
  const auto amount = [&](uint64_t number) {
    return unit_ == Unit::kBytes ? HumanBytes(number) : Counted(number, "key");
  };
  std::string line = fmt::format("\r\x1b[K{} {}", label_, amount(done));
  if (total > 0 && done > 0) {
    const double share = static_cast<double>(done) / static_cast<double>(total);
    const double seconds = std::chrono::duration<double>(now - begin_).count();
    line += fmt::format(" of {} ({:.0f} %, {:.0f} s left)", amount(total), share * 100,
                        share < 1 ? seconds / share - seconds : 0);
  }
  PrintError(line);
}

}  // namespace kvorum::cli
