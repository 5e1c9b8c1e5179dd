#include "cmd/setup/setup.h"

#include <algorithm>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/manual.h"
#include "base/status.h"
#include "base/text.h"
#include "cmd/cli/ca.h"
#include "cmd/setup/certificates.h"
#include "cmd/setup/embedded.h"
#include "cmd/setup/environment_file.h"
#include "cmd/setup/folder.h"
#include "cmd/setup/install_script.h"
#include "cmd/setup/machine.h"
#include "cmd/setup/member_config.h"
#include "cmd/setup/revocation.h"
#include "cmd/setup/start_checks.h"
#include "fmt/format.h"

namespace kvorum::setup {
namespace {

using enum Folder::Access;

constexpr size_t kJoinSecretBytes = 32;
constexpr size_t kPasswordBytes = 16;
constexpr size_t kIdBytes = 16;
/// No client can have this name, so the members' certificates carry no user's permissions.
constexpr const char* kMemberCommonName = "Kvorum member";
/// A running cluster depends on the contents of these files.
constexpr std::string_view kIrreplaceableFiles[] = {kCaFile,       kCaKeyFile, kJoinSecretFile,
                                                    kPasswordFile, kIdFile,    kConfigFile};

constexpr std::string_view kCredentialsTemplate =
    R"(# The members' credentials for the archive's bucket. Machines with an instance role need none.
#AWS_ACCESS_KEY_ID=
#AWS_SECRET_ACCESS_KEY=
#AWS_REGION=
#AWS_ENDPOINT_URL=
)";

constexpr std::string_view kPrometheusTemplate =
    R"(# `kvorumutl setup` keeps targets.yml up to date, and leaves this file and alerts.yml alone.
global:
  scrape_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # The alerts and the dashboard look for "etcd" in the job's name.
  - job_name: {}-etcd
    file_sd_configs:
      - files: [targets.yml]
)";

std::string MachineStem(const std::string& machine) { return fmt::format("{}/{}", kMachinesFolder, machine); }

std::string ClientEndpoints(const std::vector<std::string>& machines) {
  return absl::StrJoin(machines, ",", [](std::string* out, const std::string& machine) {
    *out += "https://" + HostAndPort(machine, kClientPort);
  });
}

/// Whether a cluster may depend on the folder. The first run writes the configuration after the CA and the
/// secrets, and before any certificate. Errors: FailedPrecondition for a folder that cannot be completed.
absl::StatusOr<bool> IsInUse(const Folder& folder) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> names, folder.List(""));
  const auto has = [&names](std::string_view name) { return std::ranges::contains(names, name); };
  if (has(kConfigFile) || has(kMachinesFolder)) {
    for (const std::string_view name : kIrreplaceableFiles) {
      if (has(name)) continue;
      return absl::FailedPreconditionError(fmt::format(
          "{} is missing, and a new one would not match the cluster. {}", folder.PathOf(name),
          name == kCaKeyFile
              ? "Restore the file from a backup, or see " + InManual("Rotate a CA", "guide/security.md")
              : "Restore the file from a backup, or from /etc/kvorum on a member"));
    }
    return true;
  }
  for (const std::string& name : names) {
    if (!std::ranges::contains(kIrreplaceableFiles, name) && !std::ranges::contains(kOptionalFiles, name) &&
        name != "lost+found")
      return absl::FailedPreconditionError(
          fmt::format("{} already contains {}: choose a new folder for --out", folder.path(), name));
  }
  return false;
}

/// In `--remove a b`, the flag takes only one word, and b would be a machine to add.
absl::Status AmbiguousNameError(const std::string& name, const Request& request) {
  return absl::InvalidArgumentError(
      fmt::format("{0} is not a new machine. To {1} {0} too, write --{1} {0}; otherwise leave {0} out", name,
                  request.removed.empty() ? "revoke" : "remove"));
}

