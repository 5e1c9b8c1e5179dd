#include "cmd/setup/revocation.h"

#include <optional>
#include <utility>

#include "base/config/go_text.h"
#include "base/status.h"
#include "cmd/setup/machine.h"
#include "cmd/setup/request.h"
#include "fmt/format.h"

namespace kvorum::setup {
namespace {

/// The stems that `name` could stand for.
std::vector<std::string> PossibleStems(const std::string& name) {
  if (name == kRootStem) return {name};
  const size_t slash = name.find('/');
  const std::string subfolder = slash == std::string::npos ? "" : name.substr(0, slash);
  const std::string last = slash == std::string::npos ? name : name.substr(slash + 1);
  std::vector<std::string> stems;
  if ((subfolder.empty() || subfolder == kClientsFolder) && IsClientName(last))
    stems.push_back(fmt::format("{}/{}", kClientsFolder, last));
  const absl::StatusOr<std::string> machine = ParseMachine(last);
  if ((subfolder.empty() || subfolder == kMachinesFolder) && machine.ok())
    stems.push_back(fmt::format("{}/{}", kMachinesFolder, *machine));
  return stems;
}

absl::Status AddIssued(const Folder& folder, const std::string& stem,
                       std::vector<http::X509Ptr>& certificates) {
  const std::string records = fmt::format("{}/{}", kIssuedFolder, stem);
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> names, folder.List(records));
  for (const std::string& name : names) {
    const std::string path = fmt::format("{}/{}", records, name);
    KVORUM_ASSIGN_OR_RETURN(const std::string pem, folder.Read(path));
    certificates.push_back(http::CertificateFromPem(pem));
    if (certificates.back() == nullptr)
      return absl::FailedPreconditionError(fmt::format("{} is not a certificate", folder.PathOf(path)));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> FindStem(const Folder& folder, const std::string& name) {
  std::vector<std::string> found;
  for (const std::string& stem : PossibleStems(name)) {
    KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> present, folder.Find(stem + ".pem"));
    KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> records,
                            folder.List(fmt::format("{}/{}", kIssuedFolder, stem)));
    if (present || !records.empty()) found.push_back(stem);
  }
  if (found.size() == 1) return found.front();
  return absl::InvalidArgumentError(
      found.empty() ? fmt::format("--revoke {}: {} has no certificate of a client or machine with that name",
                                  config::Quoted(name), folder.path())
                    : fmt::format("--revoke {}: write {} or {}", name, found.front(), found.back()));
}

absl::Status Revoke(const Folder& folder, const Ca& ca, const std::vector<std::string>& stems) {
  std::vector<http::CrlPtr> earlier;
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> content, folder.Find(kCrlFile));
  if (content) {
    KVORUM_ASSIGN_OR_RETURN(earlier, http::ParseRevocationLists(*content, folder.PathOf(kCrlFile)));
  }
  std::vector<http::X509Ptr> certificates;
  for (const std::string& stem : stems) {
    KVORUM_RETURN_IF_ERROR(RecordPresentCertificate(folder, stem));
    KVORUM_RETURN_IF_ERROR(AddIssued(folder, stem, certificates));
  }
  KVORUM_ASSIGN_OR_RETURN(const std::string lists,
                          http::IssueRevocationLists(ca.signer, earlier, certificates));
  // The keys go first: after an interruption, a renewal could otherwise certify a revoked key.
  for (const std::string& stem : stems) KVORUM_RETURN_IF_ERROR(folder.Remove(stem + ".key"));
  KVORUM_RETURN_IF_ERROR(folder.Write(kCrlFile, lists, Folder::Access::kPublic));
  for (const std::string& stem : stems) KVORUM_RETURN_IF_ERROR(folder.Remove(stem + ".pem"));
  return absl::OkStatus();
}

}  // namespace kvorum::setup
