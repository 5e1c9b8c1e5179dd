#include "cmd/setup/certificates.h"

#include <openssl/x509v3.h>

#include "absl/strings/escaping.h"
#include "absl/time/time.h"
#include "base/clock.h"
#include "base/manual.h"
#include "base/status.h"
#include "cmd/cli/ca.h"
#include "fmt/format.h"
#include "net/http/tls/certificate.h"
#include "net/http/tls/chain.h"
#include "net/http/tls/expiry.h"

namespace kvorum::setup {
namespace {

constexpr int kCaDays = 3650;
/// The random part of a CA's name, which tells CAs apart in a browser's list.
constexpr size_t kCaNameBytes = 4;

bool IsPair(const http::X509Ptr& certificate, const http::KeyPtr& key) {
  return certificate != nullptr && key != nullptr &&
         X509_check_private_key(certificate.get(), key.get()) == 1;
}

bool IsRenewable(const http::PemPair& pair, const Ca& ca) {
  const http::X509Ptr certificate = http::CertificateFromPem(pair.certificate);
  return IsPair(certificate, http::KeyFromPem(pair.key)) &&
         X509_verify(certificate.get(), http::KeyFromPem(ca.signer.key).get()) == 1;
}

absl::Status VerifyIssued(const Folder& folder, const Ca& ca, const std::string& pem,
                          const std::vector<std::string>& hosts) {
  const std::unique_ptr<X509_STORE, FreeWith<X509_STORE_free>> store(X509_STORE_new());
  for (const std::string& trusted : cli::SplitPemBundle(ca.trusted))
    X509_STORE_add_cert(store.get(), http::CertificateFromPem(trusted).get());
  const http::X509Ptr certificate = http::CertificateFromPem(pem);
  for (const http::CertificateOf side : {http::CertificateOf::kClient, http::CertificateOf::kServer}) {
    if (side == http::CertificateOf::kServer && hosts.empty()) continue;
    const std::unique_ptr<X509_STORE_CTX, FreeWith<X509_STORE_CTX_free>> context(X509_STORE_CTX_new());
    if (X509_STORE_CTX_init(context.get(), store.get(), certificate.get(), nullptr) != 1)
      return absl::InternalError("cannot verify the new certificate");
    const http::Refusal refusal = http::VerifyCertificate(context.get(), side, "");
    if (refusal.error == X509_V_OK) continue;
    return absl::FailedPreconditionError(
        fmt::format("the CA in {} cannot issue a valid {} certificate{}: {}", folder.PathOf(kCaFile),
                    side == http::CertificateOf::kClient ? "client" : "server",
                    hosts.empty() ? "" : " for " + hosts.front(), refusal.why));
  }
  return absl::OkStatus();
}

absl::Status Record(const Folder& folder, const std::string& stem, const std::string& pem) {
  const http::X509Ptr certificate = http::CertificateFromPem(pem);
  if (certificate == nullptr) return absl::OkStatus();
  const std::string serial =
      absl::BytesToHexString(http::SerialOf(X509_get0_serialNumber(certificate.get())));
  return folder.WriteIfMissing(fmt::format("{}/{}/{}.pem", kIssuedFolder, stem, serial), pem,
                               Folder::Access::kPublic);
}

}  // namespace

absl::Status RecordPresentCertificate(const Folder& folder, const std::string& stem) {
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> certificate, folder.Find(stem + ".pem"));
  return Record(folder, stem, certificate.value_or(""));
}

absl::Status CreateCaIfMissing(const Folder& folder) {
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> certificate, folder.Find(kCaFile));
  if (certificate) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> key, folder.Find(kCaKeyFile));
  if (key && http::KeyFromPem(*key) == nullptr) return LoadCa(folder).status();
  KVORUM_ASSIGN_OR_RETURN(const std::string suffix, cli::GenerateSecret(kCaNameBytes));
  KVORUM_ASSIGN_OR_RETURN(const http::PemPair ca,
                          cli::CreateCa("Kvorum CA " + suffix, kCaDays, key.value_or("")));
  KVORUM_RETURN_IF_ERROR(folder.WriteIfMissing(kCaKeyFile, ca.key, Folder::Access::kPrivate));
  return folder.Write(kCaFile, ca.certificate, Folder::Access::kPublic);
}

