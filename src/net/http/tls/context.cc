#include "net/http/tls/context.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>

#include "absl/strings/escaping.h"
#include "base/check.h"
#include "base/free_with.h"
#include "base/status.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "net/http/tls/certificate.h"
#include "net/http/tls/chain.h"
#include "net/http/tls/error.h"
#include "net/http/tls/files.h"
#include "net/http/tls/system_cas.h"
#include "net/http/tls/tickets.h"

namespace kvorum::http {

namespace {

/// Returns OpenSSL's version number, 0 for an empty name, or -1 for an unknown name.
int VersionOf(std::string_view name) {
  if (name.empty()) return 0;
  if (name == "TLS1.2") return TLS1_2_VERSION;
  if (name == "TLS1.3") return TLS1_3_VERSION;
  return -1;
}

absl::StatusOr<std::string> EncodeProtocols(const std::vector<std::string>& protocols) {
  std::string wire;
  for (const std::string& protocol : protocols) {
    if (protocol.empty() || protocol.size() > 255) {
      return absl::InvalidArgumentError("tls: invalid NextProtos value");
    }
    wire += static_cast<char>(protocol.size());
    wire += protocol;
  }
  return wire;
}

using SecurityCallback = int (*)(const SSL*, const SSL_CTX*, int, int, int, void*, void*);

/// Orders the suites of TLS 1.3 as etcd does, unless the system's OpenSSL settings name their own. AES-128
/// comes with SHA-256, for which processors have instructions.
void PreferAes128(SSL_CTX* context) {
  std::string names;
  const STACK_OF(SSL_CIPHER)* suites = SSL_CTX_get_ciphers(context);
  for (int i = 0; i < sk_SSL_CIPHER_num(suites); ++i) {
    const SSL_CIPHER* suite = sk_SSL_CIPHER_value(suites, i);
    if (SSL_CIPHER_get_kx_nid(suite) != NID_kx_any) continue;  // of an older version
    names.append(names.empty() ? "" : ":").append(SSL_CIPHER_get_name(suite));
  }
  if (names != OSSL_default_ciphersuites()) return;
  SSL_CTX_set_ciphersuites(context,
                           "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256");
}

/// Whether Go knows this suite, which OpenSSL is usually built without.
bool IsLegacySuite(std::string_view name) {
  constexpr std::string_view kLegacy[] = {"TLS_RSA_WITH_RC4_128_SHA", "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
                                          "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA", "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
                                          "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA"};
  return std::ranges::contains(kLegacy, name);
}

/// Returns OpenSSL's name for a suite of Go, or an empty string if OpenSSL has no such suite.
std::string LibraryNameOf(const std::string& name) {
  // Go has legacy names for two suites.
  const std::string standard = name.ends_with("_WITH_CHACHA20_POLY1305") ? name + "_SHA256" : name;
  const std::string ours = OPENSSL_cipher_name(standard.c_str());
  return ours == "(NONE)" ? "" : ours;
}

/// TLS 1.3 has one name for each suite.
bool IsOfTls13(const std::string& name) { return LibraryNameOf(name) == name; }

bool IsAvailable(const std::string& name) {
  const std::unique_ptr<SSL_CTX, FreeWith<SSL_CTX_free>> scratch(SSL_CTX_new(TLS_method()));
  const std::string ours = LibraryNameOf(name);
  const bool is_available =
      !ours.empty() && (IsOfTls13(name) || SSL_CTX_set_cipher_list(scratch.get(), ours.c_str()) == 1);
  ERR_clear_error();
  return is_available;
}

/// OpenSSL's default check of keys, ciphers and signatures.
SecurityCallback LibrarySecurity() {
  static const SecurityCallback callback = [] {
    const std::unique_ptr<SSL_CTX, FreeWith<SSL_CTX_free>> context(SSL_CTX_new(TLS_method()));
    KVORUM_CHECK(context != nullptr, "OpenSSL: {}", LibraryErrorText());
    return SSL_CTX_get_security_callback(context.get());
  }();
  return callback;
}

int VerificationIndex() {
  static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
  return index;
}

/// Whether a verified peer has an allowed common name or host name.
bool IsAllowed(const TlsOptions& options, const TlsPeer& peer) {
  const auto& names = options.allowed_common_names;
  const auto& hosts = options.allowed_hostnames;
  if (names.empty() && hosts.empty()) return true;
  return std::ranges::contains(names, peer.common_name) ||
         std::ranges::any_of(hosts, [&](const std::string& host) { return IsFor(peer, host); });
}

/// Returns the first revoked serial number among the peer's certificates, or an empty string. The issuer and
/// date of the revocation list are ignored.
std::string RevokedSerial(const RevokedSerials& revoked, const STACK_OF(X509) * sent) {
  for (int i = 0; !revoked.empty() && i < sk_X509_num(sent); ++i) {
    std::string serial = SerialOf(X509_get0_serialNumber(sk_X509_value(sent, i)));
    if (revoked.contains(serial)) return absl::BytesToHexString(serial);
  }
  return "";
}

Refusal VerifyPeer(X509_STORE_CTX* store, const Verification& verification) {
  const CertificateOf side = verification.of_client ? CertificateOf::kClient : CertificateOf::kServer;
  Refusal refusal = VerifyCertificate(store, side, verification.host);
  if (refusal.error != X509_V_OK) {
    refusal.why = "tls: failed to verify certificate: " + refusal.why;
    return refusal;
  }
  const std::string serial = RevokedSerial(verification.trust->revoked, X509_STORE_CTX_get0_untrusted(store));
  if (!serial.empty()) {
    return {.error = X509_V_ERR_CERT_REVOKED,
            .why = fmt::format("transport: certificate serial {} revoked", serial)};
  }
  if (!IsAllowed(*verification.options, PeerOf(X509_STORE_CTX_get0_cert(store)))) {
    return {.error = X509_V_ERR_CERT_REJECTED, .why = "client certificate authentication failed"};
  }
  return {};
}

/// Replaces OpenSSL's own verification.
int Verify(X509_STORE_CTX* store, void*) {
  const auto* ssl =
      static_cast<const SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  auto* verification = static_cast<Verification*>(SSL_get_ex_data(ssl, VerificationIndex()));
  Refusal refusal = verification->options->skip_verify ? Refusal() : VerifyPeer(store, *verification);
  X509_STORE_CTX_set_error(store, refusal.error);
  if (refusal.error == X509_V_OK && !verification->options->crl_file.empty()) {
    for (const STACK_OF(X509)* chain :
         {X509_STORE_CTX_get0_untrusted(store), X509_STORE_CTX_get0_chain(store)}) {
      for (int i = 0; i < sk_X509_num(chain); ++i)
        verification->serials.push_back(SerialOf(X509_get0_serialNumber(sk_X509_value(chain, i))));
    }
  }
  if (refusal.error == X509_V_OK && !verification->options->trusted_ca_file.empty()) {
    const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(store);
    for (int i = 0; i < sk_X509_num(chain); ++i)
      verification->keys.push_back(KeyDigestOf(sk_X509_value(chain, i)));
  }
  if (refusal.error == X509_V_OK) return LimitTicketLifetime(ssl, X509_STORE_CTX_get0_chain(store)) ? 1 : 0;
  verification->refused = std::move(refusal.why);
  verification->peer = PeerOf(X509_STORE_CTX_get0_cert(store));
  return 0;
}

/// http/tls/chain.h and http/tls/files.h decide which keys and signatures certificates may have. OpenSSL's
/// security level applies to everything else.
int CheckSecurity(const SSL* ssl, const SSL_CTX* context, int operation, int bits, int kind, void* other,
                  void* extra) {
  switch (operation & ~SSL_SECOP_PEER) {
    case SSL_SECOP_EE_KEY:
    case SSL_SECOP_CA_KEY:
    case SSL_SECOP_CA_MD:
      return 1;
    case SSL_SECOP_TICKET:  // of TLS 1.2: see http/tls/tickets.h
      return 0;
    default:
      return LibrarySecurity()(ssl, context, operation, bits, kind, other, extra);
  }
}

RevokedSerials SerialsOf(const std::vector<CrlPtr>& lists) {
  RevokedSerials serials;
  for (const CrlPtr& list : lists) {
    STACK_OF(X509_REVOKED)* const entries = X509_CRL_get_REVOKED(list.get());
    for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i) {
      serials.insert(SerialOf(X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i))));
    }
  }
  return serials;
}

