#pragma once

#include <openssl/ssl.h>
#include <sys/stat.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "net/http/tls/chain.h"
#include "net/http/tls/expiry.h"
#include "net/http/tls/files.h"
#include "net/http/tls/secret.h"
#include "net/http/tls/tls.h"
#include "net/http/tls/trust.h"

namespace kvorum::http {

/// The inputs and the result of verifying the peer's certificate.
struct Verification {
  bool of_client = false;
  std::string host;                     ///< the certificate must cover this host; empty on servers
  const TlsOptions* options = nullptr;  ///< further requirements
  std::shared_ptr<const Trust> trust;   ///< shared with the SslContext
  std::vector<std::string> serials;     ///< of the peer's chain; only with a CRL file, and no resumption
  std::vector<std::string> keys;        ///< of the verified chain; only with a CA file, and no resumption
  std::string refused;                  ///< Go's error message; empty unless rejected
  TlsPeer peer;                         ///< the names in a rejected certificate
};

/// The OpenSSL implementation of TlsContext, which the streams use.
class SslContext final : public TlsContext {
 public:
  enum class Side { kClient, kServer };

  static absl::StatusOr<std::shared_ptr<const TlsContext>> Make(const TlsOptions& options, Side side);
  SslContext(TlsOptions options, Side side)
      : options_(std::move(options)), side_(side), keys_(options_.secrets.begin(), options_.secrets.end()) {}

  /// `host` and `protocols` are as for NewTlsClientStream, and empty on servers. `verification` is filled in,
  /// and must outlive the connection.
  SSL* NewConnection(const std::string& host, const std::vector<std::string>& protocols,
                     Verification* verification) const;
  /// The verdict that a handshake would give on the certificate of `other`, a context of the opposite side.
  /// `host` is as for NewConnection.
  Refusal Judge(const SslContext& other, const std::string& host) const;
  bool has_secret() const override { return !keys_.empty(); }
  bool allows_plain() const override {
    return options_.is_required == nullptr || !options_.is_required->load();
  }
  Side side() const { return side_; }
  /// Whether a change of the files can end an open connection.
  bool has_changing_trust() const { return !options_.crl_file.empty() || !options_.trusted_ca_file.empty(); }
  /// As of at most a second before `now`.
  std::shared_ptr<const Trust> RecentTrust(MonotonicTime now) const;
  /// See the functions of these names in trust.h.
  std::shared_ptr<const Trust> PendingRemoval() const { return Current().pending; }
  void ConfirmRemoval(const std::shared_ptr<const Trust>& pending) const;
  Expiry expiry() const { return Current().expiry; }
  bool has_rejected_files() const { return Current().is_outdated; }

  /// ALPN in its wire format, by preference.
  std::string_view protocols() const {
    return prefers_http1() ? std::string_view("\x08http/1.1\x02h2") : protocols_;
  }

 private:
  /// The result of loading the files once. Shared with the connections.
  struct Loaded {
    std::shared_ptr<SSL_CTX> context;
    std::shared_ptr<const Trust> trust;
    std::shared_ptr<const Trust> pending;  ///< if set, `trust` still has the removed CAs
    Expiry expiry;
    bool is_outdated = false;  ///< the files have changed since, and cannot be loaded
  };

  /// File metadata, for detecting changes.
  struct Stamp {
    std::vector<struct stat> files;
    bool operator==(const Stamp& other) const;
  };
  Stamp StatFiles() const;
  /// Reloads changed files. If that fails, returns the last good state.
  Loaded Current() const;

  absl::StatusOr<Loaded> Load() const;
  absl::Status LoadCertificate(SSL_CTX* context) const;
  absl::Status LoadCas(SSL_CTX* context, const std::vector<CrlPtr>& lists, Trust& trust) const;
  absl::Status SetVersions(SSL_CTX* context) const;
  absl::Status SetCiphers(SSL_CTX* context) const;

  const TlsOptions options_;
  const Side side_;
  const std::vector<SharedKey> keys_;
  std::string protocols_;  // ALPN wire format; constant after Make

  mutable absl::Mutex mutex_;
  mutable Loaded current_ ABSL_GUARDED_BY(mutex_);
  mutable MonotonicTime next_trust_check_ ABSL_GUARDED_BY(mutex_);
  mutable Stamp stamp_ ABSL_GUARDED_BY(mutex_);  // at the last attempt to load
};

}  // namespace kvorum::http
