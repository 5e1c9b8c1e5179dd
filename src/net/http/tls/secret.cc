#include "net/http/tls/secret.h"

#include <openssl/evp.h>
#include <openssl/kdf.h>

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "base/check.h"
#include "base/free_with.h"
#include "net/http/tls/error.h"
#include "net/http/tls/tls.h"

namespace kvorum::http {
namespace {

/// HKDF with SHA-256 (RFC 5869), without a salt.
void Derive(const std::string& secret, std::string_view info, std::span<unsigned char> out) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<const unsigned char*>(text.data());
  };
  const std::unique_ptr<EVP_PKEY_CTX, FreeWith<EVP_PKEY_CTX_free>> hkdf(
      EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr));
  size_t size = out.size();
  KVORUM_CHECK(
      hkdf != nullptr && EVP_PKEY_derive_init(hkdf.get()) == 1 &&
          EVP_PKEY_CTX_set_hkdf_md(hkdf.get(), EVP_sha256()) == 1 &&
          EVP_PKEY_CTX_set1_hkdf_key(hkdf.get(), bytes(secret), static_cast<int>(secret.size())) == 1 &&
          EVP_PKEY_CTX_add1_hkdf_info(hkdf.get(), bytes(info), static_cast<int>(info.size())) == 1 &&
          EVP_PKEY_derive(hkdf.get(), out.data(), &size) == 1,
      "OpenSSL: {}", LibraryErrorText());
}

const std::vector<SharedKey>& KeysOf(const SSL* connection) {
  return *static_cast<const std::vector<SharedKey>*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(connection)));
}

unsigned int CopyKey(const SharedKey& from, unsigned char* key, unsigned int capacity) {
  KVORUM_CHECK(capacity >= from.key.size());
  std::ranges::copy(from.key, key);
  return static_cast<unsigned int>(from.key.size());
}

unsigned int OfferKey(SSL* connection, const char* /*hint*/, char* identity, unsigned int identity_capacity,
                      unsigned char* key, unsigned int capacity) {
  const SharedKey& first = KeysOf(connection).front();
  KVORUM_CHECK(identity_capacity > first.identity.size());
  *std::ranges::copy(first.identity, identity).out = '\0';
  return CopyKey(first, key, capacity);
}

unsigned int FindKey(SSL* connection, const char* identity, unsigned char* key, unsigned int capacity) {
  const std::vector<SharedKey>& keys = KeysOf(connection);
  const auto found = std::ranges::find(keys, std::string_view(identity), &SharedKey::identity);
  return found == keys.end() ? 0 : CopyKey(*found, key, capacity);
}

class ToleratedStream final : public ByteStream {
 public:
  ToleratedStream(std::unique_ptr<ByteStream> stream, std::shared_ptr<const TlsContext> context)
      : stream_(std::move(stream)), context_(std::move(context)) {}

  void Read(char* buffer, size_t size, std::shared_ptr<User> user) override {
    Checked().Read(buffer, size, std::move(user));
  }
  void WaitReadable(std::shared_ptr<User> user) override { Checked().WaitReadable(std::move(user)); }
  ssize_t Write(const iovec* pieces, int count) override { return Checked().Write(pieces, count); }
  void WaitWritable(std::shared_ptr<User> user) override { Checked().WaitWritable(std::move(user)); }
  void Close() override { stream_->Close(); }
  void CloseWrite() override { stream_->CloseWrite(); }
  const std::string& remote() const override { return stream_->remote(); }

 private:
  /// Closes the stream when TLS becomes required. A stream that was opened later stays open, so that the peer
  /// can receive the reason for the refusal.
  ByteStream& Checked() {
    const bool is_allowed = context_->allows_plain();
    if (std::exchange(was_allowed_, is_allowed) && !is_allowed) stream_->Close();
    return *stream_;
  }

  const std::unique_ptr<ByteStream> stream_;
  const std::shared_ptr<const TlsContext> context_;
  bool was_allowed_ = context_->allows_plain();
};

}  // namespace

SharedKey::SharedKey(const std::string& secret) {
  std::array<unsigned char, 8> name{};
  Derive(secret, "kvorum psk identity", name);
  identity = absl::BytesToHexString({reinterpret_cast<const char*>(name.data()), name.size()});
  Derive(secret, "kvorum psk", key);
}

void UseSharedKeys(SSL_CTX* context, bool is_server, const std::vector<SharedKey>* keys) {
  SSL_CTX_set_app_data(context, const_cast<std::vector<SharedKey>*>(keys));
  SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  // Such a key goes with SHA-256 (RFC 8446 §4.2.11).
  SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256");
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_psk_client_callback(context, &OfferKey);
  SSL_CTX_set_psk_server_callback(context, &FindKey);
  // A server could ignore the key and present a certificate, so clients reject all certificates. Our server
  // has no certificate, so every client needs the key.
  if (!is_server) SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_cert_verify_callback(context, [](X509_STORE_CTX*, void*) { return 0; }, nullptr);
}

std::unique_ptr<ByteStream> NewToleratedStream(std::unique_ptr<ByteStream> stream,
                                               std::shared_ptr<const TlsContext> context) {
  return std::make_unique<ToleratedStream>(std::move(stream), std::move(context));
}

}  // namespace kvorum::http