/// Peers do not send trusted CAs, so these are checked for revocation when loaded. Only the lists of the CA's
/// issuer count, because serial numbers are unique only per issuer.
bool IsRevokedByIssuer(X509* ca, const std::vector<CrlPtr>& lists) {
  const X509_NAME* const issuer = X509_get_issuer_name(ca);
  if (X509_NAME_cmp(issuer, X509_get_subject_name(ca)) == 0) return false;
  return std::ranges::any_of(lists, [&](const CrlPtr& list) {
    X509_REVOKED* entry = nullptr;
    return X509_NAME_cmp(issuer, X509_CRL_get_issuer(list.get())) == 0 &&
           X509_CRL_get0_by_cert(list.get(), &entry, ca) != 0;
  });
}

void TrustSystemCas(SSL_CTX* context) {
  const std::vector<X509Ptr> cas = ReadSystemCas();
  // OpenSSL may have been built for another place.
  if (cas.empty()) SSL_CTX_set_default_verify_paths(context);
  for (const X509Ptr& ca : cas) {
    X509_get_extension_flags(ca.get());  // see LoadCas
    X509_STORE_add_cert(SSL_CTX_get_cert_store(context), ca.get());
  }
}

/// Chooses the first of the server's protocols that the client offers. `argument` is the SslContext.
int ChooseProtocol(SSL*, const unsigned char** chosen, unsigned char* chosen_size,
                   const unsigned char* offered, unsigned int offered_size, void* argument) {
  const std::string_view ours = static_cast<const SslContext*>(argument)->protocols();
  unsigned char* found = nullptr;
  const int result =
      SSL_select_next_proto(&found, chosen_size, reinterpret_cast<const unsigned char*>(ours.data()),
                            static_cast<unsigned>(ours.size()), offered, offered_size);
  *chosen = found;
  return result == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

}  // namespace

