#pragma once

#include <openssl/ssl.h>
#include <sys/stat.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "http/tls/expiry.h"
#include "http/tls/files.h"
#include "http/tls/secret.h"
#include "http/tls/tls.h"

namespace kvorum::http {

/// Serial numbers of certificates that were taken back, as SerialOf gives them.
using RevokedSerials = absl::flat_hash_set<std::string>;

/// What is known of the other side's certificate.
struct Verification {
  bool of_client = false;
  std::string host;                               ///< must be in it; servers: empty
  const TlsOptions* options = nullptr;            ///< what else it must be
  std::shared_ptr<const RevokedSerials> revoked;  ///< shared with the context that it was read for
  std::string refused;                            ///< why it was, in Go's words; empty: it was not
  TlsPeer peer;                                   ///< of one that was refused
};

/// The context as the streams see it.
class SslContext final : public TlsContext {
 public:
  enum class Side { kClient, kServer };

  static absl::StatusOr<std::shared_ptr<const TlsContext>> Make(const TlsOptions& options, Side side);
  SslContext(TlsOptions options, Side side)
      : options_(std::move(options)), side_(side), keys_(options_.secrets.begin(), options_.secrets.end()) {}

  /// A new connection. `host` and `protocols` as of NewTlsClientStream; servers leave them empty.
  /// `verification` is filled in, and outlives it.
  SSL* NewConnection(const std::string& host, const std::vector<std::string>& protocols,
                     Verification* verification) const;
  bool has_secret() const override { return !keys_.empty(); }
  bool allows_plain() const override {
    return options_.is_required == nullptr || !options_.is_required->load();
  }
  Side side() const { return side_; }
  Expiry expiry() const { return Current().expiry; }

  /// ALPN in its wire format, by preference.
  std::string_view protocols() const {
    return prefers_http1() ? std::string_view("\x08http/1.1\x02h2") : protocols_;
  }

 private:
  /// What was made from the files at one time; shared by its connections.
  struct Loaded {
    std::shared_ptr<SSL_CTX> context;
    std::shared_ptr<const RevokedSerials> revoked;
    Expiry expiry;
  };

  /// What tells one state of the files from another.
  struct Stamp {
    std::vector<struct stat> files;
    bool operator==(const Stamp& other) const;
  };
  Stamp Look() const;
  /// The files as they are now, or as they were when they could last be read.
  Loaded Current() const;

  absl::StatusOr<Loaded> Load() const;
  absl::Status LoadCertificate(SSL_CTX* context) const;
  absl::Status LoadAuthorities(SSL_CTX* context, const std::vector<CrlPtr>& lists) const;
  absl::Status SetVersions(SSL_CTX* context) const;
  absl::Status SetCiphers(SSL_CTX* context) const;

  const TlsOptions options_;
  const Side side_;
  const std::vector<SharedKey> keys_;
  std::string protocols_;  // ALPN, in its wire format; constant once made

  mutable absl::Mutex mutex_;
  mutable Loaded current_ ABSL_GUARDED_BY(mutex_);
  mutable Stamp stamp_ ABSL_GUARDED_BY(mutex_);  // of the files that were read last, in vain or not
};

}  // namespace kvorum::http
