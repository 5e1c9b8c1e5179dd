#include "cmd/setup/instructions.h"

#include <algorithm>

#include "absl/strings/str_join.h"
#include "base/manual.h"
#include "base/shell_word.h"
#include "cmd/setup/certificates.h"
#include "cmd/setup/folder.h"
#include "fmt/format.h"

namespace kvorum::setup {
namespace {

std::string PathWord(const Request& request, std::string_view name) {
  return ShellWord(fmt::format("{}/{}", request.folder, name));
}

std::string Summary(const Request& request, const Outcome& outcome) {
  const std::string folder = ShellWord(request.folder);
  std::string text;
  if (outcome.is_new) {
    text = fmt::format("Created {}. Keep it private, and back it up: it has the CA's key and all secrets.\n",
                       folder);
  } else if (!outcome.machines.empty()) {
    text = fmt::format("Updated {}, and renewed all certificates.\n", folder);
    for (const std::string& machine : outcome.added) text += fmt::format("Added the machine {}.\n", machine);
  }
  for (const std::string& name : request.revoked)
    text +=
        fmt::format("Revoked all earlier certificates of {}, on each machine that gets its files.\n", name);
  text += fmt::format("The new certificates are valid until {}.\n",
                      DateOf(std::min(outcome.expiry, outcome.ca_expiry)));
  if (outcome.ca_expiry < outcome.expiry)
    text +=
        fmt::format("Warning: the CA expires then. See {}.\n", InManual("Rotate a CA", "guide/security.md"));
  if (outcome.machines.empty()) return text;
  if (outcome.machines.size() < 3) text += "Warning: fewer than three machines tolerate no failure.\n";
  if (!outcome.has_archive) text += "Warning: the cluster has no backup. Add one with --archive.\n";
  if (outcome.needs_credentials)
    text +=
        fmt::format("Unless the machines have an instance role, fill in {}, and run this command again.\n",
                    PathWord(request, kCredentialsFile));
  return text;
}

std::string InstallStep(const Request& request, const Outcome& outcome) {
  return fmt::format(
      "\nInstall the files on the machines:\n  for m in {}; do ssh \"$m\" sudo sh < {}/\"$m\".sh; done\n",
      absl::StrJoin(outcome.machines, " "), PathWord(request, kMachinesFolder));
}

std::string ClientStep(const Request& request, const std::string& client) {
  const std::string stem = fmt::format("{}/{}", kClientsFolder, client);
  return fmt::format(
      "\nGive the client {}, {} and {}.\nIf the user is new, add it, and then grant it a role:\n"
      "  kvorumctl user add {} --no-password\n",
      PathWord(request, kCaFile), PathWord(request, stem + ".pem"), PathWord(request, stem + ".key"), client);
}

}  // namespace

std::string Instructions(const Request& request, const Outcome& outcome) {
  std::string text = Summary(request, outcome);
  if (!outcome.machines.empty()) text += InstallStep(request, outcome);
  if (outcome.has_new_crl_setting)
    text += "\nThen restart the members one at a time, so that they read the new setting crl-file.\n";
  if (!outcome.is_context_in_use)
    text += fmt::format("\nPoint kvorumctl at the cluster:\n  kvorumctl context use {}\n", request.name);
  for (const std::string& machine : request.removed)
    text += fmt::format("\nRemove the member, unless autopilot has done so:\n  kvorumctl member remove {}\n",
                        machine);
  if (!outcome.machines.empty()) text += "\nAfter a few seconds, check the cluster:\n  kvorumctl doctor\n";
  for (const std::string& client : request.clients) text += ClientStep(request, client);
  if (!outcome.is_new && !outcome.machines.empty() && outcome.has_clients)
    text += fmt::format("\nGive your clients their new files from {}.\n", PathWord(request, kClientsFolder));
  if (outcome.is_new)
    text += fmt::format(
        "\nStart Prometheus, or copy the job into your own:\n  prometheus --config.file={} "
        "--storage.tsdb.path=metrics 2> prometheus.log &\n",
        PathWord(request, kPrometheusFile));
  return text;
}

}  // namespace kvorum::setup
