#pragma once

#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "api/admin/access.h"
#include "base/config/config.h"
#include "base/memory_budget.h"
#include "net/admission/admission.h"
#include "operations/bootstrap/bootstrap.h"
#include "server/assembly/assembly.h"

namespace kvorum::server {

// Translates the configuration into the options of each component.

/// Errors: InvalidArgument for an unknown capability.
absl::Status CheckCapabilities(const config::Config& config);
/// Null without an archive. Does not access the storage. Errors: InvalidArgument.
absl::StatusOr<std::unique_ptr<archive::Target>> OpenArchiveTarget(const config::Config& config);
/// Errors: those of CheckCapabilities.
absl::StatusOr<Assembly::Options> AssemblyOptions(const config::Config& config);
/// Leaves the initial members and the peer client unset.
bootstrap::Options BootstrapOptions(const config::Config& config, Logger* logger, metrics::Registry* metrics);
wal::Options WalOptions(const config::Config& config, Logger* logger, metrics::Registry* metrics);
/// From the flag, or else from the limit of the process's control group or machine.
MemoryBudget BudgetOf(const config::Config& config);
/// Reads the process's memory limit once a second, as long as `executor` runs.
void FollowMemoryLimit(const MemoryBudget& budget, Logger* logger, Executor* executor);
std::shared_ptr<admission::Admission> NewAdmission(const config::Config& config, size_t io_threads,
                                                   Logger* logger, metrics::Registry* metrics);
/// Address space for the database file.
uint64_t MapSize(const config::Config& config);

/// Adds a note to a message that names flags, if the member has a configuration file and so ignores flags.
std::string WithNoteOnFlags(const config::Config& config, const std::string& message);

/// For flags whose zero stands for the default.
template <typename T>
T OrDefault(T value, T fallback) {
  return value == T{} ? fallback : value;
}

api_admin::AccessRules::Options AccessOptions(const config::Config& config);

}  // namespace kvorum::server
