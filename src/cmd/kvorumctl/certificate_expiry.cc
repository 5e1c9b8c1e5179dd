#include "cmd/kvorumctl/certificate_expiry.h"

#include <memory>

#include "base/free_with.h"
#include "openssl/bio.h"
#include "openssl/ssl.h"
#include "openssl/x509.h"

namespace kvorum::ctl {
namespace {

constexpr int kTimeout = 3;  // seconds
constexpr std::string_view kSecureScheme = "https://";

}  // namespace

http::ExpiryTime ServerCertificateExpiry(const std::string& url) {
  if (!url.starts_with(kSecureScheme)) return std::nullopt;
  const std::string address =
      url.substr(kSecureScheme.size(), url.find('/', kSecureScheme.size()) - kSecureScheme.size());
  const std::unique_ptr<SSL_CTX, FreeWith<SSL_CTX_free>> context(SSL_CTX_new(TLS_client_method()));
  // The certificate is only inspected, and no data is sent.
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_NONE, nullptr);
  const std::unique_ptr<BIO, FreeWith<BIO_free_all>> connection(BIO_new_ssl_connect(context.get()));
  if (connection == nullptr || BIO_set_conn_hostname(connection.get(), address.c_str()) != 1)
    return std::nullopt;
  SSL* ssl = nullptr;
  BIO_get_ssl(connection.get(), &ssl);
  if (ssl == nullptr) return std::nullopt;
  // The server's certificate arrives even if the handshake then fails for lack of a client certificate.
  BIO_do_connect_retry(connection.get(), kTimeout, /*nap_milliseconds=*/10);
  return http::ExpiryOfChain(nullptr, SSL_get_peer_cert_chain(ssl));
}

}  // namespace kvorum::ctl
