#include "cmd/kvorum/load_config.h"

#include "base/env.h"
#include "base/piped_input.h"
#include "cmd/kvorum/process.h"
#include "fmt/format.h"
#include "server/routes.h"

namespace kvorum::cmd {
namespace {

absl::StatusOr<std::string> ReadConfigFile(const std::string& path) {
  absl::StatusOr<std::string> content = PosixEnv().ReadFile(Rereadable(path));
  if (absl::IsNotFound(content.status())) {
    return absl::NotFoundError(fmt::format("open {}: no such file or directory", path));
  }
  return content;
}

}  // namespace

config::Loaded LoadConfig(const config::CommandLine& command_line, std::string_view program) {
  return config::Load(
      command_line, {.environment = Environment(),
                     .read_file = ReadConfigFile,
                     .default_host = server::DefaultHost,
                     .is_local = server::IsLocalHost,
                     .sources_towards = server::SourcesTowards,
                     .exists = [](const std::string& path) { return PosixEnv().Exists(path).value_or(true); },
                     .is_called_etcd = program == "etcd" || program.ends_with("/etcd")});
}

}  // namespace kvorum::cmd
