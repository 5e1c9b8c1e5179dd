#include "net/http/tls/chain.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <memory>
#include <optional>
#include <vector>

#include "base/free_with.h"
#include "fmt/format.h"
#include "net/http/tls/certificate.h"
#include "net/http/tls/constraints.h"

namespace kvorum::http {

namespace {

/// As in Go, bounds the search in a maliciously expensive set of certificates.
constexpr int kMaxCandidates = 100;
/// Certificates from the peer have a tighter limit: their keys may be slow, and verification blocks the loop.
constexpr int kMaxSentCandidates = 16;
constexpr int kMaxRsaBits = 8192;

void FreeList(STACK_OF(X509) * list) { sk_X509_free(list); }
void FreeObjects(STACK_OF(ASN1_OBJECT) * list) { sk_ASN1_OBJECT_free(list); }
void FreeCertificates(STACK_OF(X509) * list) { sk_X509_pop_free(list, X509_free); }
using ListPtr = std::unique_ptr<STACK_OF(X509), FreeWith<FreeList>>;
using CertificatesPtr = std::unique_ptr<STACK_OF(X509), FreeWith<FreeCertificates>>;  // owns the elements too

Refusal Rejected(std::string why) { return {.error = X509_V_ERR_CERT_REJECTED, .why = std::move(why)}; }

std::string TimeText(const ASN1_TIME* time) {
  std::tm fields{};
  if (ASN1_TIME_to_tm(time, &fields) != 1) return "?";
  char text[32];
  return {text, std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &fields)};
}

Refusal CheckTime(const X509* certificate) {
  const bool early = X509_cmp_current_time(X509_get0_notBefore(certificate)) > 0;
  if (!early && X509_cmp_current_time(X509_get0_notAfter(certificate)) > 0) return {};
  const std::unique_ptr<ASN1_TIME, FreeWith<ASN1_TIME_free>> now(ASN1_TIME_set(nullptr, std::time(nullptr)));
  return {.error = X509_V_ERR_CERT_HAS_EXPIRED,
          .why = fmt::format(
              "x509: certificate has expired or is not yet valid: current time {} is {} {}",
              TimeText(now.get()), early ? "before" : "after",
              TimeText(early ? X509_get0_notBefore(certificate) : X509_get0_notAfter(certificate)))};
}

bool HasUnhandledCriticalExtension(const X509* certificate) {
  constexpr std::array kKnown = {
      NID_key_usage,          NID_basic_constraints,       NID_subject_alt_name,
      NID_name_constraints,   NID_crl_distribution_points, NID_authority_key_identifier,
      NID_policy_constraints, NID_ext_key_usage,           NID_certificate_policies,
      NID_policy_mappings,    NID_inhibit_any_policy};
  for (int i = 0; i < X509_get_ext_count(certificate); ++i) {
    X509_EXTENSION* const extension = X509_get_ext(certificate, i);
    if (X509_EXTENSION_get_critical(extension) == 0) continue;
    const int kind = OBJ_obj2nid(X509_EXTENSION_get_object(extension));
    if (!std::ranges::contains(kKnown, kind)) return true;
    if (kind == NID_name_constraints && !SupportsConstraints(certificate)) return true;
  }
  return false;
}

/// The checks that apply to each certificate of a chain.
Refusal CheckSingleCertificate(X509* certificate) {
  if (ASN1_STRING_type(X509_get0_serialNumber(certificate)) == V_ASN1_NEG_INTEGER) {
    return Rejected("x509: negative serial number");
  }
  if ((X509_get_extension_flags(certificate) & EXFLAG_INVALID) != 0 || HasMalformedNames(certificate)) {
    return Rejected("x509: malformed certificate");
  }
  if (HasUnhandledCriticalExtension(certificate)) return Rejected("x509: unhandled critical extension");
  return CheckTime(certificate);
}

std::string_view BytesIn(const X509_NAME* name) {
  const unsigned char* bytes = nullptr;
  size_t size = 0;
  if (X509_NAME_get0_der(name, &bytes, &size) != 1) return {};
  return {reinterpret_cast<const char*>(bytes), size};
}

std::string_view BytesIn(const ASN1_STRING* text) {
  if (text == nullptr) return {};
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
          static_cast<size_t>(ASN1_STRING_length(text))};
}

