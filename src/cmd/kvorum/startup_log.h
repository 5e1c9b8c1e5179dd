#pragma once

#include <string>
#include <vector>

#include "base/config/config.h"
#include "base/log.h"

namespace kvorum::cmd {

/// The version lines of --version: etcd's four, and Kvorum's own.
std::string VersionText();

/// Writes a note of the configuration.
void WriteNote(const config::Note& note, Logger& logger);

/// The line "starting an etcd server": every setting that matters, by etcd's names.
void LogStarting(const config::Config& config, bool initialized, Logger& logger);

/// The URL of the console. Empty if the member does not serve the console, or only on Unix sockets.
std::string ConsoleUrl(const config::Config& config, bool is_auth_enabled);

/// Warns of directories of the member that others than their owner may read.
void WarnOfOpenDirectories(const config::Config& config, Logger& logger);

}  // namespace kvorum::cmd
