#include "store/auth/jwt.h"

#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "store/auth/errors.h"

namespace kvorum::auth {
namespace {

using ::testing::HasSubstr;

class FixedClock final : public Clock {
 public:
  MonotonicTime Now() const override { return {}; }
  WallTime WallNow() const override { return wall; }
  WallTime wall = WallTime(std::chrono::seconds(1'800'000'000));
};

struct KeyPair {
  std::string private_key;
  std::string public_key;
};

template <typename Write>
std::string Pem(Write write) {
  BIO* const bio = BIO_new(BIO_s_mem());
  write(bio);
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio, &data);
  std::string pem(data, static_cast<size_t>(size));
  BIO_free(bio);
  return pem;
}

/// Generates a key pair for a signing method, or a secret for the HS methods.
KeyPair KeyFor(std::string_view method) {
  if (method.starts_with("HS")) return {.private_key = "secret", .public_key = ""};
  EVP_PKEY* const key = method == "EdDSA"   ? EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519")
                        : method == "ES256" ? EVP_EC_gen("P-256")
                        : method == "ES384" ? EVP_EC_gen("P-384")
                        : method == "ES512" ? EVP_EC_gen("P-521")
                                            : EVP_RSA_gen(2048);
  KeyPair pair{.private_key = Pem([key](BIO* bio) {
                 PEM_write_bio_PrivateKey(bio, key, nullptr, nullptr, 0, nullptr, nullptr);
               }),
               .public_key = Pem([key](BIO* bio) { PEM_write_bio_PUBKEY(bio, key); })};
  EVP_PKEY_free(key);
  return pair;
}

std::unique_ptr<JwtTokens> Tokens(std::string_view method, const KeyPair& key, const Clock& clock) {
  auto tokens = JwtTokens::Create(
      {.sign_method = std::string(method), .public_key = key.public_key, .private_key = key.private_key},
      &clock);
  EXPECT_TRUE(tokens.ok()) << method << ": " << tokens.status();
  return *std::move(tokens);
}

TEST(JwtTokens, OfEveryMethodNameTheirUserUntilTheirTimeIsOver) {
  for (const char* method : {"HS256", "HS384", "HS512", "RS256", "RS384", "RS512", "PS256", "PS384", "PS512",
                             "ES256", "ES384", "ES512", "EdDSA"}) {
    FixedClock clock;
    const KeyPair key = KeyFor(method);
    const auto makes = Tokens(method, key, clock);
    const std::string token = makes->Make("älice \"x\"", 7).value();
    // Another member, which has the public key alone.
    const bool symmetric = key.public_key.empty();
    const auto verifies =
        symmetric ? Tokens(method, key, clock) : Tokens(method, {"", key.public_key}, clock);
    for (int times = 0; times < 2; ++times) {  // the second lookup hits the cache
      const std::optional<Identity> identity = verifies->Find(token);
      ASSERT_TRUE(identity) << method;
      EXPECT_EQ(identity->user, "älice \"x\"");
      EXPECT_EQ(identity->revision, 7u);
    }
    if (!symmetric) {
      EXPECT_EQ(verifies->Make("a", 1).status(), VerifyOnlyError());
    }

    std::string forged = token;
    forged[token.find('.') + 5] ^= 1;
    EXPECT_FALSE(verifies->Find(forged)) << method;
    EXPECT_FALSE(Tokens(method, method[0] == 'H' ? KeyPair{"other", ""} : KeyFor(method), clock)->Find(token))
        << method;
    clock.wall += std::chrono::minutes(5);
    EXPECT_FALSE(verifies->Find(token)) << method;
  }
}

TEST(JwtTokens, KnowWhatOthersMade) {
  FixedClock clock;
  const auto tokens = Tokens("HS256", {"secret\n", ""}, clock);
  const auto identity = tokens->Find(
      "eyJhbGciOiAiSFMyNTYiLCAidHlwIjogIkpXVCJ9."
      "eyJleHAiOiA0MTAyNDQ0ODAwLCAicmV2aXNpb24iOiA3LCAidXNlcm5hbWUiOiAiYWxpY2UifQ.1wOonMi836kFtZynvh_"
      "tE6iUzjUr1t8p0KFQ-2UdQMQ");
  ASSERT_TRUE(identity);
  EXPECT_EQ(identity->user, "alice");
  EXPECT_EQ(identity->revision, 7u);
}

TEST(JwtTokens, AreNotTakenInOtherForms) {
  FixedClock clock;
  const auto tokens = Tokens("HS256", {"secret", ""}, clock);
  const std::string token = tokens->Make("a", 1).value();
  const std::string body = token.substr(token.find('.') + 1);
  for (const std::string& odd : {std::string(), std::string("."), std::string(".."), token + ".x", body,
                                 // {"alg":"none"}
                                 "eyJhbGciOiJub25lIn0." + body.substr(0, body.find('.')) + ".",
                                 // {"alg":"HS512"}
                                 "eyJhbGciOiJIUzUxMiJ9." + body}) {
    EXPECT_FALSE(tokens->Find(odd)) << odd;
  }
}

TEST(JwtTokens, WantKeysThatFit) {
  FixedClock clock;
  const KeyPair rsa = KeyFor("RS256");
  const KeyPair curve = KeyFor("ES256");
  const std::tuple<JwtTokens::Options, const char*> cases[] = {
      {{.sign_method = "RS257", .public_key = rsa.public_key}, "auth: invalid auth signature method"},
      {{.sign_method = "", .public_key = rsa.public_key}, "auth: invalid auth signature method"},
      {{.sign_method = "RS256"}, "auth: missing key data"},
      {{.sign_method = "HS256", .public_key = "x"}, "auth: missing key data"},
      {{.sign_method = "RS256", .public_key = curve.public_key}, "pub-key has no public key for RS256"},
      {{.sign_method = "ES384", .private_key = curve.private_key}, "priv-key has no private key for ES384"},
      {{.sign_method = "ES256", .private_key = "nonsense"}, "priv-key has no private key for ES256"},
      {{.sign_method = "RS256", .public_key = KeyFor("RS256").public_key, .private_key = rsa.private_key},
       "auth: public and private keys don't match"},
  };
  for (const auto& [options, text] : cases) {
    EXPECT_THAT(JwtTokens::Create(options, &clock).status().ToString(), HasSubstr(text));
  }
}

}  // namespace
}  // namespace kvorum::auth
