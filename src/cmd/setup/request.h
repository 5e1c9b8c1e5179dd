#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/arguments.h"

namespace kvorum::setup {

/// A valid command line. Machines are in the form of ParseMachine.
struct Request {
  std::string folder{};  ///< as the user wrote it, without a trailing slash
  std::string absolute_folder{};
  std::string name{};  ///< of the context and the Prometheus job
  std::vector<std::string> machines{};
  std::vector<std::string> removed{};
  std::vector<std::string> clients{};
  std::vector<std::string> revoked{};      ///< see FindStem
  std::vector<std::string> extra_names{};  ///< in the form of machines
  std::optional<std::string> archive{};

  bool has_only_clients() const {
    return !clients.empty() && machines.empty() && removed.empty() && revoked.empty() &&
           extra_names.empty() && !archive;
  }
};

std::vector<CommandFlag> Flags();

/// Errors: InvalidArgument.
absl::StatusOr<Request> ParseRequest(const Arguments& arguments);

/// Whether `name` can be the user of a client certificate, and the name of its file. False for root.
bool IsClientName(std::string_view name);

/// The directory of an archive, or an empty string for a bucket. Errors: InvalidArgument, also for a
/// directory that the package's service cannot use.
absl::StatusOr<std::string> ArchiveDirectory(const std::string& archive);

}  // namespace kvorum::setup
