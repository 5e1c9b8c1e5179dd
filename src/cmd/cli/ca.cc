#include "cmd/cli/ca.h"

#include <openssl/obj_mac.h>
#include <openssl/rand.h>

#include "absl/strings/escaping.h"
#include "fmt/format.h"

namespace kvorum::cli {
namespace {

/// Every TLS client supports RSA.
constexpr auto kKeyType = http::CertificateTemplate::KeyType::kRsa2048;
/// A certificate is valid at once, even on a node whose clock is behind.
constexpr std::chrono::hours kBackdate(1);

}  // namespace

absl::StatusOr<PemPair> CreateCa(const std::string& common_name, int days, const std::string& key) {
  return http::IssueCertificate(
      {.key_type = kKeyType,
       .subject = common_name,
       .backdate = kBackdate,
       .days = days,
       .extensions = {{NID_basic_constraints, "critical,CA:TRUE"},
                      {NID_key_usage, "critical,digitalSignature,keyCertSign,cRLSign"},
                      {NID_subject_key_identifier, "hash"}},
       .key = key});
}

absl::StatusOr<PemPair> IssueLeaf(const PemPair& ca, const std::string& common_name,
                                  const std::vector<std::string>& hosts, int days, const std::string& key) {
  // Without alternative names, some clients would take the common name for a server's host name.
  const char* const purposes = hosts.empty() ? "clientAuth" : "serverAuth,clientAuth";
  return http::IssueCertificate({.key_type = kKeyType,
                                 .subject = common_name,
                                 .backdate = kBackdate,
                                 .days = days,
                                 .extensions = {{NID_basic_constraints, "critical,CA:FALSE"},
                                                {NID_key_usage, "critical,digitalSignature,keyEncipherment"},
                                                {NID_ext_key_usage, purposes},
                                                {NID_subject_key_identifier, "hash"},
                                                {NID_authority_key_identifier, "keyid,issuer"}},
                                 .hosts = hosts,
                                 .key = key},
                                &ca);
}

absl::StatusOr<std::string> GenerateSecret(size_t bytes) {
  std::string secret(bytes, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(secret.data()), static_cast<int>(bytes)) != 1)
    return absl::InternalError("cannot generate a secret");
  return absl::BytesToHexString(secret);
}

std::vector<std::string> SplitPemBundle(std::string_view bundle) {
  constexpr std::string_view kBegin = "-----BEGIN CERTIFICATE-----";
  constexpr std::string_view kEnd = "-----END CERTIFICATE-----";
  std::vector<std::string> certificates;
  for (size_t begin = bundle.find(kBegin); begin != std::string_view::npos;) {
    const size_t end = bundle.find(kEnd, begin);
    if (end == std::string_view::npos) break;
    certificates.push_back(fmt::format("{}{}\n", bundle.substr(begin, end - begin), kEnd));
    begin = bundle.find(kBegin, end);
  }
  return certificates;
}

}  // namespace kvorum::cli
