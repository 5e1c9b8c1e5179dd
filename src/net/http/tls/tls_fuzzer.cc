#include <openssl/err.h>
#include <openssl/x509.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/free_with.h"
#include "net/http/tls/certificate.h"
#include "net/http/tls/chain.h"
#include "net/http/tls/files.h"
#include "net/http/tls/pem.h"

// The input is a sequence of DER certificates: the trusted CA, the peer's leaf, and the peer's intermediates.
// The same input is also parsed as a PEM file.

namespace kvorum::http {
namespace {

using StorePtr = std::unique_ptr<X509_STORE, FreeWith<X509_STORE_free>>;
using ContextPtr = std::unique_ptr<X509_STORE_CTX, FreeWith<X509_STORE_CTX_free>>;
void FreeList(STACK_OF(X509) * list) { sk_X509_free(list); }

/// Whether the leaf is the trusted CA, or a path of signatures leads from that CA to the leaf.
bool HasPathToTrustedCa(const std::vector<X509Ptr>& certificates) {
  std::vector<X509*> reached = {certificates[0].get()};
  for (size_t signer = 0; signer < reached.size(); ++signer) {
    if (X509_cmp(reached[signer], certificates[1].get()) == 0) return true;
    EVP_PKEY* const key = X509_get0_pubkey(reached[signer]);
    for (const X509Ptr& next : certificates) {
      if (key != nullptr && !std::ranges::contains(reached, next.get()) && X509_verify(next.get(), key) == 1)
        reached.push_back(next.get());
    }
  }
  return false;
}

void Check(const std::vector<X509Ptr>& certificates, CertificateOf side) {
  const StorePtr store(X509_STORE_new());
  X509_STORE_add_cert(store.get(), certificates[0].get());
  const std::unique_ptr<STACK_OF(X509), FreeWith<FreeList>> sent(sk_X509_new_null());
  for (size_t i = 1; i < certificates.size(); ++i) sk_X509_push(sent.get(), certificates[i].get());
  const ContextPtr context(X509_STORE_CTX_new());
  if (X509_STORE_CTX_init(context.get(), store.get(), certificates[1].get(), sent.get()) != 1) return;
  const Refusal refusal =
      VerifyCertificate(context.get(), side, side == CertificateOf::kServer ? "localhost" : "");
  KVORUM_CHECK((refusal.error == X509_V_OK) == refusal.why.empty(), "{}", refusal.why);
  if (refusal.why.empty())
    KVORUM_CHECK(HasPathToTrustedCa(certificates), "accepted a certificate without a path to the trusted CA");
}

void Read(std::string_view text) {
  if (ReadPem(text).empty()) KVORUM_CHECK(!WhyNoPem(text).empty(), "no reason");
  std::vector<X509Ptr> certificates;
  const auto* next = reinterpret_cast<const uint8_t*>(text.data());
  const uint8_t* const end = next + text.size();
  while (X509* parsed = d2i_X509(nullptr, &next, end - next)) certificates.emplace_back(parsed);
  ERR_clear_error();
  if (certificates.size() < 2) return;
  for (const CertificateOf side : {CertificateOf::kClient, CertificateOf::kServer}) Check(certificates, side);
}

}  // namespace
}  // namespace kvorum::http

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  kvorum::http::Read({reinterpret_cast<const char*>(data), size});
  return 0;
}