absl::StatusOr<Ca> LoadCa(const Folder& folder) {
  Ca ca;
  KVORUM_ASSIGN_OR_RETURN(ca.signer.key, folder.Read(kCaKeyFile));
  const http::KeyPtr key = http::KeyFromPem(ca.signer.key);
  if (key == nullptr)
    return absl::FailedPreconditionError(
        fmt::format("{} is not an unencrypted private key in PEM", folder.PathOf(kCaKeyFile)));
  KVORUM_ASSIGN_OR_RETURN(const std::string bundle, folder.Read(kCaFile));
  for (const std::string& pem : cli::SplitPemBundle(bundle)) {
    const http::X509Ptr certificate = http::CertificateFromPem(pem);
    if (certificate == nullptr)
      return absl::FailedPreconditionError(
          fmt::format("{} has a malformed certificate", folder.PathOf(kCaFile)));
    ca.trusted += pem;
    if (!IsPair(certificate, key) || X509_check_ca(certificate.get()) == 0) continue;
    const http::ExpiryTime validity = http::ExpiryOfChain(certificate.get(), nullptr);
    if (!validity || validity->end < ca.expiry) continue;
    ca.signer.certificate = pem;
    ca.expiry = validity->end;
  }
  if (ca.signer.certificate.empty())
    return absl::FailedPreconditionError(fmt::format("{} has no CA certificate for the key in {}",
                                                     folder.PathOf(kCaFile), folder.PathOf(kCaKeyFile)));
  if (ca.expiry <= Now())
    return absl::FailedPreconditionError(fmt::format("the CA in {} expired on {}. Replace the CA: see {}",
                                                     folder.PathOf(kCaFile), DateOf(ca.expiry),
                                                     InManual("Rotate a CA", "guide/security.md")));
  return ca;
}

absl::Status CheckCanIssue(const Folder& folder, const Ca& ca, const std::vector<std::string>& hosts) {
  // The certificate is discarded, and any key will do.
  KVORUM_ASSIGN_OR_RETURN(const http::PemPair trial,
                          cli::IssueLeaf(ca.signer, "trial", hosts, 1, ca.signer.key));
  return VerifyIssued(folder, ca, trial.certificate, hosts);
}

absl::StatusOr<http::PemPair> Issue(const Folder& folder, const Ca& ca, const std::string& stem,
                                    const std::string& common_name, const std::vector<std::string>& hosts) {
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> certificate, folder.Find(stem + ".pem"));
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> key, folder.Find(stem + ".key"));
  const http::PemPair old{.certificate = certificate.value_or(""), .key = key.value_or("")};
  const bool keeps_key = IsRenewable(old, ca);
  KVORUM_ASSIGN_OR_RETURN(http::PemPair pair, cli::IssueLeaf(ca.signer, common_name, hosts,
                                                             static_cast<int>(kCertificateLifetime.count()),
                                                             keeps_key ? old.key : ""));
  KVORUM_RETURN_IF_ERROR(VerifyIssued(folder, ca, pair.certificate, hosts));
  KVORUM_RETURN_IF_ERROR(Record(folder, stem, old.certificate));
  KVORUM_RETURN_IF_ERROR(Record(folder, stem, pair.certificate));
  if (!keeps_key) KVORUM_RETURN_IF_ERROR(folder.Write(stem + ".key", pair.key, Folder::Access::kPrivate));
  KVORUM_RETURN_IF_ERROR(folder.Write(stem + ".pem", pair.certificate, Folder::Access::kPublic));
  return pair;
}

std::chrono::sys_seconds Now() {
  return std::chrono::sys_seconds(
      std::chrono::duration_cast<std::chrono::seconds>(SystemClock().WallNow().time_since_epoch()));
}

std::string DateOf(std::chrono::sys_seconds time) {
  return absl::FormatTime("%Y-%m-%d", absl::FromUnixSeconds(time.time_since_epoch().count()),
                          absl::UTCTimeZone());
}

}  // namespace kvorum::setup
