#include "net/http/tls/tickets.h"

#include <algorithm>
#include <cstring>
#include <ctime>
#include <optional>

namespace kvorum::http {
namespace {

/// From the full handshake on, however often the session is resumed.
constexpr time_t kTicketSeconds = 7200;

/// The expiry time is stored in the ticket, and inherited by resumed sessions.
std::optional<time_t> TicketExpiry(SSL_SESSION* session) {
  void* data = nullptr;
  size_t size = 0;
  time_t end = 0;
  if (SSL_SESSION_get0_ticket_appdata(session, &data, &size) != 1 || size != sizeof(end)) return std::nullopt;
  std::memcpy(&end, data, size);
  return end;
}

/// By default, Go clients signal that they keep no tickets. OpenSSL would issue one anyway.
int OnClientHello(SSL* ssl, int* /*alert*/, void* /*argument*/) {
  const unsigned char* modes = nullptr;
  size_t size = 0;
  const bool wanted = SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_psk_kex_modes, &modes, &size) == 1;
  SSL_set_num_tickets(ssl, wanted ? 1 : 0);
  return SSL_CLIENT_HELLO_SUCCESS;
}

int OnNewTicket(SSL* ssl, void* /*argument*/) {
  return TicketExpiry(SSL_get_session(ssl)) || LimitTicketLifetime(ssl, nullptr) ? 1 : 0;
}

SSL_TICKET_RETURN OnTicket(SSL* /*ssl*/, SSL_SESSION* session, const unsigned char* /*key_name*/,
                           size_t /*key_name_size*/, SSL_TICKET_STATUS status, void* /*argument*/) {
  const bool ours = status == SSL_TICKET_SUCCESS || status == SSL_TICKET_SUCCESS_RENEW;
  const bool valid = ours && std::time(nullptr) < TicketExpiry(session).value_or(0);
  return valid ? SSL_TICKET_RETURN_USE_RENEW : SSL_TICKET_RETURN_IGNORE_RENEW;
}

}  // namespace

void EnableTickets(SSL_CTX* context) {
  // Without a session ID context, OpenSSL refuses to resume sessions with client certificates.
  constexpr unsigned char kSessionContext = 'k';
  SSL_CTX_set_session_id_context(context, &kSessionContext, 1);
  SSL_CTX_set_timeout(context, kTicketSeconds);
  SSL_CTX_set_client_hello_cb(context, &OnClientHello, nullptr);
  SSL_CTX_set_session_ticket_cb(context, &OnNewTicket, &OnTicket, nullptr);
}

bool LimitTicketLifetime(const SSL* ssl, const STACK_OF(X509) * chain) {
  time_t end = std::time(nullptr) + kTicketSeconds;
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    std::tm expiry{};
    const bool known = ASN1_TIME_to_tm(X509_get0_notAfter(sk_X509_value(chain, i)), &expiry) == 1;
    end = std::min(end, known ? timegm(&expiry) : 0);
  }
  return SSL_SESSION_set1_ticket_appdata(SSL_get_session(ssl), &end, sizeof(end)) == 1;
}

}  // namespace kvorum::http
