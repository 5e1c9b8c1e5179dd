#pragma once

#include <openssl/ssl.h>

#include <array>
#include <string>
#include <vector>

namespace kvorum::http {

/// A pre-shared key of TLS 1.3 (docs/internals/formats.md, "TLS by the join secret").
struct SharedKey {
  explicit SharedKey(const std::string& secret);

  std::string identity;
  std::array<unsigned char, 32> key{};
};

/// Restricts `context` to handshakes with one of `keys`, which are borrowed.
void UseSharedKeys(SSL_CTX* context, bool is_server, const std::vector<SharedKey>* keys);

}  // namespace kvorum::http
