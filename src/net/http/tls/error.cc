#include "net/http/tls/error.h"

#include <openssl/err.h>

#include <algorithm>

#include "fmt/format.h"

namespace kvorum::http {

namespace {

/// The name that Go's crypto/tls gives to an alert (RFC 8446 §6, RFC 5246 §7.2).
std::string_view AlertText(int alert) {
  switch (alert) {
    case SSL3_AD_CLOSE_NOTIFY:
      return "close notify";
    case SSL3_AD_UNEXPECTED_MESSAGE:
      return "unexpected message";
    case SSL3_AD_BAD_RECORD_MAC:
      return "bad record MAC";
    case TLS1_AD_DECRYPTION_FAILED:
      return "decryption failed";
    case TLS1_AD_RECORD_OVERFLOW:
      return "record overflow";
    case SSL3_AD_DECOMPRESSION_FAILURE:
      return "decompression failure";
    case SSL3_AD_HANDSHAKE_FAILURE:
      return "handshake failure";
    case SSL3_AD_BAD_CERTIFICATE:
      return "bad certificate";
    case SSL3_AD_UNSUPPORTED_CERTIFICATE:
      return "unsupported certificate";
    case SSL3_AD_CERTIFICATE_REVOKED:
      return "revoked certificate";
    case SSL3_AD_CERTIFICATE_EXPIRED:
      return "expired certificate";
    case SSL3_AD_CERTIFICATE_UNKNOWN:
      return "unknown certificate";
    case SSL3_AD_ILLEGAL_PARAMETER:
      return "illegal parameter";
    case TLS1_AD_UNKNOWN_CA:
      return "unknown certificate authority";
    case TLS1_AD_ACCESS_DENIED:
      return "access denied";
    case TLS1_AD_DECODE_ERROR:
      return "error decoding message";
    case TLS1_AD_DECRYPT_ERROR:
      return "error decrypting message";
    case TLS1_AD_EXPORT_RESTRICTION:
      return "export restriction";
    case TLS1_AD_PROTOCOL_VERSION:
      return "protocol version not supported";
    case TLS1_AD_INSUFFICIENT_SECURITY:
      return "insufficient security level";
    case TLS1_AD_INTERNAL_ERROR:
      return "internal error";
    case TLS1_AD_INAPPROPRIATE_FALLBACK:
      return "inappropriate fallback";
    case TLS1_AD_USER_CANCELLED:
      return "user canceled";
    case TLS1_AD_NO_RENEGOTIATION:
      return "no renegotiation";
    case TLS13_AD_MISSING_EXTENSION:
      return "missing extension";
    case TLS1_AD_UNSUPPORTED_EXTENSION:
      return "unsupported extension";
    case TLS1_AD_CERTIFICATE_UNOBTAINABLE:
      return "certificate unobtainable";
    case TLS1_AD_UNRECOGNIZED_NAME:
      return "unrecognized name";
    case TLS1_AD_BAD_CERTIFICATE_STATUS_RESPONSE:
      return "bad certificate status response";
    case TLS1_AD_BAD_CERTIFICATE_HASH_VALUE:
      return "bad certificate hash value";
    case TLS1_AD_UNKNOWN_PSK_IDENTITY:
      return "unknown PSK identity";
    case TLS13_AD_CERTIFICATE_REQUIRED:
      return "certificate required";
    case TLS1_AD_NO_APPLICATION_PROTOCOL:
      return "no application protocol";
    default:
      return {};
  }
}

/// Lists the versions up to `newest`: "[302 301]".
std::string OfferedVersions(int newest) {
  std::string list;
  for (int version = std::min(newest, TLS1_3_VERSION); version >= TLS1_VERSION; --version) {
    list += fmt::format("{}{:x}", list.empty() ? "" : " ", version);
  }
  return fmt::format("[{}]", list);
}

std::string ReasonText(unsigned long error) {
  const char* reason = ERR_reason_error_string(error);
  return reason == nullptr ? fmt::format("error {:x}", error) : std::string(reason);
}

}  // namespace

std::string TlsErrorText(const SSL* connection, const std::string& refused) {
  const unsigned long error = ERR_peek_error();
  ERR_clear_error();
  const int reason = ERR_GET_REASON(error);
  if (ERR_GET_LIB(error) != ERR_LIB_SSL) {
    return error == 0 ? "tls: the connection failed" : fmt::format("tls: {}", ReasonText(error));
  }
  if (reason >= SSL_AD_REASON_OFFSET && reason < SSL_AD_REASON_OFFSET + 256) {
    const int alert = reason - SSL_AD_REASON_OFFSET;
    const std::string_view text = AlertText(alert);
    return text.empty() ? fmt::format("remote error: tls: alert({})", alert)
                        : fmt::format("remote error: tls: {}", text);
  }
  switch (reason) {
    case SSL_R_CERTIFICATE_VERIFY_FAILED:
      return refused;
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_HTTP_REQUEST:
    case SSL_R_HTTPS_PROXY_REQUEST:
      return "tls: first record does not look like a TLS handshake";
    case SSL_R_UNSUPPORTED_PROTOCOL:
      return SSL_is_server(connection) == 1 ? fmt::format("tls: client offered only unsupported versions: {}",
                                                          OfferedVersions(SSL_client_version(connection)))
                                            : "tls: server selected unsupported protocol version";
    case SSL_R_NO_SHARED_CIPHER:
      return "tls: no cipher suite supported by both client and server";
    case SSL_R_NO_APPLICATION_PROTOCOL:
      return "tls: client requested unsupported application protocols";
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return "tls: client didn't provide a certificate";
    case SSL_R_NO_SUITABLE_SIGNATURE_ALGORITHM:
      return "tls: peer doesn't support any of the certificate's signature algorithms";
    case SSL_R_DECRYPTION_FAILED_OR_BAD_RECORD_MAC:
    case SSL_R_BAD_RECORD_TYPE:
      return "local error: tls: bad record MAC";
    case SSL_R_UNEXPECTED_MESSAGE:
      return "local error: tls: unexpected message";
    default:
      return fmt::format("tls: {}", ReasonText(error));
  }
}

std::string LibraryErrorText() {
  const unsigned long error = ERR_peek_error();
  ERR_clear_error();
  return ReasonText(error);
}

}  // namespace kvorum::http