/// A machine that is not named stays, so that a shorter list can never bootstrap a second cluster.
absl::StatusOr<std::vector<std::string>> ChangedMachines(std::vector<std::string> machines,
                                                         const Request& request) {
  for (const std::string& machine : request.removed) {
    if (!std::ranges::contains(machines, machine))
      return absl::InvalidArgumentError(
          fmt::format("--remove {}: the machines are {}", machine, absl::StrJoin(machines, ", ")));
    std::erase(machines, machine);
  }
  for (const std::string& machine : request.machines) {
    if (std::ranges::contains(machines, machine) && !(request.removed.empty() && request.revoked.empty()))
      return AmbiguousNameError(machine, request);
    if (!std::ranges::contains(machines, machine)) machines.push_back(machine);
  }
  if (machines.empty()) return absl::InvalidArgumentError("--remove would leave no machine");
  return machines;
}

absl::StatusOr<MemberConfig> PlanConfig(const Folder& folder, const Request& request, bool is_in_use) {
  if (!is_in_use && request.machines.empty())
    return absl::InvalidArgumentError(fmt::format(
        "{} has no cluster yet: list the machines' addresses or host names after the flags", folder.path()));
  const auto in_file = [&folder](const absl::Status& error) {
    return error.ok() ? error
                      : absl::InvalidArgumentError(fmt::format("{}: {}", folder.PathOf(kConfigFile), error));
  };
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> text, folder.Find(kConfigFile));
  absl::StatusOr<MemberConfig> config =
      text ? MemberConfig::Parse(*text) : MemberConfig::Create(request.machines);
  KVORUM_RETURN_IF_ERROR(in_file(config.status()));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> machines,
                          ChangedMachines(config->machines(), request));
  for (const std::string& name : request.machines) {
    KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> client,
                            folder.Find(fmt::format("{}/{}.pem", kClientsFolder, name)));
    if (client && !request.revoked.empty()) return AmbiguousNameError(name, request);
  }
  KVORUM_RETURN_IF_ERROR(in_file(config->SetMachines(machines)));
  if (request.archive) KVORUM_RETURN_IF_ERROR(in_file(config->SetArchive(*request.archive)));
  if (!config->archive().empty())
    KVORUM_RETURN_IF_ERROR(in_file(ArchiveDirectory(config->archive()).status()));
  if (!request.has_only_clients()) KVORUM_RETURN_IF_ERROR(CheckMembersCanStart(folder, *config));
  return config;
}

/// The administrator's context, with any flags that the administrator has added. A context of this name is
/// replaced only if its CA file has the folder's CA, or has moved away and the context names one of
/// `known_machines`. Those are the machines of earlier runs, so a new cluster never takes over a context.
absl::StatusOr<cli::Contexts::Flags> PlanContext(const Request& request, Env& env,
                                                 const cli::Contexts& contexts,
                                                 const std::vector<std::string>& known_machines) {
  const Folder folder(&env, request.absolute_folder);
  cli::Contexts::Flags flags;
  if (std::ranges::contains(contexts.Names(), request.name)) {
    KVORUM_ASSIGN_OR_RETURN(flags, contexts.Read(request.name));
    const std::string& ca_file = flags["cacert"];
    const absl::StatusOr<std::string> ca = env.ReadFile(ca_file);
    const std::vector<std::string> endpoints = cli::EndpointsIn(flags["endpoints"]);
    const bool names_machine = std::ranges::any_of(known_machines, [&](const std::string& machine) {
      return std::ranges::contains(endpoints, ClientEndpoints({machine}));
    });
    const bool is_ours =
        !ca_file.empty() && !known_machines.empty() &&
        (ca.ok() ? *ca == folder.Read(kCaFile).value_or("") : absl::IsNotFound(ca.status()) && names_machine);
    if (!is_ours)
      return absl::FailedPreconditionError(
          fmt::format("the context {0} belongs to another cluster: choose a folder with another name, or run "
                      "`kvorumctl context delete {0}`",
                      request.name));
  }
  flags["cacert"] = folder.PathOf(kCaFile);
  flags["cert"] = folder.PathOf(kRootStem) + ".pem";
  flags["key"] = folder.PathOf(kRootStem) + ".key";
  return flags;
}

absl::Status CreateSecrets(const Folder& folder) {
  KVORUM_ASSIGN_OR_RETURN(const std::string id, cli::GenerateSecret(kIdBytes));
  KVORUM_RETURN_IF_ERROR(folder.WriteIfMissing(kIdFile, id + "\n", kPrivate));
  KVORUM_ASSIGN_OR_RETURN(const std::string join_secret, cli::GenerateSecret(kJoinSecretBytes));
  KVORUM_RETURN_IF_ERROR(folder.WriteIfMissing(kJoinSecretFile, join_secret + "\n", kPrivate));
  KVORUM_ASSIGN_OR_RETURN(const std::string password, cli::GenerateSecret(kPasswordBytes));
  return folder.WriteIfMissing(kPasswordFile, password + "\n", kPrivate);
}

