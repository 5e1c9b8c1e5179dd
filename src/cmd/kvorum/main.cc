#include <algorithm>
#include <iostream>

#include "base/config/config.h"
#include "base/crash_report.h"
#include "base/env.h"
#include "base/json_logger.h"
#include "base/standard_streams.h"
#include "base/status.h"
#include "base/wrong_total.h"
#include "cmd/kvorum/adopt_command.h"
#include "cmd/kvorum/check_config.h"
#include "cmd/kvorum/check_service.h"
#include "cmd/kvorum/command_errors.h"
#include "cmd/kvorum/complete_command.h"
#include "cmd/kvorum/gateway_command.h"
#include "cmd/kvorum/grpc_proxy_command.h"
#include "cmd/kvorum/load_config.h"
#include "cmd/kvorum/name_service.h"
#include "cmd/kvorum/process.h"
#include "cmd/kvorum/proxy_mode.h"
#include "cmd/kvorum/run_member.h"
#include "cmd/kvorum/startup_log.h"

namespace kvorum::cmd {
namespace {

constexpr int kExitUsage = 2;

absl::StatusOr<std::unique_ptr<JsonLogger>> OpenLogger(const config::Config& config) {
  std::optional<LogRotation> rotation;
  if (config.enable_log_rotation) {
    KVORUM_ASSIGN_OR_RETURN(rotation, config::ParseLogRotation(config.log_rotation_config_json));
  }
  std::vector<std::unique_ptr<LogSink>> sinks;
  for (const std::string& output : config.log_outputs) {
    KVORUM_ASSIGN_OR_RETURN(auto sink, OpenLogOutput(output, rotation));
    sinks.push_back(std::move(sink));
  }
  return std::make_unique<JsonLogger>(
      JsonLoggerOptions{.level = config::LogLevelOf(config), .format = config::LogFormatOf(config)},
      std::move(sinks));
}

int RunMemberOrProxy(const config::Config& config, JsonLogger& logger, std::vector<std::string> arguments,
                     const Restart& restart) {
  if (const absl::Status enough = FilesForClients(ProcessKind::kMember, config.io_threads).status();
      !enough.ok()) {
    KVORUM_LOG(logger, kFatal, MessageView(enough));
    return kExitFailure;
  }
  if (const absl::Status names = UseNameServer(config.dns_server).status(); !names.ok()) {
    KVORUM_LOG(logger, kFatal, "failed to verify flags", {"error", fmt::format("--dns-server: {}", names)});
    return kExitFailure;
  }
  const absl::StatusOr<bool> is_proxy = IsProxyMode(config, PosixEnv(), logger);
  if (!is_proxy.ok()) {
    KVORUM_LOG(logger, kFatal, "failed to start the member", {"error", is_proxy.status()});
    return kExitFailure;
  }
  return *is_proxy ? RunProxy(config, logger) : RunMember(config, logger, std::move(arguments), restart);
}

int Run(const std::vector<std::string>& arguments) {
  if (arguments.size() > 1 && arguments[1] == "adopt") return RunAdoptCommand(arguments);
  if (arguments.size() > 1 && arguments[1] == "check-service") return RunCheckServiceCommand(arguments);
  if (arguments.size() > 1 && arguments[1] == "gateway") return RunGatewayCommand(arguments);
  if (arguments.size() > 1 && arguments[1] == "grpc-proxy") return RunGrpcProxyCommand(arguments);
  if (arguments.size() > 1 && arguments[1] == "__complete") return RunCompleteCommand(arguments);
  const Restart restart(arguments);
  const std::span<const std::string> flags = std::span(arguments).subspan(arguments.empty() ? 0 : 1);
  const absl::StatusOr<config::CommandLine> command_line = config::ParseCommandLine(flags);
  if (!command_line.ok()) {
    const std::string error(command_line.status().message());
    PrintError(fmt::format("{0}\n{1}\n{0}\n", error, config::UsageText()));  // last where it is seen
    return kExitUsage;
  }
  if (command_line->help) {
    std::cout << config::HelpText();
    return 0;
  }
  if (command_line->version && command_line->rest.empty()) {
    std::cout << VersionText();
    return 0;
  }

  const config::Loaded loaded = LoadConfig(*command_line, arguments.empty() ? "" : arguments[0]);
  if (command_line->check_config) return CheckConfig(loaded, FailsOn::kAnyMistake);
  absl::StatusOr<std::unique_ptr<JsonLogger>> logger =
      OpenLogger(loaded.status.ok() ? loaded.config : config::Defaults());
  if (!logger.ok()) {
    PrintError(fmt::format("failed to open the log: {}\n", logger.status()));
    return kExitFailure;
  }
  const std::vector<std::string> shown = config::ShownArguments(arguments);
  KVORUM_LOG(**logger, kInfo, "Running: ", {"args", shown});
  for (const config::Note& note : loaded.notes) WriteNote(note, **logger);
  if (loaded.status.ok()) return RunMemberOrProxy(loaded.config, **logger, shown, restart);
  const std::string error(loaded.status.message());
  const bool said = std::ranges::count(loaded.notes, LogLevel::kFatal, &config::Note::level) > 0;
  // etcd says it so of a config file's URL: no log line.
  if (error.starts_with("unexpected error setting up")) return Fail(loaded.status, **logger);
  if (!said) {
    KVORUM_LOG(**logger, kWarn, "failed to verify flags", {"error", error});
  }
  return kExitFailure;
}

}  // namespace
}  // namespace kvorum::cmd

/// jemalloc's settings; MALLOC_CONF overrides them. Freed memory goes back to the system within five seconds,
/// even if the process is idle by then; faster, it would keep a processor from requests for milliseconds at a
/// time. Huge pages would make each thread's first allocation take 2 MiB. Threads cache blocks of up to 64
/// KiB, which connections take and give back for each read.
const char* malloc_conf =
    "background_thread:true,max_background_threads:1,dirty_decay_ms:5000,thp:never,lg_tcache_max:16";

int main(int argc, char** argv) {
  kvorum::OpenStandardStreams();
  kvorum::ReportCrashes();
  kvorum::TolerateWrongTotals();
  kvorum::cmd::BlockSignals();
  return kvorum::cmd::Run({argv, argv + argc});
}