void WarnOfUnavailableSuites(const std::vector<std::string>& suites, Logger& logger) {
  for (const std::string& name : suites) {
    if (IsAvailable(name)) continue;
    KVORUM_LOG(logger, kWarn, "skipping a cipher suite that OpenSSL does not have", {"cipher-suite", name});
  }
}

absl::StatusOr<std::shared_ptr<const TlsContext>> TlsContext::ForClient(const TlsOptions& options) {
  return SslContext::Make(options, SslContext::Side::kClient);
}

absl::StatusOr<std::shared_ptr<const TlsContext>> TlsContext::ForServer(const TlsOptions& options) {
  return SslContext::Make(options, SslContext::Side::kServer);
}

std::shared_ptr<const TlsContext> TlsContext::SystemClient() {
  static const std::shared_ptr<const TlsContext> context = [] {
    absl::StatusOr<std::shared_ptr<const TlsContext>> made = ForClient({});
    KVORUM_CHECK(made.ok(), "{}", made.status().ToString());
    return *std::move(made);
  }();
  return context;
}

absl::StatusOr<std::shared_ptr<const TlsContext>> SslContext::Make(const TlsOptions& options, Side side) {
  auto context = std::make_shared<SslContext>(options, side);
  std::vector<std::string> protocols = options.protocols;
  if (side == Side::kServer && protocols.empty()) protocols = {"h2", "http/1.1"};
  absl::StatusOr<std::string> wire = EncodeProtocols(protocols);
  if (!wire.ok()) return wire.status();
  context->protocols_ = *std::move(wire);
  const Stamp before = context->StatFiles();
  absl::StatusOr<Loaded> loaded = context->Load();
  if (!loaded.ok()) return loaded.status();
  absl::MutexLock lock(&context->mutex_);
  context->current_ = *std::move(loaded);
  context->stamp_ = before;
  return context;
}

bool SslContext::Stamp::operator==(const Stamp& other) const {
  const auto time = [](const timespec& t) { return std::pair(t.tv_sec, t.tv_nsec); };
  return std::equal(files.begin(), files.end(), other.files.begin(), other.files.end(),
                    [&](const struct stat& a, const struct stat& b) {
                      return a.st_dev == b.st_dev && a.st_ino == b.st_ino && a.st_size == b.st_size &&
                             time(a.st_mtim) == time(b.st_mtim) && time(a.st_ctim) == time(b.st_ctim);
                    });
}

