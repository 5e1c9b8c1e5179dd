#include "server/self_signed_certificate.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <memory>

#include "base/env.h"
#include "base/free_with.h"
#include "base/status.h"
#include "net/http/tls/issuer.h"

namespace kvorum::server {

namespace {

using Certificate = std::unique_ptr<X509, FreeWith<X509_free>>;
using Buffer = std::unique_ptr<BIO, FreeWith<BIO_free>>;

constexpr uint64_t kMaxYears = 1000;

/// As in etcd, the certificate is a CA, so that clients can trust it directly.
absl::StatusOr<http::PemPair> Sign(const std::vector<std::string>& hosts, uint64_t years) {
  http::CertificateTemplate wanted{
      .key_type = http::CertificateTemplate::KeyType::kEcdsaP256,
      .subject_field = "O",
      .subject = "etcd",
      .days = static_cast<int>(365 * years),
      .extensions = {{NID_basic_constraints, "critical,CA:TRUE"},
                     {NID_key_usage, "critical,digitalSignature,keyEncipherment,keyCertSign"},
                     {NID_ext_key_usage, "serverAuth,clientAuth"}}};
  for (const std::string& host : hosts) {
    if (!std::ranges::contains(wanted.hosts, host)) wanted.hosts.push_back(host);
  }
  return http::IssueCertificate(wanted);
}

/// Whether both files exist, and the certificate has not expired.
bool AreGood(const CertificateFiles& files) {
  const absl::StatusOr<std::string> content = PosixEnv().ReadFile(files.cert_file);
  // A crash may have left a file without its content.
  if (!content.ok() || content->empty() || PosixEnv().FileSize(files.key_file).value_or(0) == 0) return false;
  const Buffer buffer(BIO_new_mem_buf(content->data(), static_cast<int>(content->size())));
  const Certificate certificate(PEM_read_bio_X509(buffer.get(), nullptr, nullptr, nullptr));
  // An unreadable certificate is kept, and the TLS context reports the error.
  return certificate == nullptr || X509_cmp_current_time(X509_get0_notAfter(certificate.get())) > 0;
}

/// Replaces the file atomically.
absl::Status WritePem(const std::string& path, mode_t mode, std::string_view content) {
  const std::string part = path + ".part";
  KVORUM_ASSIGN_OR_RETURN(auto file, PosixEnv().OpenForWriting(part, Env::Create::kTruncate, mode));
  KVORUM_RETURN_IF_ERROR(file->Append(content));
  KVORUM_RETURN_IF_ERROR(file->Sync());
  KVORUM_RETURN_IF_ERROR(file->Close());
  return PosixEnv().Rename(part, path);
}

}  // namespace

absl::Status CheckSelfSignedYears(uint64_t years) {
  return years > 0
             ? absl::OkStatus()
             : absl::InvalidArgumentError("selfSignedCertValidity is invalid,it should be greater than 0");
}

absl::StatusOr<CertificateFiles> SelfSignedCertificate(const std::string& folder,
                                                       const std::vector<std::string>& hosts, uint64_t years,
                                                       Logger& logger) {
  if (absl::Status valid = CheckSelfSignedYears(years); !valid.ok()) {
    KVORUM_LOG(logger, kWarn, "cannot generate cert", {"error", valid});
    return valid;
  }
  KVORUM_RETURN_IF_ERROR(PosixEnv().CreateDirectories(folder, 0700));
  std::error_code error;
  const std::string place = std::filesystem::absolute(folder, error).string();
  CertificateFiles files{.cert_file = place + "/cert.pem", .key_file = place + "/key.pem"};
  if (AreGood(files)) return files;

  const absl::StatusOr<http::PemPair> pair = Sign(hosts, std::min(years, kMaxYears));
  if (!pair.ok()) return absl::InternalError("failed to create a certificate: signing failed");
  KVORUM_LOG(logger, kWarn, "automatically generate certificates", {"years", years}, {"hosts", hosts});
  // The certificate is written last, so that a crash never leaves a certificate without a key.
  KVORUM_RETURN_IF_ERROR(WritePem(files.key_file, 0600, pair->key));
  KVORUM_LOG(logger, kInfo, "created key file", {"path", files.key_file});
  KVORUM_RETURN_IF_ERROR(WritePem(files.cert_file, 0644, pair->certificate));
  KVORUM_LOG(logger, kInfo, "created cert file", {"path", files.cert_file});
  KVORUM_RETURN_IF_ERROR(PosixEnv().SyncDirectory(place));
  return files;
}

}  // namespace kvorum::server