/// Reads a file that the members get. Only an optional file may be empty.
absl::StatusOr<std::string> ReadText(const Folder& folder, std::string_view name) {
  KVORUM_ASSIGN_OR_RETURN(const std::string content, folder.Read(name));
  const absl::StatusOr<std::string_view> text = DecodeText(content);
  if (!text.ok())
    return absl::FailedPreconditionError(fmt::format("{}: {}", folder.PathOf(name), text.status()));
  if (StripWhitespace(*text).empty() && !std::ranges::contains(kOptionalFiles, name))
    return absl::FailedPreconditionError(fmt::format("{} is empty", folder.PathOf(name)));
  return std::string(*text);
}

/// What all machines get.
absl::StatusOr<Installation> CommonInstallation(const Folder& folder, const MemberConfig& config,
                                                const Ca& ca) {
  Installation common{.config = config.text()};
  if (!config.archive().empty()) {
    KVORUM_ASSIGN_OR_RETURN(common.archive_directory, ArchiveDirectory(config.archive()));
  }
  KVORUM_ASSIGN_OR_RETURN(common.setup_id, ReadText(folder, kIdFile));
  common.other_files.emplace_back(kCaFile, ca.trusted);
  KVORUM_ASSIGN_OR_RETURN(std::string join_secret, ReadText(folder, kJoinSecretFile));
  common.other_files.emplace_back(kJoinSecretFile, std::move(join_secret));
  KVORUM_ASSIGN_OR_RETURN(std::string password, ReadText(folder, kPasswordFile));
  common.other_files.emplace_back(kPasswordFile, password);
  for (const std::string_view name : kOptionalFiles) {
    KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> present, folder.Find(name));
    if (!present) continue;
    KVORUM_ASSIGN_OR_RETURN(std::string text, ReadText(folder, name));
    if (name == kCredentialsFile) {
      absl::StatusOr<std::string> variables = ToEnvironmentFile(text);
      if (!variables.ok())
        return absl::FailedPreconditionError(fmt::format("{}: {}", folder.PathOf(name), variables.status()));
      text = *std::move(variables);
    }
    common.other_files.emplace_back(name, std::move(text));
  }
  // A member has the password anyway. Unlike a certificate for root, the password is easy to change.
  password.erase(password.find_last_not_of("\r\n") + 1);
  const cli::Contexts::Flags context = {{"endpoints", ClientEndpoints(config.machines())},
                                        {"cacert", "/etc/kvorum/ca.pem"},
                                        {"cert", "/etc/kvorum/server.pem"},
                                        {"key", "/etc/kvorum/server.key"},
                                        {"user", "root"},
                                        {"password", password}};
  KVORUM_ASSIGN_OR_RETURN(common.context, cli::Contexts::FileText(context));
  return common;
}

/// Adds `added` to the folder's extra names. Returns all names that a machine has besides its own.
absl::StatusOr<std::vector<std::string>> UpdateCommonHosts(const Folder& folder, const Ca& ca,
                                                           const std::vector<std::string>& added) {
  // The loopback names serve a browser behind an SSH tunnel. A CA with name constraints may not allow them.
  std::vector<std::string> hosts = {"localhost", "127.0.0.1", "::1"};
  std::erase_if(hosts, [&](const std::string& host) { return !CheckCanIssue(folder, ca, {host}).ok(); });
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> text, folder.Find(kExtraNamesFile));
  std::vector<std::string> names =
      absl::StrSplit(text.value_or(""), absl::ByAnyChar(" \t\r\n"), absl::SkipEmpty());
  for (const std::string& name : added) {
    if (!std::ranges::contains(names, name)) names.push_back(name);
  }
  for (const std::string& name : names) {
    const absl::StatusOr<std::string> host = ParseMachine(name);
    if (!host.ok())
      return absl::FailedPreconditionError(
          fmt::format("{}: {}", folder.PathOf(kExtraNamesFile), host.status()));
    KVORUM_RETURN_IF_ERROR(CheckCanIssue(folder, ca, {*host}));
    if (!std::ranges::contains(hosts, *host)) hosts.push_back(*host);
  }
  if (!added.empty())
    KVORUM_RETURN_IF_ERROR(folder.Write(kExtraNamesFile, absl::StrJoin(names, "\n") + "\n", kPublic));
  return hosts;
}