SslContext::Stamp SslContext::StatFiles() const {
  Stamp stamp;
  for (const std::string* file :
       {&options_.cert_file, &options_.key_file, &options_.trusted_ca_file, &options_.crl_file}) {
    if (file->empty()) continue;
    struct stat& found = stamp.files.emplace_back();
    if (::stat(file->c_str(), &found) != 0) found = {};
  }
  return stamp;
}

SslContext::Loaded SslContext::Current() const {
  absl::MutexLock lock(&mutex_);
  Stamp now = StatFiles();
  if (now == stamp_) return current_;
  stamp_ = std::move(now);
  absl::StatusOr<Loaded> loaded = Load();
  if (loaded.ok()) {
    Trust with_removed = *loaded->trust;
    with_removed.ca_keys.insert(current_.trust->ca_keys.begin(), current_.trust->ca_keys.end());
    if (options_.confirms_removal && with_removed.ca_keys != loaded->trust->ca_keys)
      loaded->pending = std::exchange(loaded->trust, std::make_shared<const Trust>(std::move(with_removed)));
    current_ = *std::move(loaded);
    KVORUM_LOG(*options_.logger, kInfo, "reloaded the changed TLS files", {"cert-file", options_.cert_file},
               {"key-file", options_.key_file}, {"trusted-ca-file", options_.trusted_ca_file},
               {"crl-file", options_.crl_file});
  } else {
    current_.is_outdated = true;
    KVORUM_LOG(*options_.logger, kWarn, "failed to read changed TLS files; still using the previous ones",
               {"error", loaded.status()});
  }
  return current_;
}

std::shared_ptr<const Trust> SslContext::RecentTrust(MonotonicTime now) const {
  {
    absl::MutexLock lock(&mutex_);
    if (now < next_trust_check_) return current_.trust;
    next_trust_check_ = now + std::chrono::seconds(1);
  }
  return Current().trust;
}

void SslContext::ConfirmRemoval(const std::shared_ptr<const Trust>& pending) const {
  absl::MutexLock lock(&mutex_);
  if (pending != nullptr && pending == current_.pending)
    current_.trust = std::exchange(current_.pending, nullptr);
}

std::shared_ptr<const Trust> PendingRemoval(const TlsContext& context) {
  return static_cast<const SslContext&>(context).PendingRemoval();
}

void ConfirmRemoval(const TlsContext& context, const std::shared_ptr<const Trust>& pending) {
  static_cast<const SslContext&>(context).ConfirmRemoval(pending);
}

std::string WhyRefused(const TlsContext& verifier, const TlsContext& presenter, const std::string& host) {
  return static_cast<const SslContext&>(verifier).Judge(static_cast<const SslContext&>(presenter), host).why;
}

absl::StatusOr<SslContext::Loaded> SslContext::Load() const {
  const bool server = side_ == Side::kServer;
  Loaded loaded;
  const auto trust = std::make_shared<Trust>();
  loaded.trust = trust;
  loaded.context.reset(SSL_CTX_new(server ? TLS_server_method() : TLS_client_method()), &SSL_CTX_free);
  SSL_CTX* const context = loaded.context.get();
  if (context == nullptr) {
    return absl::FailedPreconditionError(fmt::format(
        "tls: {}; check OpenSSL's configuration, which OPENSSL_CONF may name", LibraryErrorText()));
  }
  SSL_CTX_set_security_callback(context, &CheckSecurity);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                   SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  if (has_secret()) {
    UseSharedKeys(context, server, &keys_);
    return loaded;
  }
  if (server) EnableTickets(context);

  const bool verifies =
      server ? options_.client_cert_auth || !options_.trusted_ca_file.empty() : !options_.skip_verify;
  KVORUM_RETURN_IF_ERROR(SetVersions(context));
  KVORUM_RETURN_IF_ERROR(SetCiphers(context));
  KVORUM_RETURN_IF_ERROR(LoadCertificate(context));
  std::vector<CrlPtr> lists;
  if (!options_.crl_file.empty()) {
    KVORUM_ASSIGN_OR_RETURN(lists, ReadRevocationLists(options_.crl_file));
  }
  trust->revoked = SerialsOf(lists);
  KVORUM_RETURN_IF_ERROR(LoadCas(context, lists, *trust));
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, &chain);
  loaded.expiry.certificate = ExpiryOfChain(SSL_CTX_get0_certificate(context), chain);
  if (!options_.trusted_ca_file.empty()) {
    loaded.expiry.authority = ExpiryOfCas(context);
    loaded.expiry.issuer = ExpiryOfIssuer(context, chain);
  }
  SSL_CTX_set_cert_verify_callback(context, &Verify, nullptr);
  if (verifies) {
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | (server ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0), nullptr);
  }
  if (server) {
    SSL_CTX_set_alpn_select_cb(context, &ChooseProtocol, const_cast<SslContext*>(this));
  }
  return loaded;
}