std::string_view AlternativeNames(const X509* certificate) {
  const int position = X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1);
  return position < 0 ? std::string_view()
                      : BytesIn(X509_EXTENSION_get_data(X509_get_ext(certificate, position)));
}

/// Whether both certificates have the same subject, key and alternative names, regardless of the issuer.
bool IsSameSubject(const X509* a, const X509* b) {
  return BytesIn(X509_get_subject_name(a)) == BytesIn(X509_get_subject_name(b)) &&
         X509_PUBKEY_eq(X509_get_X509_PUBKEY(a), X509_get_X509_PUBKEY(b)) == 1 &&
         AlternativeNames(a) == AlternativeNames(b);
}

/// Returns why the signature algorithm or key is unacceptable, or an empty string.
std::string SignatureError(X509* certificate, const X509* issuer) {
  const X509_ALGOR* signature = nullptr;
  X509_get0_signature(nullptr, &signature, certificate);
  if (!MlDsaNameOf(signature->algorithm).empty()) return KeyError(issuer);
  const EVP_PKEY* const key = X509_get0_pubkey(issuer);
  int digest = NID_undef;
  int algorithm = NID_undef;
  X509_get_signature_info(certificate, &digest, &algorithm, nullptr, nullptr);
  if (digest == NID_md5 || digest == NID_sha1) {
    const char* name = OBJ_nid2ln(X509_get_signature_nid(certificate));
    return fmt::format("x509: cannot verify signature: insecure algorithm {}", name == nullptr ? "?" : name);
  }
  const bool known =
      algorithm == NID_ED25519 || digest == NID_sha256 || digest == NID_sha384 || digest == NID_sha512;
  if (!known) return "x509: cannot verify signature: algorithm unimplemented";
  // P-224 is accepted for certificate signatures, but not for handshakes.
  const bool is_p224 =
      key != nullptr && EVP_PKEY_get_base_id(key) == EVP_PKEY_EC && EVP_PKEY_get_bits(key) == 224;
  return is_p224 ? "" : KeyError(issuer);
}

std::string_view WrongSignatureText(const EVP_PKEY* key) {
  switch (EVP_PKEY_get_base_id(key)) {
    case EVP_PKEY_RSA:
      return "crypto/rsa: verification error";
    case EVP_PKEY_EC:
      return "x509: ECDSA verification failure";
    case EVP_PKEY_ED25519:
      return "x509: Ed25519 verification failure";
    default:
      return "x509: ML-DSA verification failure";
  }
}

class Search {
 public:
  Search(X509_STORE_CTX* context, CertificateOf side)
      : context_(context), usage_(side == CertificateOf::kClient ? XKU_SSL_CLIENT : XKU_SSL_SERVER) {}

  Refusal Run() {
    X509* const leaf = X509_STORE_CTX_get0_cert(context_);
    chain_ = {leaf};
    if (IsTrusted(leaf) ? CheckChain() : Extend()) {
      X509_STORE_CTX_set0_verified_chain(context_, X509_chain_up_ref(ChainAsList().get()));
      return {};
    }
    if (first_refusal_.error != X509_V_OK) return first_refusal_;
    return {.error = X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY,
            .why = "x509: certificate signed by unknown authority" + hint_};
  }

 private:
  ListPtr ChainAsList() const {
    ListPtr list(sk_X509_new_null());
    for (X509* candidate : chain_) sk_X509_push(list.get(), candidate);
    return list;
  }

  /// Returns the trusted certificates with that subject.
  CertificatesPtr Trusted(const X509_NAME* name) {
    CertificatesPtr list(X509_STORE_CTX_get1_certs(context_, name));
    ERR_clear_error();
    return list;
  }