absl::Status WriteMachine(const Folder& folder, const Ca& ca, const std::string& machine,
                          std::vector<std::string> hosts, Installation installation) {
  std::erase(hosts, machine);
  hosts.insert(hosts.begin(), machine);
  KVORUM_ASSIGN_OR_RETURN(const http::PemPair pair,
                          Issue(folder, ca, MachineStem(machine), kMemberCommonName, hosts));
  installation.machine = machine;
  installation.other_files.emplace_back("server.key", pair.key);
  installation.other_files.emplace_back("server.pem", pair.certificate);
  return folder.Write(MachineStem(machine) + ".sh", InstallScript(installation), kPrivate);
}

absl::Status IssueForClients(const Folder& folder, const Ca& ca, const std::vector<std::string>& clients) {
  for (const std::string& client : clients)
    KVORUM_RETURN_IF_ERROR(
        Issue(folder, ca, fmt::format("{}/{}", kClientsFolder, client), client, {}).status());
  return absl::OkStatus();
}

/// `clients`, and all clients that have a certificate.
absl::StatusOr<std::vector<std::string>> AllClients(const Folder& folder, std::vector<std::string> clients) {
  constexpr std::string_view kExtension = ".pem";
  KVORUM_ASSIGN_OR_RETURN(std::vector<std::string> files, folder.List(kClientsFolder));
  for (std::string& name : files) {
    if (!name.ends_with(kExtension)) continue;
    name.resize(name.size() - kExtension.size());
    if (IsClientName(name) && !std::ranges::contains(clients, name)) clients.push_back(name);
  }
  return clients;
}

absl::Status WritePrometheus(const Folder& folder, const std::string& name,
                             const std::vector<std::string>& machines) {
  std::string targets = "- targets:\n";
  for (const std::string& machine : machines)
    targets += fmt::format("    - \"{}\"\n", HostAndPort(machine, kMetricsPort));
  KVORUM_RETURN_IF_ERROR(folder.Write("prometheus/targets.yml", targets, kPublic));
  KVORUM_RETURN_IF_ERROR(folder.WriteIfMissing("prometheus/alerts.yml", AlertRules(), kPublic));
  return folder.WriteIfMissing(kPrometheusFile, fmt::format(kPrometheusTemplate, name), kPublic);
}

absl::Status RevokeNames(const Folder& folder, const Ca& ca, const std::vector<std::string>& names,
                         MemberConfig& config, Outcome& outcome) {
  std::vector<std::string> stems;
  for (const std::string& name : names) {
    KVORUM_ASSIGN_OR_RETURN(stems.emplace_back(), FindStem(folder, name));
  }
  KVORUM_ASSIGN_OR_RETURN(outcome.has_new_crl_setting, config.AddCrlFile());
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> crl, folder.Find(kCrlFile));
  if (!crl && !outcome.has_new_crl_setting)
    return absl::FailedPreconditionError(
        fmt::format("{} is missing, and a new one would undo earlier revocations. Copy the file from "
                    "/etc/kvorum on a member",
                    folder.PathOf(kCrlFile)));
  return Revoke(folder, ca, stems);
}

