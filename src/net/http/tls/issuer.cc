#include "net/http/tls/issuer.h"

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <memory>

#include "base/free_with.h"
#include "fmt/format.h"
#include "net/http/tls/certificate.h"

namespace kvorum::http {
namespace {

using BioPointer = std::unique_ptr<BIO, FreeWith<BIO_free>>;

constexpr size_t kRsaBits = 2048;
constexpr int kSerialBits = 127;

BioPointer PemReader(const std::string& pem) {
  return BioPointer(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
}

std::string ContentOf(BIO* buffer) {
  const char* content = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(buffer, &content));
  return {content, size};
}

KeyPtr GenerateKey(CertificateTemplate::KeyType type) {
  return KeyPtr(type == CertificateTemplate::KeyType::kRsa2048
                    ? EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", kRsaBits)
                    : EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
}

/// EdDSA hashes the message itself.
const EVP_MD* DigestFor(const EVP_PKEY* key) {
  const int type = EVP_PKEY_get_base_id(key);
  return type == EVP_PKEY_ED25519 || type == EVP_PKEY_ED448 ? nullptr : EVP_sha256();
}

/// Sets everything except the extensions and the signature.
bool SetFields(X509* certificate, EVP_PKEY* key, const CertificateTemplate& wanted, X509* issuer) {
  const std::unique_ptr<BIGNUM, FreeWith<BN_free>> serial(BN_new());
  return serial != nullptr && BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
         BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(certificate)) != nullptr &&
         X509_set_version(certificate, X509_VERSION_3) == 1 &&
         X509_gmtime_adj(X509_getm_notBefore(certificate), -wanted.backdate.count()) != nullptr &&
         X509_time_adj_ex(X509_getm_notAfter(certificate), wanted.days, 0, nullptr) != nullptr &&
         X509_set_pubkey(certificate, key) == 1 &&
         X509_NAME_add_entry_by_txt(
             X509_get_subject_name(certificate), wanted.subject_field.c_str(), MBSTRING_ASC,
             reinterpret_cast<const unsigned char*>(wanted.subject.c_str()), -1, -1, 0) == 1 &&
         X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) == 1;
}

bool AddExtensions(X509* certificate, X509* issuer, const CertificateTemplate& wanted) {
  std::string names;
  for (const std::string& host : wanted.hosts)
    names +=
        fmt::format("{}{}:{}", names.empty() ? "" : ",", AddressBytes(host).empty() ? "DNS" : "IP", host);
  auto extensions = wanted.extensions;
  if (!names.empty()) extensions.emplace_back(NID_subject_alt_name, names);
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  for (const auto& [id, value] : extensions) {
    const std::unique_ptr<X509_EXTENSION, FreeWith<X509_EXTENSION_free>> extension(
        X509V3_EXT_conf_nid(nullptr, &context, id, value.c_str()));
    if (extension == nullptr || X509_add_ext(certificate, extension.get(), -1) != 1) return false;
  }
  return true;
}

bool AddRevocation(X509_CRL* list, const ASN1_INTEGER* serial, const ASN1_TIME* date) {
  X509_REVOKED* present = nullptr;
  if (X509_CRL_get0_by_serial(list, &present, serial) != 0) return true;
  std::unique_ptr<X509_REVOKED, FreeWith<X509_REVOKED_free>> entry(X509_REVOKED_new());
  // OpenSSL copies the serial number and the date, and takes over the entry.
  return entry != nullptr &&
         X509_REVOKED_set_serialNumber(entry.get(), const_cast<ASN1_INTEGER*>(serial)) == 1 &&
         X509_REVOKED_set_revocationDate(entry.get(), const_cast<ASN1_TIME*>(date)) == 1 &&
         X509_CRL_add0_revoked(list, entry.release()) == 1;
}

bool AddRevocationsOf(X509_CRL* list, X509_CRL* earlier) {
  const STACK_OF(X509_REVOKED)* const entries = X509_CRL_get_REVOKED(earlier);
  for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i) {
    const X509_REVOKED* const entry = sk_X509_REVOKED_value(entries, i);
    if (!AddRevocation(list, X509_REVOKED_get0_serialNumber(entry), X509_REVOKED_get0_revocationDate(entry)))
      return false;
  }
  return true;
}

}  // namespace