  bool IsTrusted(const X509* certificate) {
    const CertificatesPtr same = Trusted(X509_get_subject_name(certificate));
    for (int i = 0; i < sk_X509_num(same.get()); ++i) {
      if (X509_cmp(sk_X509_value(same.get(), i), certificate) == 0) return true;
    }
    return false;
  }

  /// Returns the certificates in `list` whose subject is the issuer of `certificate`. Those with a matching
  /// key identifier come first.
  static std::vector<X509*> Issuers(const STACK_OF(X509) * list, X509* certificate) {
    std::vector<X509*> issuers;
    for (int i = 0; i < sk_X509_num(list); ++i) {
      X509* const candidate = sk_X509_value(list, i);
      if (BytesIn(X509_get_subject_name(candidate)) == BytesIn(X509_get_issuer_name(certificate)))
        issuers.push_back(candidate);
    }
    const std::string_view wanted = BytesIn(X509_get0_authority_key_id(certificate));
    std::stable_partition(issuers.begin(), issuers.end(), [&](X509* candidate) {
      return BytesIn(X509_get0_subject_key_id(candidate)) == wanted;
    });
    return issuers;
  }

  /// Extends the chain recursively up to a trusted CA. Returns false if no valid chain exists.
  bool Extend() {
    X509* const last = chain_.back();
    const CertificatesPtr trusted = Trusted(X509_get_issuer_name(last));
    for (X509* issuer : Issuers(trusted.get(), last)) {
      if (TryWith(issuer, /*is_trusted=*/true)) return true;
    }
    for (X509* issuer : Issuers(X509_STORE_CTX_get0_untrusted(context_), last)) {
      if (TryWith(issuer, /*is_trusted=*/false)) return true;
    }
    return false;
  }

  bool TryWith(X509* issuer, bool is_trusted) {
    if (candidates_ == kMaxCandidates || (!is_trusted && sent_candidates_ == kMaxSentCandidates))
      return false;
    ++candidates_;
    if (std::ranges::any_of(chain_, [&](X509* candidate) { return IsSameSubject(candidate, issuer); })) {
      return false;
    }
    if (!is_trusted) ++sent_candidates_;
    if (const std::string why = IssuerError(issuer, is_trusted); !why.empty()) {
      if (hint_.empty()) {
        hint_ = fmt::format(
            " (possibly because of \"{}\" while trying to verify candidate authority certificate \"{}\")",
            why, PeerOf(issuer).common_name);
      }
      return false;
    }
    chain_.push_back(issuer);
    const bool found = is_trusted ? CheckChain() : Extend();
    if (!found) chain_.pop_back();
    return found;
  }

  /// Returns why `issuer` is not a valid signer of the chain's last certificate, or an empty string.
  std::string IssuerError(X509* issuer, bool is_trusted) const {
    const uint32_t flags = X509_get_extension_flags(issuer);
    const bool is_ca = (flags & EXFLAG_CA) != 0;
    const bool has_basic_constraints = (flags & EXFLAG_BCONS) != 0;
    if ((has_basic_constraints && !is_ca) ||
        (!has_basic_constraints && X509_get_version(issuer) == X509_VERSION_3) ||
        (X509_get_key_usage(issuer) & KU_KEY_CERT_SIGN) == 0) {
      return "x509: invalid signature: parent certificate cannot sign this kind of certificate";
    }
    if (std::string why = SignatureError(chain_.back(), issuer); !why.empty()) return why;
    EVP_PKEY* const key = X509_get0_pubkey(issuer);
    const bool signature_valid = X509_verify(chain_.back(), key) == 1;
    ERR_clear_error();
    if (!signature_valid) return std::string(WrongSignatureText(key));
    if (Refusal refusal = CheckSingleCertificate(issuer); refusal.error != X509_V_OK) return refusal.why;
    if (!is_trusted && !has_basic_constraints)
      return "x509: certificate is not authorized to sign other certificates";
    const long max_path_length = X509_get_pathlen(issuer);  // -1: any
    if (max_path_length >= 0 && static_cast<long>(chain_.size()) - 1 > max_path_length) {
      return "x509: too many intermediates for path length constraint";
    }
    return "";
  }

