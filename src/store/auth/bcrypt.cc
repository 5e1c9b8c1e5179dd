#include "store/auth/bcrypt.h"

#include <crypt.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>

#include <charconv>
#include <memory>

#include "base/check.h"

namespace kvorum::auth {
namespace {

constexpr size_t kHashLength = 60;
constexpr size_t kLetter = 2;  // offset of the variant letter

/// Calls the C library's bcrypt with the plain variant, 'b'. In that library, 'a' and 'y' differ only for
/// passwords that do not occur in practice. etcd treats all three alike.
std::optional<std::string> Crypt(const std::string& password, std::string setting) {
  if (password.contains('\0')) return std::nullopt;
  setting[kLetter] = 'b';
  const auto data = std::make_unique<crypt_data>();
  const char* hash = crypt_rn(password.c_str(), setting.c_str(), data.get(), sizeof(crypt_data));
  std::optional<std::string> result;
  if (hash != nullptr) result = hash;
  OPENSSL_cleanse(data.get(), sizeof(crypt_data));
  return result;
}

}  // namespace

std::optional<std::string> HashPassword(const std::string& password, int cost, const Salt& salt) {
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting{};
  KVORUM_CHECK(crypt_gensalt_rn("$2b$", static_cast<unsigned long>(cost), salt.data(), salt.size(),
                                setting.data(), setting.size()) != nullptr,
               "the C library has no bcrypt");
  std::optional<std::string> hash = Crypt(password, setting.data());
  if (hash) (*hash)[kLetter] = 'a';
  return hash;
}

std::optional<std::string> HashPassword(const std::string& password, int cost) {
  Salt salt;
  KVORUM_CHECK(RAND_bytes(reinterpret_cast<unsigned char*>(salt.data()), salt.size()) == 1,
               "no random numbers");
  return HashPassword(password, cost, salt);
}

std::optional<int> CostOf(std::string_view hash) {
  constexpr std::string_view kAlphabet = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
  constexpr size_t kSalt = 7;  // offset of the salt
  if (hash.size() != kHashLength || !hash.starts_with("$2") || hash[3] != '$' || hash[kSalt - 1] != '$' ||
      hash.find_first_not_of(kAlphabet, kSalt) != std::string_view::npos) {
    return std::nullopt;
  }
  int cost = 0;
  const char* const end = hash.data() + kSalt - 1;
  if (std::from_chars(end - 2, end, cost).ptr != end || cost < 4 || cost > 31) return std::nullopt;
  return cost;
}

bool PasswordMatches(const std::string& password, const std::string& hash) {
  if (!CostOf(hash)) return false;
  std::optional<std::string> computed = Crypt(password, hash);
  if (!computed || computed->size() != kHashLength) return false;
  (*computed)[kLetter] = hash[kLetter];
  return CRYPTO_memcmp(computed->data(), hash.data(), kHashLength) == 0;
}

}  // namespace kvorum::auth
