#include "net/http/tls/expiry.h"

#include <algorithm>
#include <ctime>
#include <map>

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

}  // namespace

Expiry ExpiryOf(const TlsContext& context) { return static_cast<const SslContext&>(context).expiry(); }

ExpiryTime Earlier(ExpiryTime a, ExpiryTime b) { return a && b ? std::min(a, b) : std::max(a, b); }

ExpiryTime ExpiryOfChain(const X509* first, const STACK_OF(X509) * others) {
  ExpiryTime end = NotAfter(first);
  for (int i = 0; i < sk_X509_num(others); ++i) end = Earlier(end, NotAfter(sk_X509_value(others, i)));
  return end;
}

ExpiryTime ExpiryOfCas(const SSL_CTX* context) {
  std::map<uint64_t, ExpiryTime> by_name;
  const STACK_OF(X509_OBJECT)* const objects = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
  for (int i = 0; i < sk_X509_OBJECT_num(objects); ++i) {
    X509* const ca = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i));
    if (ca == nullptr) continue;
    ExpiryTime& end = by_name[X509_subject_name_hash(ca)];
    end = std::max(end, NotAfter(ca));
  }
  ExpiryTime first;
  for (const auto& [name, end] : by_name) first = Earlier(first, end);
  return first;
}

}  // namespace kvorum::http
