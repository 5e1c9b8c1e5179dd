#include <unistd.h>

#include <iostream>
#include <string>
#include <vector>

#include "base/crash_report.h"
#include "base/standard_streams.h"
#include "base/wrong_total.h"
#include "cmd/cli/exit.h"
#include "cmd/cli/line_logger.h"
#include "cmd/cli/terminal.h"
#include "cmd/cli/terminal_logger.h"
#include "cmd/kvorumctl/commands.h"

int main(int argc, char** argv) {
  kvorum::OpenStandardStreams();
  kvorum::ReportCrashes();
  kvorum::TolerateWrongTotals();
  std::ios::sync_with_stdio(false);
  std::cin.tie(nullptr);  // another thread may be printing
  // Programs get etcdctl's JSON lines. A person gets only warnings, in plain text.
  kvorum::cli::LineLogger json;
  kvorum::cli::TerminalLogger plain(kvorum::LogLevel::kWarn);
  kvorum::Logger& logger =
      kvorum::cli::IsTerminal(STDERR_FILENO) ? static_cast<kvorum::Logger&>(plain) : json;
  const std::vector<std::string> words(argv, argv + argc);
  const absl::Status status = kvorum::ctl::RunCommand(words, std::cout, logger);
  std::cout.flush();
  kvorum::cli::PrintNotice(kvorum::cli::ErrorText(status));
  // Nothing needs a destructor, and blocked threads would delay a normal exit.
  _exit(kvorum::cli::ExitStatusOf(status));
}