/// Writes everything that follows from the CA, the secrets and `config`.
absl::Status WriteFiles(const Folder& folder, const Request& request, const MemberConfig& config,
                        const Ca& ca, Outcome& outcome) {
  KVORUM_ASSIGN_OR_RETURN(const Installation common, CommonInstallation(folder, config, ca));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> hosts,
                          UpdateCommonHosts(folder, ca, request.extra_names));
  // Before the configuration changes, so that an interrupted removal can be repeated.
  for (const std::string& machine : request.removed) {
    KVORUM_RETURN_IF_ERROR(RecordPresentCertificate(folder, MachineStem(machine)));
    for (const char* const extension : {".sh", ".pem", ".key"})
      KVORUM_RETURN_IF_ERROR(folder.Remove(MachineStem(machine) + extension));
  }
  KVORUM_RETURN_IF_ERROR(folder.Write(kConfigFile, config.text(), kPrivate));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> earlier, folder.List(kMachinesFolder));
  for (const std::string& machine : config.machines()) {
    if (!std::ranges::contains(earlier, machine + ".sh")) outcome.added.push_back(machine);
    KVORUM_RETURN_IF_ERROR(WriteMachine(folder, ca, machine, hosts, common));
  }
  KVORUM_RETURN_IF_ERROR(Issue(folder, ca, std::string(kRootStem), "root", {}).status());
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> clients, AllClients(folder, request.clients));
  KVORUM_RETURN_IF_ERROR(IssueForClients(folder, ca, clients));
  outcome.machines = config.machines();
  outcome.has_clients = !clients.empty();
  outcome.has_archive = !config.archive().empty();
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> credentials, folder.Find(kCredentialsFile));
  outcome.needs_credentials = request.archive && common.archive_directory.empty() && !credentials;
  if (outcome.needs_credentials)
    KVORUM_RETURN_IF_ERROR(folder.Write(kCredentialsFile, kCredentialsTemplate, kPrivate));
  return WritePrometheus(folder, request.name, config.machines());
}

}  // namespace

absl::StatusOr<Outcome> SetUp(const Request& request, Env& env, const cli::Contexts& contexts) {
  Folder folder(&env, request.folder);
  // These checks come before the lock, so that a mistyped --out creates nothing.
  KVORUM_ASSIGN_OR_RETURN(bool is_in_use, IsInUse(folder));
  KVORUM_RETURN_IF_ERROR(PlanConfig(folder, request, is_in_use).status());
  std::vector<std::string> known_machines;
  if (is_in_use) {
    KVORUM_ASSIGN_OR_RETURN(const std::string text, folder.Read(kConfigFile));
    KVORUM_ASSIGN_OR_RETURN(const MemberConfig earlier, MemberConfig::Parse(text));
    known_machines = earlier.machines();
  }
  KVORUM_ASSIGN_OR_RETURN(cli::Contexts::Flags context, PlanContext(request, env, contexts, known_machines));

  KVORUM_RETURN_IF_ERROR(folder.Lock());
  KVORUM_ASSIGN_OR_RETURN(is_in_use, IsInUse(folder));
  KVORUM_ASSIGN_OR_RETURN(MemberConfig config, PlanConfig(folder, request, is_in_use));
  if (!is_in_use) KVORUM_RETURN_IF_ERROR(CreateCaIfMissing(folder));
  KVORUM_ASSIGN_OR_RETURN(const Ca ca, LoadCa(folder));
  for (const std::string& machine :
       request.has_only_clients() ? std::vector<std::string>() : config.machines())
    KVORUM_RETURN_IF_ERROR(CheckCanIssue(folder, ca, {machine}));
  if (!is_in_use) KVORUM_RETURN_IF_ERROR(CreateSecrets(folder));
  // With an empty CRL from the start, the first revocation needs no restart.
  if (!is_in_use) KVORUM_RETURN_IF_ERROR(Revoke(folder, ca, {}));
  Outcome outcome{.is_context_in_use = contexts.Current().value_or("") == request.name,
                  .expiry = Now() + kCertificateLifetime,
                  .ca_expiry = ca.expiry};
  if (request.has_only_clients()) {
    KVORUM_RETURN_IF_ERROR(IssueForClients(folder, ca, request.clients));
    return outcome;
  }
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> job, folder.Find(kPrometheusFile));
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> root,
                          folder.Find(fmt::format("{}.pem", kRootStem)));
  outcome.is_new = !job && !root;
  if (!request.revoked.empty())
    KVORUM_RETURN_IF_ERROR(RevokeNames(folder, ca, request.revoked, config, outcome));
  KVORUM_RETURN_IF_ERROR(WriteFiles(folder, request, config, ca, outcome));
  context["endpoints"] = ClientEndpoints(config.machines());
  KVORUM_RETURN_IF_ERROR(contexts.Write(request.name, context));
  return outcome;
}

}  // namespace kvorum::setup