absl::StatusOr<std::string> IssueRevocationLists(const PemPair& ca, const std::vector<CrlPtr>& earlier,
                                                 const std::vector<X509Ptr>& revoked) {
  const X509Ptr issuer = CertificateFromPem(ca.certificate);
  const KeyPtr key = KeyFromPem(ca.key);
  const CrlPtr list(X509_CRL_new());
  const std::unique_ptr<ASN1_TIME, FreeWith<ASN1_TIME_free>> now(X509_gmtime_adj(nullptr, 0));
  const BioPointer pem(BIO_new(BIO_s_mem()));
  bool is_ok = issuer != nullptr && key != nullptr && list != nullptr && now != nullptr && pem != nullptr &&
               X509_CRL_set_version(list.get(), X509_CRL_VERSION_2) == 1 &&
               X509_CRL_set_issuer_name(list.get(), X509_get_subject_name(issuer.get())) == 1 &&
               X509_CRL_set1_lastUpdate(list.get(), now.get()) == 1 &&
               X509_CRL_set1_nextUpdate(list.get(), X509_get0_notAfter(issuer.get())) == 1;
  for (const CrlPtr& other : earlier) {
    is_ok = is_ok && (X509_CRL_cmp(list.get(), other.get()) == 0
                          ? AddRevocationsOf(list.get(), other.get())
                          : PEM_write_bio_X509_CRL(pem.get(), other.get()) == 1);
  }
  for (const X509Ptr& certificate : revoked)
    is_ok = is_ok && AddRevocation(list.get(), X509_get0_serialNumber(certificate.get()), now.get());
  if (!is_ok || X509_CRL_sign(list.get(), key.get(), DigestFor(key.get())) <= 0 ||
      PEM_write_bio_X509_CRL(pem.get(), list.get()) != 1)
    return absl::InternalError("cannot create the revocation list");
  return ContentOf(pem.get());
}

X509Ptr CertificateFromPem(const std::string& pem) {
  return X509Ptr(PEM_read_bio_X509(PemReader(pem).get(), nullptr, nullptr, nullptr));
}

KeyPtr KeyFromPem(const std::string& pem) {
  char no_passphrase[] = "";  // so that OpenSSL does not ask at the terminal
  return KeyPtr(PEM_read_bio_PrivateKey(PemReader(pem).get(), nullptr, nullptr, no_passphrase));
}

absl::StatusOr<PemPair> IssueCertificate(const CertificateTemplate& wanted, const PemPair* ca) {
  X509Ptr ca_certificate;
  KeyPtr ca_key;
  if (ca != nullptr) {
    ca_certificate = CertificateFromPem(ca->certificate);
    ca_key = KeyFromPem(ca->key);
    if (!ca_certificate || !ca_key || X509_check_private_key(ca_certificate.get(), ca_key.get()) != 1)
      return absl::InvalidArgumentError("the CA's key is missing, or does not match the CA's certificate");
  }
  const KeyPtr key = wanted.key.empty() ? GenerateKey(wanted.key_type) : KeyFromPem(wanted.key);
  const X509Ptr certificate(X509_new());
  const BioPointer certificate_pem(BIO_new(BIO_s_mem()));
  const BioPointer key_pem(BIO_new(BIO_s_mem()));
  X509* const issuer = ca != nullptr ? ca_certificate.get() : certificate.get();
  EVP_PKEY* const signer = ca != nullptr ? ca_key.get() : key.get();
  const bool is_created =
      key != nullptr && certificate != nullptr && certificate_pem != nullptr && key_pem != nullptr &&
      SetFields(certificate.get(), key.get(), wanted, issuer) &&
      AddExtensions(certificate.get(), issuer, wanted) &&
      X509_sign(certificate.get(), signer, DigestFor(signer)) > 0 &&
      PEM_write_bio_X509(certificate_pem.get(), certificate.get()) == 1 &&
      PEM_write_bio_PrivateKey(key_pem.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr) == 1;
  if (!is_created)
    return absl::InternalError(fmt::format("cannot create the certificate {}", wanted.subject));
  return PemPair{.certificate = ContentOf(certificate_pem.get()), .key = ContentOf(key_pem.get())};
}

}  // namespace kvorum::http
