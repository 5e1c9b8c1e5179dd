#pragma once

#include <openssl/ssl.h>

namespace kvorum::http {

// Resumption of TLS 1.3 sessions. A resumed connection presents no certificate, so a ticket must not outlive
// the original verification. Tickets are encrypted with a random key of their SSL_CTX, which is recreated
// when a CA or a revocation list changes. They also expire with any certificate of the client's chain.

/// Lets a server issue and accept tickets. The context's security callback must refuse SSL_SECOP_TICKET,
/// because a leaked TLS 1.2 ticket key would decrypt recorded connections.
void EnableTickets(SSL_CTX* context);

/// Prevents resuming this handshake's session after any certificate of `chain` expires. Returns false on
/// failure.
bool LimitTicketLifetime(const SSL* ssl, const STACK_OF(X509) * chain);

}  // namespace kvorum::http