absl::Status SslContext::SetVersions(SSL_CTX* context) const {
  const int min = VersionOf(options_.min_version);
  const int max = VersionOf(options_.max_version);
  for (const std::string* name : {&options_.min_version, &options_.max_version}) {
    if (VersionOf(*name) >= 0) continue;
    return absl::InvalidArgumentError(
        fmt::format("unexpected TLS version \"{}\" (must be one of: TLS1.2, TLS1.3)", *name));
  }
  if (max != 0 && min > max) {
    return absl::InvalidArgumentError(fmt::format("min version ({}) is greater than max version ({})",
                                                  options_.min_version, options_.max_version));
  }
  SSL_CTX_set_min_proto_version(context, min == 0 ? TLS1_2_VERSION : min);
  SSL_CTX_set_max_proto_version(context, max);
  return absl::OkStatus();
}

absl::Status SslContext::SetCiphers(SSL_CTX* context) const {
  PreferAes128(context);
  if (options_.cipher_suites.empty()) return absl::OkStatus();
  if (options_.min_version == "TLS1.3") {
    return absl::InvalidArgumentError("cipher suites cannot be configured when only TLS1.3 is enabled");
  }
  std::string list;
  for (const std::string& name : options_.cipher_suites) {
    if (LibraryNameOf(name).empty() && !IsLegacySuite(name)) {
      return absl::InvalidArgumentError(fmt::format("unexpected TLS cipher suite \"{}\"", name));
    }
    if (IsAvailable(name) && !IsOfTls13(name)) list += (list.empty() ? "" : ":") + LibraryNameOf(name);
  }
  if (std::ranges::none_of(options_.cipher_suites, IsAvailable)) {
    return absl::InvalidArgumentError(fmt::format("OpenSSL has none of the configured cipher suites: {}",
                                                  fmt::join(options_.cipher_suites, ", ")));
  }
  if (!list.empty()) {
    KVORUM_CHECK(SSL_CTX_set_cipher_list(context, list.c_str()) == 1, "OpenSSL: {}", LibraryErrorText());
  } else if (options_.max_version == "TLS1.2") {
    return absl::InvalidArgumentError("no cipher suite of TLS1.2 is configured");
  } else {
    SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  }
  return absl::OkStatus();
}

absl::Status SslContext::LoadCertificate(SSL_CTX* context) const {
  if (options_.cert_file.empty()) {
    if (side_ == Side::kClient && options_.key_file.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError(
        fmt::format("KeyFile and CertFile must both be present[key: {}, cert: {}]", options_.key_file,
                    options_.cert_file));
  }
  const std::string& key_file = options_.key_file.empty() ? options_.cert_file : options_.key_file;
  KVORUM_ASSIGN_OR_RETURN(const CertificateAndKey own,
                          ReadCertificateAndKey(options_.cert_file, key_file, *options_.logger));
  bool taken = SSL_CTX_use_certificate(context, own.chain.front().get()) == 1;
  for (size_t i = 1; taken && i < own.chain.size(); ++i) {
    taken = SSL_CTX_add1_chain_cert(context, own.chain[i].get()) == 1;
  }
  taken = taken && SSL_CTX_use_PrivateKey(context, own.key.get()) == 1;
  if (taken) return absl::OkStatus();
  return absl::InvalidArgumentError(fmt::format("tls: {} ({})", LibraryErrorText(), options_.cert_file));
}

absl::Status SslContext::LoadCas(SSL_CTX* context, const std::vector<CrlPtr>& lists, Trust& trust) const {
  if (options_.trusted_ca_file.empty()) {
    const bool wanted = side_ == Side::kServer ? options_.client_cert_auth : !options_.skip_verify;
    if (wanted) TrustSystemCas(context);
    ERR_clear_error();
    return absl::OkStatus();
  }
  KVORUM_ASSIGN_OR_RETURN(const std::vector<X509Ptr> cas,
                          ReadCas(options_.trusted_ca_file, *options_.logger));
  for (const X509Ptr& ca : cas) {
    if (IsRevokedByIssuer(ca.get(), lists)) {
      KVORUM_LOG(*options_.logger, kWarn, "not trusting a CA that its issuer has revoked",
                 {"trusted-ca-file", options_.trusted_ca_file},
                 {"common-name", PeerOf(ca.get()).common_name});
      continue;
    }
    trust.ca_keys.insert(KeyDigestOf(ca.get()));
    // Parses the extensions before threads share the CA. OpenSSL would otherwise publish them later, through
    // an atomic flag that ThreadSanitizer cannot see.
    X509_get_extension_flags(ca.get());
    ERR_clear_error();
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context), ca.get()) != 1 ||
        (side_ == Side::kServer && SSL_CTX_add_client_CA(context, ca.get()) != 1)) {
      return absl::InvalidArgumentError(
          fmt::format("x509: {} ({})", LibraryErrorText(), options_.trusted_ca_file));
    }
  }
  return absl::OkStatus();
}

