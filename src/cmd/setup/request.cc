#include "cmd/setup/request.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/config/go_text.h"
#include "base/status.h"
#include "base/utf8.h"
#include "cmd/setup/machine.h"
#include "fmt/format.h"
#include "operations/archive/target/target.h"

namespace kvorum::setup {
namespace {

constexpr size_t kMaxCommonNameBytes = 64;

bool IsNameCharacter(unsigned char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.'; }

/// Each word may be a list. A duplicate is probably a mistyped address, which would leave a machine out.
absl::StatusOr<std::vector<std::string>> ParseMachines(const std::vector<std::string>& words) {
  std::vector<std::string> machines;
  for (const std::string& word : words) {
    for (const std::string& part : SplitList(word)) {
      if (part.empty()) continue;
      KVORUM_ASSIGN_OR_RETURN(std::string machine, ParseMachine(part));
      if (std::ranges::contains(machines, machine))
        return absl::InvalidArgumentError(fmt::format("{} is listed twice", machine));
      machines.push_back(std::move(machine));
    }
  }
  return machines;
}

absl::StatusOr<std::vector<std::string>> ParseClients(const std::string& list) {
  std::vector<std::string> clients = SplitList(list);
  if (clients.empty()) return absl::InvalidArgumentError("--client needs the name of a user");
  for (const std::string& client : clients) {
    if (client == "root")
      return absl::InvalidArgumentError(
          "--client root would give that client full control: choose another name. The administrator's "
          "certificate is root.pem");
    if (!IsClientName(client))
      return absl::InvalidArgumentError(fmt::format(
          "--client {}: use up to {} letters, digits and - _ . @, and begin with a letter or digit",
          config::Quoted(client), kMaxCommonNameBytes));
  }
  return clients;
}

absl::Status SetFolder(std::string folder, Request& request) {
  if (folder.empty()) return absl::InvalidArgumentError("--out must name the folder for the cluster's files");
  while (folder.size() > 1 && folder.ends_with('/')) folder.pop_back();
  std::error_code error;
  std::filesystem::path path = std::filesystem::absolute(folder, error);
  if (!error) path = std::filesystem::weakly_canonical(path, error);
  if (error) return absl::InvalidArgumentError(fmt::format("--out {}: {}", folder, error.message()));
  if (!path.has_filename()) path = path.parent_path();
  if (!IsUtf8(path.string())) return absl::InvalidArgumentError("--out: the path is not UTF-8");
  request.folder = std::move(folder);
  request.absolute_folder = path.string();
  request.name = path.filename().string();
  std::ranges::replace_if(request.name, std::not_fn(IsNameCharacter), '-');
  request.name.erase(0, request.name.find_first_not_of("-."));
  if (request.name.empty()) request.name = "kvorum";
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandFlag> Flags() {
  return {{"out", "", "Folder for the cluster's files. Its name is also the name of the context"},
          {"archive", "", "Continuous backup: a directory that all machines mount, or s3://BUCKET/PREFIX"},
          {.name = "client", .help = "Issue a client certificate for this user", .is_list = true},
          {.name = "remove", .help = "Remove this machine from the folder", .is_list = true},
          {.name = "revoke",
           .help = "Revoke all certificates of this client, of this machine, or of root",
           .is_list = true},
          {.name = "extra-name",
           .help = "Add this host name or address, such as a load balancer's, to all machines' certificates",
           .is_list = true}};
}

absl::StatusOr<Request> ParseRequest(const Arguments& arguments) {
  Request request;
  KVORUM_RETURN_IF_ERROR(SetFolder(arguments.Text("out"), request));
  KVORUM_ASSIGN_OR_RETURN(request.machines, ParseMachines(arguments.rest()));
  KVORUM_ASSIGN_OR_RETURN(request.removed, ParseMachines({arguments.Text("remove")}));
  if (arguments.IsGiven("remove") && request.removed.empty())
    return absl::InvalidArgumentError("--remove needs a machine");
  for (const std::string& machine : request.removed) {
    if (std::ranges::contains(request.machines, machine))
      return absl::InvalidArgumentError(fmt::format("{} is both added and removed", machine));
  }
  if (arguments.IsGiven("client")) {
    KVORUM_ASSIGN_OR_RETURN(request.clients, ParseClients(arguments.Text("client")));
  }
  request.revoked = SplitList(arguments.Text("revoke"));
  if (arguments.IsGiven("revoke") && request.revoked.empty())
    return absl::InvalidArgumentError("--revoke needs the name of a client or a machine");
  KVORUM_ASSIGN_OR_RETURN(request.extra_names, ParseMachines({arguments.Text("extra-name")}));
  if (arguments.IsGiven("extra-name") && request.extra_names.empty())
    return absl::InvalidArgumentError("--extra-name needs a host name or an address");
  if (arguments.IsGiven("archive")) {
    KVORUM_ASSIGN_OR_RETURN(const std::string directory, ArchiveDirectory(arguments.Text("archive")));
    request.archive = directory.empty() ? arguments.Text("archive") : directory;
  }
  return request;
}

bool IsClientName(std::string_view name) {
  return !name.empty() && name.size() <= kMaxCommonNameBytes && name != "root" &&
         absl::ascii_isalnum(static_cast<unsigned char>(name.front())) &&
         std::ranges::all_of(name, [](unsigned char c) { return IsNameCharacter(c) || c == '@'; });
}

absl::StatusOr<std::string> ArchiveDirectory(const std::string& archive) {
  const auto invalid = [&archive](std::string_view reason) {
    return absl::InvalidArgumentError(fmt::format("the archive {} {}", config::Quoted(archive), reason));
  };
  const auto is_unusable = [](unsigned char c) { return absl::ascii_iscntrl(c) || c == '"' || c == '\\'; };
  if (!IsUtf8(archive) || std::ranges::any_of(archive, is_unusable))
    return invalid("must be UTF-8 without control characters, double quotes and backslashes");
  KVORUM_ASSIGN_OR_RETURN(const archive::Location location, archive::ParseLocation(archive));
  if (!location.bucket.empty()) return "";
  const std::string path = location.path + "/";
  const bool is_absolute = archive.starts_with('/') || absl::StartsWithIgnoreCase(archive, "file:///");
  if (!is_absolute || path == "//" || absl::StrContains(path, "/../"))
    return invalid("must be the absolute path of a folder on the machines, such as /srv/archive");
  // The sandbox of packaging/debian/kvorum.service hides these.
  for (const std::string_view hidden : {"/home/", "/root/", "/run/user/", "/tmp/", "/var/tmp/", "/dev/"}) {
    if (path.starts_with(hidden))
      return invalid(
          fmt::format("is in {}, which the service cannot see: use a path such as /srv/archive", hidden));
  }
  return location.path;
}

}  // namespace kvorum::setup
