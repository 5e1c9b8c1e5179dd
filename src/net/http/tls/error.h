#pragma once

#include <openssl/ssl.h>

#include <string>
#include <string_view>

namespace kvorum::http {

// What went wrong with TLS, in the words of Go's crypto/tls.

/// The other side closed the connection during the handshake, or reset it.
inline constexpr std::string_view kTlsClosedText = "EOF";
inline constexpr std::string_view kTlsResetText = "read: connection reset by peer";
/// Of a handshake by a secret.
inline constexpr std::string_view kOtherSecretText = "tls: the peer has a different join secret";

/// Why the last operation on `connection` failed: takes the thread's queue of OpenSSL errors. `refused`: what
/// the verification said, or empty.
std::string TlsErrorText(const SSL* connection, const std::string& refused);

/// The first error of the thread's queue, for what has nothing to do with a connection; empties it.
std::string LibraryErrorText();

}  // namespace kvorum::http