Refusal SslContext::Judge(const SslContext& other, const std::string& host) const {
  if (side_ == Side::kServer ? !options_.client_cert_auth && options_.trusted_ca_file.empty()
                             : options_.skip_verify)
    return {};
  const Loaded presented = other.Current();
  X509* const leaf = SSL_CTX_get0_certificate(presented.context.get());
  if (leaf == nullptr) return {.error = X509_V_ERR_UNSPECIFIED, .why = "tls: there is no certificate"};
  STACK_OF(X509)* intermediates = nullptr;
  SSL_CTX_get0_chain_certs(presented.context.get(), &intermediates);
  const auto free_list = [](STACK_OF(X509) * list) { sk_X509_free(list); };
  const std::unique_ptr<STACK_OF(X509), decltype(free_list)> sent(sk_X509_dup(intermediates), free_list);
  sk_X509_unshift(sent.get(), leaf);
  Verification verification;
  const std::unique_ptr<SSL, FreeWith<SSL_free>> connection(NewConnection(host, {}, &verification));
  const std::unique_ptr<X509_STORE_CTX, FreeWith<X509_STORE_CTX_free>> store(X509_STORE_CTX_new());
  const int initialized = X509_STORE_CTX_init(
      store.get(), SSL_CTX_get_cert_store(SSL_get_SSL_CTX(connection.get())), leaf, sent.get());
  KVORUM_CHECK(initialized == 1, "OpenSSL: {}", LibraryErrorText());
  return VerifyPeer(store.get(), verification);
}

SSL* SslContext::NewConnection(const std::string& host, const std::vector<std::string>& protocols,
                               Verification* verification) const {
  const Loaded loaded = Current();
  SSL* ssl = SSL_new(loaded.context.get());
  KVORUM_CHECK(ssl != nullptr, "OpenSSL: {}", LibraryErrorText());
  SSL_set_ex_data(ssl, VerificationIndex(), verification);
  verification->options = &options_;
  verification->trust = loaded.trust;
  verification->of_client = side_ == Side::kServer;
  if (side_ == Side::kServer) {
    SSL_set_accept_state(ssl);
    return ssl;
  }
  SSL_set_connect_state(ssl);
  // Neither an address's zone nor a name's last dot is in a certificate.
  std::string& name = verification->host;
  name = options_.server_name.empty() ? host : options_.server_name;
  if (const size_t zone = name.find('%'); zone != std::string::npos) name.resize(zone);
  if (name.ends_with('.')) name.pop_back();
  if (!name.empty() && AddressBytes(name).empty()) SSL_set_tlsext_host_name(ssl, name.c_str());
  if (name.empty()) name = ".";  // matches no certificate, so the check is never skipped
  std::string wire = protocols_;
  if (!protocols.empty()) {
    absl::StatusOr<std::string> encoded = EncodeProtocols(protocols);
    KVORUM_CHECK(encoded.ok(), "{}", encoded.status().ToString());
    wire = *std::move(encoded);
  }
  if (!wire.empty()) {
    SSL_set_alpn_protos(ssl, reinterpret_cast<const unsigned char*>(wire.data()),
                        static_cast<unsigned>(wire.size()));
  }
  ERR_clear_error();
  return ssl;
}

}  // namespace kvorum::http
