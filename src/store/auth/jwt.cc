#include "store/auth/jwt.h"

#include <openssl/crypto.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/escaping.h"
#include "absl/synchronization/mutex.h"
#include "base/free_with.h"
#include "base/status.h"
#include "boost/json.hpp"
#include "store/auth/errors.h"

namespace kvorum::auth {
namespace {

using KeyPtr = std::unique_ptr<EVP_PKEY, FreeWith<EVP_PKEY_free>>;
using BioPtr = std::unique_ptr<BIO, FreeWith<BIO_free>>;
using DigestPtr = std::unique_ptr<EVP_MD_CTX, FreeWith<EVP_MD_CTX_free>>;
using SignaturePtr = std::unique_ptr<ECDSA_SIG, FreeWith<ECDSA_SIG_free>>;

enum class Family : uint8_t { kHmac, kRsa, kRsaPss, kEcdsa, kEd25519 };

struct Method {
  std::string_view name;
  const EVP_MD* (*digest)();
  int curve_bits;  ///< of an elliptic curve
  Family family;
};

constexpr Method kMethods[] = {
    {"HS256", EVP_sha256, 0, Family::kHmac},     {"HS384", EVP_sha384, 0, Family::kHmac},
    {"HS512", EVP_sha512, 0, Family::kHmac},     {"RS256", EVP_sha256, 0, Family::kRsa},
    {"RS384", EVP_sha384, 0, Family::kRsa},      {"RS512", EVP_sha512, 0, Family::kRsa},
    {"PS256", EVP_sha256, 0, Family::kRsaPss},   {"PS384", EVP_sha384, 0, Family::kRsaPss},
    {"PS512", EVP_sha512, 0, Family::kRsaPss},   {"ES256", EVP_sha256, 256, Family::kEcdsa},
    {"ES384", EVP_sha384, 384, Family::kEcdsa},  {"ES512", EVP_sha512, 521, Family::kEcdsa},
    {"EdDSA", EVP_md_null, 0, Family::kEd25519},
};

std::string Encode(std::string_view bytes) {
  return absl::WebSafeBase64Escape(absl::string_view(bytes.data(), bytes.size()));
}

std::optional<std::string> Decode(std::string_view text) {
  std::string bytes;
  if (!absl::WebSafeBase64Unescape(absl::string_view(text.data(), text.size()), &bytes)) return std::nullopt;
  return bytes;
}

boost::json::string_view Text(std::string_view text) { return {text.data(), text.size()}; }

BioPtr Memory(const std::string& text) {
  return BioPtr(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

KeyPtr ReadPrivateKey(const std::string& pem) {
  return KeyPtr(PEM_read_bio_PrivateKey(Memory(pem).get(), nullptr, nullptr, nullptr));
}

/// `pem` holds a public key or a certificate.
KeyPtr ReadPublicKey(const std::string& pem) {
  if (KeyPtr key(PEM_read_bio_PUBKEY(Memory(pem).get(), nullptr, nullptr, nullptr)); key != nullptr)
    return key;
  const std::unique_ptr<X509, FreeWith<X509_free>> certificate(
      PEM_read_bio_X509(Memory(pem).get(), nullptr, nullptr, nullptr));
  return KeyPtr(certificate == nullptr ? nullptr : X509_get_pubkey(certificate.get()));
}

bool IsFor(const Method& method, const EVP_PKEY* key) {
  switch (method.family) {
    case Family::kRsa:
    case Family::kRsaPss:
      return EVP_PKEY_get_base_id(key) == EVP_PKEY_RSA;
    case Family::kEcdsa:
      return EVP_PKEY_get_base_id(key) == EVP_PKEY_EC && EVP_PKEY_get_bits(key) == method.curve_bits;
    case Family::kEd25519:
      return EVP_PKEY_get_base_id(key) == EVP_PKEY_ED25519;
    case Family::kHmac:
      break;
  }
  return false;
}

absl::Status BadOptions(std::string_view why) {
  return absl::InvalidArgumentError(fmt::format("auth: invalid auth options: {}", why));
}

/// An ECDSA signature is two numbers of a fixed length here, and an ASN.1 sequence for OpenSSL.
std::optional<std::string> RawFromDer(const std::string& der, int curve_bits) {
  const auto* at = reinterpret_cast<const unsigned char*>(der.data());
  const SignaturePtr signature(d2i_ECDSA_SIG(nullptr, &at, static_cast<long>(der.size())));
  const int half = (curve_bits + 7) / 8;
  std::string raw(2 * static_cast<size_t>(half), '\0');
  auto* out = reinterpret_cast<unsigned char*>(raw.data());
  if (signature == nullptr || BN_bn2binpad(ECDSA_SIG_get0_r(signature.get()), out, half) != half ||
      BN_bn2binpad(ECDSA_SIG_get0_s(signature.get()), out + half, half) != half) {
    return std::nullopt;
  }
  return raw;
}

std::optional<std::string> DerFromRaw(const std::string& raw, int curve_bits) {
  const int half = (curve_bits + 7) / 8;
  if (raw.size() != 2 * static_cast<size_t>(half)) return std::nullopt;
  const auto* in = reinterpret_cast<const unsigned char*>(raw.data());
  const SignaturePtr signature(ECDSA_SIG_new());
  BIGNUM* r = BN_bin2bn(in, half, nullptr);
  BIGNUM* s = BN_bin2bn(in + half, half, nullptr);
  if (signature == nullptr || ECDSA_SIG_set0(signature.get(), r, s) != 1) {
    BN_free(r);
    BN_free(s);
    return std::nullopt;
  }
  unsigned char* der = nullptr;
  const int size = i2d_ECDSA_SIG(signature.get(), &der);
  if (size <= 0) return std::nullopt;
  std::string text(reinterpret_cast<char*>(der), static_cast<size_t>(size));
  OPENSSL_free(der);
  return text;
}

}  // namespace

/// The key of one method: makes and checks signatures.
class JwtTokens::Key {
 public:
  static absl::StatusOr<std::unique_ptr<Key>> Create(const Options& options) {
    const auto* const method =
        std::find_if(std::begin(kMethods), std::end(kMethods),
                     [&options](const Method& each) { return each.name == options.sign_method; });
    if (method == std::end(kMethods)) {
      return absl::InvalidArgumentError(
          fmt::format("auth: invalid auth signature method \"{}\"", options.sign_method));
    }
    auto key = std::unique_ptr<Key>(new Key(*method));
    if (method->family == Family::kHmac) {
      if (options.private_key.empty()) return absl::InvalidArgumentError("auth: missing key data");
      key->secret_ = options.private_key;
      return key;
    }
    if (!options.private_key.empty()) {
      key->private_ = ReadPrivateKey(options.private_key);
      if (key->private_ == nullptr || !IsFor(*method, key->private_.get())) {
        return BadOptions(fmt::format("priv-key has no private key for {}", method->name));
      }
    }
    if (!options.public_key.empty()) {
      key->public_ = ReadPublicKey(options.public_key);
      if (key->public_ == nullptr || !IsFor(*method, key->public_.get())) {
        return BadOptions(fmt::format("pub-key has no public key for {}", method->name));
      }
    }
    if (key->private_ == nullptr && key->public_ == nullptr) {
      return absl::InvalidArgumentError("auth: missing key data");
    }
    if (key->private_ != nullptr && key->public_ != nullptr &&
        EVP_PKEY_eq(key->private_.get(), key->public_.get()) != 1) {
      return absl::InvalidArgumentError("auth: public and private keys don't match");
    }
    return key;
  }

  std::string_view method() const { return method_.name; }
  bool verify_only() const { return secret_.empty() && private_ == nullptr; }

  std::optional<std::string> Sign(std::string_view text) const {
    if (method_.family == Family::kHmac) return Mac(text);
    const DigestPtr context(EVP_MD_CTX_new());
    EVP_PKEY_CTX* options = nullptr;  // owned by `context`
    size_t size = 0;
    const auto* in = reinterpret_cast<const unsigned char*>(text.data());
    if (EVP_DigestSignInit(context.get(), &options, Digest(), nullptr, private_.get()) != 1 ||
        !SetPadding(options, RSA_PSS_SALTLEN_DIGEST) ||
        EVP_DigestSign(context.get(), nullptr, &size, in, text.size()) != 1) {
      return std::nullopt;
    }
    std::string signature(size, '\0');
    auto* out = reinterpret_cast<unsigned char*>(signature.data());
    if (EVP_DigestSign(context.get(), out, &size, in, text.size()) != 1) return std::nullopt;
    signature.resize(size);
    return method_.family == Family::kEcdsa ? RawFromDer(signature, method_.curve_bits) : signature;
  }

  bool Verify(std::string_view text, std::string signature) const {
    if (method_.family == Family::kHmac) {
      const std::optional<std::string> expected = Mac(text);
      return expected && expected->size() == signature.size() &&
             CRYPTO_memcmp(expected->data(), signature.data(), signature.size()) == 0;
    }
    if (method_.family == Family::kEcdsa) {
      std::optional<std::string> der = DerFromRaw(signature, method_.curve_bits);
      if (!der) return false;
      signature = *std::move(der);
    }
    const DigestPtr context(EVP_MD_CTX_new());
    EVP_PKEY_CTX* options = nullptr;  // owned by `context`
    EVP_PKEY* const key = private_ != nullptr ? private_.get() : public_.get();
    return EVP_DigestVerifyInit(context.get(), &options, Digest(), nullptr, key) == 1 &&
           SetPadding(options, RSA_PSS_SALTLEN_AUTO) &&
           EVP_DigestVerify(context.get(), reinterpret_cast<const unsigned char*>(signature.data()),
                            signature.size(), reinterpret_cast<const unsigned char*>(text.data()),
                            text.size()) == 1;
  }

 private:
  explicit Key(const Method& method) : method_(method) {}

  /// Null for Ed25519, which has a built-in digest.
  const EVP_MD* Digest() const { return method_.family == Family::kEd25519 ? nullptr : method_.digest(); }

  bool SetPadding(EVP_PKEY_CTX* options, int salt_length) const {
    return method_.family != Family::kRsaPss ||
           (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) > 0 &&
            EVP_PKEY_CTX_set_rsa_pss_saltlen(options, salt_length) > 0);
  }

  std::optional<std::string> Mac(std::string_view text) const {
    std::string mac(EVP_MAX_MD_SIZE, '\0');
    unsigned int size = 0;
    if (HMAC(method_.digest(), secret_.data(), static_cast<int>(secret_.size()),
             reinterpret_cast<const unsigned char*>(text.data()), text.size(),
             reinterpret_cast<unsigned char*>(mac.data()), &size) == nullptr) {
      return std::nullopt;
    }
    mac.resize(size);
    return mac;
  }

  const Method& method_;
  std::string secret_;
  KeyPtr private_;
  KeyPtr public_;
};

struct JwtTokens::Claims {
  Identity identity;
  WallTime end = WallTime::max();
};

/// Two generations. When full, the newer generation replaces the older.
struct JwtTokens::Cache {
  static constexpr size_t kMaxPerGeneration = 4096;

