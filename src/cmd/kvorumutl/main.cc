#include <errno.h>

#include <algorithm>
#include <cstring>
#include <iostream>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "base/crash_report.h"
#include "base/env.h"
#include "base/json_logger.h"
#include "base/standard_streams.h"
#include "base/wrong_total.h"
#include "cmd/cli/exit.h"
#include "cmd/cli/terminal.h"
#include "cmd/cli/terminal_logger.h"
#include "cmd/kvorumutl/commands.h"

// Read by jemalloc. A restore takes as much memory again as it has just given back; the system would clear it
// each time. With one arena, each thread can use what another has given back.
const char* malloc_conf = "dirty_decay_ms:-1,thp:never,narenas:1,retain:false";

int main(int argc, char** argv) {
  kvorum::OpenStandardStreams();
  kvorum::ReportCrashes();
  kvorum::TolerateWrongTotals();
  std::vector<std::unique_ptr<kvorum::LogSink>> sinks;
  sinks.push_back(kvorum::NewDescriptorSink(2));
  kvorum::JsonLogger logger({}, std::move(sinks));
  const std::vector<std::string> words(argv + std::min(argc, 1), argv + argc);
  std::ostringstream error;  // stands whole and behind the log's lines
  // A command with a result prints only warnings, as plain text. The others report their progress, and give
  // programs etcdutl's JSON lines.
  const bool logs_progress = kvorum::utl::LogsProgress(words);
  kvorum::cli::TerminalLogger plain(logs_progress ? kvorum::LogLevel::kInfo : kvorum::LogLevel::kWarn);
  kvorum::Logger& chosen =
      logs_progress && !kvorum::cli::IsTerminal(2) ? static_cast<kvorum::Logger&>(logger) : plain;
  int status = kvorum::utl::RunCommand(
      words, {.out = std::cout,
              .error = error,
              .env = kvorum::PosixEnv(),
              .logger = chosen,
              .has_etcds_name = std::string_view(program_invocation_short_name).starts_with("etcdutl")});
  logger.Flush();
  errno = 0;  // the cause of an earlier failure is no longer known
  if (!std::cout.flush() && status == 0) {
    error << "Error: write standard output: " << (errno == 0 ? "failed" : strerror(errno)) << '\n';
    status = kvorum::cli::kExitError;
  }
  kvorum::cli::PrintNotice(error.str());
  return status;
}
