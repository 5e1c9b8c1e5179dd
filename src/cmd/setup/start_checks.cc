#include "cmd/setup/start_checks.h"

#include "base/config/config.h"
#include "base/config/root_password.h"
#include "base/status.h"
#include "fmt/format.h"
#include "net/http/tls/files.h"
#include "node/peer/greetings.h"
#include "operations/archive/format/encryption.h"

namespace kvorum::setup {
namespace {

absl::Status CheckSettings(const MemberConfig& config) {
  const config::Loaded loaded =
      config::Load({.config_file = std::string(kConfigFile), .flags = {}, .rest = {}},
                   {.environment = {},
                    .read_file = [&config](const std::string&) { return config.text(); },
                    .default_host = [&config] { return config.machines().front(); }});
  KVORUM_RETURN_IF_ERROR(loaded.status);
  for (const config::Note& note : loaded.notes) {
    if (!note.mistake.empty()) return absl::InvalidArgumentError(note.mistake);
  }
  return absl::OkStatus();
}

absl::Status CheckPassword(const std::string& text) {
  KVORUM_ASSIGN_OR_RETURN(const std::string password, config::ParseRootPassword(text));
  if (!config::HasOuterSpace(password)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "remove the space before or after the password, which would be part of it");
}

}  // namespace

absl::Status CheckMembersCanStart(const Folder& folder, const MemberConfig& config) {
  const auto in_file = [&folder](std::string_view name, const absl::Status& status) {
    if (status.ok()) return status;
    return absl::FailedPreconditionError(fmt::format("{}: {}", folder.PathOf(name), status));
  };
  KVORUM_RETURN_IF_ERROR(in_file(kConfigFile, CheckSettings(config)));
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> password, folder.Find(kPasswordFile));
  if (password) KVORUM_RETURN_IF_ERROR(in_file(kPasswordFile, CheckPassword(*password)));
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> secrets, folder.Find(kJoinSecretFile));
  if (secrets) KVORUM_RETURN_IF_ERROR(in_file(kJoinSecretFile, peer::JoinSecrets::Parse(*secrets).status()));
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> crl, folder.Find(kCrlFile));
  if (crl) KVORUM_RETURN_IF_ERROR(http::ParseRevocationLists(*crl, folder.PathOf(kCrlFile)).status());
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> keys, folder.Find(kArchiveKeysFile));
  if (!keys || keys->empty()) return absl::OkStatus();
  return archive::ReadKeys(folder.env(), folder.PathOf(kArchiveKeysFile), "the archive's keys in").status();
}

}  // namespace kvorum::setup
