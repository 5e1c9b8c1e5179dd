#pragma once

#include <openssl/ssl.h>

namespace kvorum::http {

// Resumption of TLS 1.3 sessions. A resumed connection shows no certificate, so a ticket must not outlive the
// reasons for accepting it. Tickets are sealed with a random key of their SSL_CTX, which is made anew when an
// authority or a revocation list changes, and they end when a certificate of the client's chain does.

/// Lets a server hand out and accept tickets. The context's security callback has to refuse SSL_SECOP_TICKET:
/// those of TLS 1.2 would let whoever gets their key read recorded connections.
void EnableTickets(SSL_CTX* context);

/// The session that this handshake makes cannot be resumed after one of these certificates has expired.
/// False where that could not be noted.
bool EndTicketsWith(const SSL* ssl, const STACK_OF(X509) * chain);

}  // namespace kvorum::http
