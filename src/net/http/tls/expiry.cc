#include "net/http/tls/expiry.h"

#include <openssl/err.h>

#include <algorithm>
#include <ctime>
#include <map>
#include <vector>

#include "net/http/tls/context.h"

namespace kvorum::http {
namespace {

ExpiryTime NotAfter(const X509* certificate) {
  std::tm end{};
  if (certificate == nullptr || ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) != 1) return {};
  std::tm begin = end;
  ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &begin);
  return Validity{.end = std::chrono::sys_seconds(std::chrono::seconds(timegm(&end))),
                  .lifetime = std::chrono::seconds(timegm(&end) - timegm(&begin))};
}

std::vector<X509*> TrustedCas(const SSL_CTX* context) {
  std::vector<X509*> cas;
  const STACK_OF(X509_OBJECT)* const objects = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
  for (int i = 0; i < sk_X509_OBJECT_num(objects); ++i) {
    if (X509* const ca = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i))) cas.push_back(ca);
  }
  return cas;
}

bool HasSigned(const X509* ca, X509* certificate) {
  if (certificate == nullptr ||
      X509_NAME_cmp(X509_get_subject_name(ca), X509_get_issuer_name(certificate)) != 0)
    return false;
  const bool is_valid = X509_verify(certificate, X509_get0_pubkey(ca)) == 1;
  ERR_clear_error();
  return is_valid;
}

}  // namespace

bool HasRejectedFiles(const TlsContext& context) {
  return static_cast<const SslContext&>(context).has_rejected_files();
}

Expiry ExpiryOf(const TlsContext& context) { return static_cast<const SslContext&>(context).expiry(); }

ExpiryTime Earlier(ExpiryTime a, ExpiryTime b) { return a && b ? std::min(a, b) : std::max(a, b); }

ExpiryTime ExpiryOfChain(const X509* first, const STACK_OF(X509) * others) {
  ExpiryTime end = NotAfter(first);
  for (int i = 0; i < sk_X509_num(others); ++i) end = Earlier(end, NotAfter(sk_X509_value(others, i)));
  return end;
}

ExpiryTime ExpiryOfCas(const SSL_CTX* context) {
  std::map<uint64_t, ExpiryTime> by_name;
  for (X509* const ca : TrustedCas(context)) {
    ExpiryTime& end = by_name[X509_subject_name_hash(ca)];
    end = std::max(end, NotAfter(ca));
  }
  ExpiryTime first;
  for (const auto& [name, end] : by_name) first = Earlier(first, end);
  return first;
}

ExpiryTime ExpiryOfIssuer(const SSL_CTX* context, const STACK_OF(X509) * chain) {
  ExpiryTime last;
  for (const X509* const ca : TrustedCas(context)) {
    bool is_issuer = HasSigned(ca, SSL_CTX_get0_certificate(context));
    for (int i = 0; i < sk_X509_num(chain); ++i)
      is_issuer = is_issuer || HasSigned(ca, sk_X509_value(chain, i));
    if (is_issuer) last = std::max(last, NotAfter(ca));
  }
  return last;
}

}  // namespace kvorum::http