  absl::Mutex mutex;
  absl::flat_hash_map<std::string, Claims> newer ABSL_GUARDED_BY(mutex);
  absl::flat_hash_map<std::string, Claims> older ABSL_GUARDED_BY(mutex);
};

absl::StatusOr<std::unique_ptr<JwtTokens>> JwtTokens::Create(const Options& options, const Clock* clock) {
  KVORUM_ASSIGN_OR_RETURN(std::unique_ptr<Key> key, Key::Create(options));
  return std::unique_ptr<JwtTokens>(new JwtTokens(std::move(key), options.ttl, clock));
}

JwtTokens::JwtTokens(std::unique_ptr<Key> key, std::chrono::nanoseconds ttl, const Clock* clock)
    : key_(std::move(key)), ttl_(ttl), clock_(*clock), cache_(std::make_unique<Cache>()) {}
JwtTokens::~JwtTokens() = default;

absl::StatusOr<std::string> JwtTokens::Make(std::string_view user, uint64_t revision) const {
  if (key_->verify_only()) return VerifyOnlyError();
  const auto end =
      std::chrono::duration_cast<std::chrono::seconds>((clock_.WallNow() + ttl_).time_since_epoch());
  const boost::json::object head = {{"alg", Text(key_->method())}, {"typ", "JWT"}};
  const boost::json::object claims = {{"exp", end.count()}, {"revision", revision}, {"username", Text(user)}};
  std::string token = Encode(boost::json::serialize(head)) + "." + Encode(boost::json::serialize(claims));
  const std::optional<std::string> signature = key_->Sign(token);
  if (!signature) return absl::InternalError("auth: a token could not be signed");
  token += "." + Encode(*signature);
  return token;
}

std::optional<JwtTokens::Claims> JwtTokens::Verify(std::string_view token) const {
  const size_t first = token.find('.');
  const size_t last = token.rfind('.');
  if (first == std::string_view::npos || token.find('.', first + 1) != last) return std::nullopt;
  const std::optional<std::string> head = Decode(token.substr(0, first));
  const std::optional<std::string> body = Decode(token.substr(first + 1, last - first - 1));
  const std::optional<std::string> signature = Decode(token.substr(last + 1));
  if (!head || !body || !signature) return std::nullopt;

  boost::system::error_code error;
  const boost::json::value parsed_head = boost::json::parse(*head, error);
  // Accept only the configured algorithm, and never "none".
  const auto* const fields = error ? nullptr : parsed_head.if_object();
  const auto* const alg = fields == nullptr ? nullptr : fields->if_contains("alg");
  if (alg == nullptr || !alg->is_string() || std::string_view(alg->as_string()) != key_->method()) {
    return std::nullopt;
  }
  if (!key_->Verify(token.substr(0, last), *signature)) return std::nullopt;

  const boost::json::value parsed_body = boost::json::parse(*body, error);
  const auto* const claims = error ? nullptr : parsed_body.if_object();
  if (claims == nullptr) return std::nullopt;
  const auto number = [claims](std::string_view name) -> std::optional<double> {
    const auto* const value = claims->if_contains({name.data(), name.size()});
    if (value == nullptr || !value->is_number()) return std::nullopt;
    return value->to_number<double>();
  };
  const auto* const user = claims->if_contains("username");
  const std::optional<double> revision = number("revision");
  constexpr double kMaxRevision = 9.0e15;  // a double holds exact integers up to here
  if (user == nullptr || !user->is_string() || !revision || !(*revision >= 0 && *revision < kMaxRevision)) {
    return std::nullopt;
  }
  Claims found{
      .identity = {.user = std::string(user->as_string()), .revision = static_cast<uint64_t>(*revision)}};
  const auto time = [](double seconds) {
    constexpr double kMaxSeconds = 9.0e9;  // the range of WallTime
    return WallTime(std::chrono::duration_cast<std::chrono::nanoseconds>(
        std::chrono::duration<double>(std::clamp(seconds, 0.0, kMaxSeconds))));
  };
  if (claims->contains("nbf")) {
    const std::optional<double> begin = number("nbf");
    if (!begin || clock_.WallNow() < time(*begin)) return std::nullopt;
  }
  if (claims->contains("exp")) {
    const std::optional<double> end = number("exp");
    if (!end) return std::nullopt;
    found.end = time(*end);
  }
  return found;
}

std::optional<Identity> JwtTokens::Find(std::string_view token) {
  const WallTime now = clock_.WallNow();
  const absl::string_view key(token.data(), token.size());
  {
    absl::ReaderMutexLock lock(&cache_->mutex);
    for (const auto* half : {&cache_->newer, &cache_->older}) {
      const auto known = half->find(key);
      if (known == half->end()) continue;
      return known->second.end > now ? std::optional(known->second.identity) : std::nullopt;
    }
  }
  std::optional<Claims> claims = Verify(token);
  if (!claims || claims->end <= now) return std::nullopt;
  absl::MutexLock lock(&cache_->mutex);
  if (cache_->newer.size() >= Cache::kMaxPerGeneration) cache_->older = std::exchange(cache_->newer, {});
  cache_->newer.emplace(token, *claims);
  return std::move(claims->identity);
}

}  // namespace kvorum::auth