  /// The checks that apply to the chain as a whole.
  bool CheckChain() {
    Refusal refusal;
    const bool usable = std::ranges::all_of(chain_, [&](X509* candidate) {
      return (X509_get_extended_key_usage(candidate) & (usage_ | XKU_ANYEKU)) != 0;
    });
    if (!usable) {
      refusal = Rejected("x509: certificate specifies an incompatible key usage");
    } else if (!MeetsPolicies()) {
      refusal = Rejected("x509: no valid chains built: 1 candidate chains with invalid policies");
    } else if (const std::string why = NameConstraintError(chain_); !why.empty()) {
      refusal = Rejected(
          "x509: a root or intermediate certificate is not authorized to sign for this name: " + why);
    } else {
      return true;
    }
    if (first_refusal_.error == X509_V_OK) first_refusal_ = std::move(refusal);
    return false;
  }

  /// Policies matter only if a CA has policy constraints (RFC 5280 §4.2.1.11).
  bool MeetsPolicies() const {
    const bool constrained = std::ranges::any_of(chain_, [](const X509* candidate) {
      return X509_get_ext_by_NID(candidate, NID_policy_constraints, -1) >= 0;
    });
    if (!constrained || chain_.size() == 1) return true;
    const ListPtr list = ChainAsList();
    const std::unique_ptr<STACK_OF(ASN1_OBJECT), FreeWith<FreeObjects>> any(sk_ASN1_OBJECT_new_null());
    sk_ASN1_OBJECT_push(any.get(), OBJ_nid2obj(NID_any_policy));
    X509_POLICY_TREE* tree = nullptr;
    int explicit_policy = 0;
    const int result = X509_policy_check(&tree, &explicit_policy, list.get(), any.get(), 0);
    X509_policy_tree_free(tree);
    ERR_clear_error();
    return result == X509_PCY_TREE_VALID;
  }

  X509_STORE_CTX* const context_;
  const uint32_t usage_;
  std::vector<X509*> chain_;  // borrowed from the candidate lists and the store
  int candidates_ = 0;
  int sent_candidates_ = 0;
  Refusal first_refusal_;  // the error of the first chain that reached a trusted CA
  std::string hint_;       // why the first candidate was rejected
};

}  // namespace

Refusal VerifyCertificate(X509_STORE_CTX* context, CertificateOf side, const std::string& host) {
  X509* const leaf = X509_STORE_CTX_get0_cert(context);
  if (std::string why = KeyError(leaf); !why.empty()) return Rejected(std::move(why));
  const STACK_OF(X509)* const sent = X509_STORE_CTX_get0_untrusted(context);
  for (int i = 0; i < sk_X509_num(sent); ++i) {
    const EVP_PKEY* const key = X509_get0_pubkey(sk_X509_value(sent, i));
    if (key == nullptr || EVP_PKEY_get_base_id(key) != EVP_PKEY_RSA ||
        EVP_PKEY_get_bits(key) <= kMaxRsaBits) {
      continue;
    }
    return Rejected(fmt::format("tls: {} sent certificate containing RSA key larger than {} bits",
                                side == CertificateOf::kClient ? "client" : "server", kMaxRsaBits));
  }
  if (Refusal refusal = CheckSingleCertificate(leaf); refusal.error != X509_V_OK) return refusal;
  if (!host.empty() && !IsFor(PeerOf(leaf), host)) {
    return {.error = X509_V_ERR_HOSTNAME_MISMATCH, .why = WrongNameText(leaf, host)};
  }
  return Search(context, side).Run();
}

}  // namespace kvorum::http
