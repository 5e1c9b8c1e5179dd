#include "operations/archive/format/redaction.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>

#include "absl/strings/escaping.h"
#include "base/crc32c.h"
#include "base/wire.h"
#include "fmt/format.h"
#include "store/apply/entry_view.h"
#include "store/auth/bcrypt.h"

namespace kvorum::archive {
namespace {

using apply::RequestKind;

// Fields of the three requests that can have credentials.
constexpr uint32_t kNameField = 1;
constexpr uint32_t kPasswordField = 2;
constexpr uint32_t kTokenField = 3;
constexpr uint32_t kChangedHashField = 3;
constexpr uint32_t kAddedHashField = 4;
/// As for a plain password that a member applies.
constexpr int kBcryptCost = 10;

/// Dashes, and four bytes that give the text the length and CRC-32C of `token`. That checksum reveals 32 of a
/// token's 91 random bits, and the rest can be tested only against a running member.
std::string BlankWithSameCrc(std::string_view token) {
  constexpr uint32_t kPolynomial = 0x82f63b78;
  if (token.size() < sizeof(uint32_t)) return std::string(token);
  std::string blank(token.size() - sizeof(uint32_t), '-');
  uint32_t state = ~Crc32c(0, token);
  for (int bit = 0; bit < 32; ++bit) state = (state >> 31) != 0 ? (state ^ kPolynomial) << 1 | 1 : state << 1;
  state ^= ~Crc32c(0, blank);
  for (int shift = 0; shift < 32; shift += 8) blank.push_back(static_cast<char>(state >> shift));
  return blank;
}

/// The salt comes from the request's unique ID, so that all members compute the same hash.
std::string HashField(const apply::EntryView& entry, std::string_view user, std::string_view password) {
  const std::string unique = fmt::format("{}/{}", entry.id.value(), user);
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(unique.data()), unique.size(), digest.data());
  auth::Salt salt;
  std::copy_n(digest.begin(), salt.size(), salt.begin());
  const std::optional<std::string> hash = auth::HashPassword(std::string(password), kBcryptCost, salt);
  // Members refuse a password that cannot be hashed, and refuse invalid base64 in the same way.
  return hash ? absl::Base64Escape(*hash) : "*";
}

/// `message`, with `body` as the content of the field at `old_body`, which must point into `message`.
std::string WithBody(std::string_view message, std::string_view old_body, std::string_view body) {
  std::string result;
  wire::Reader reader(message);
  std::string_view rest = message;
  for (wire::Field field; reader.Next(&field); rest = reader.rest()) {
    if (field.type == wire::Type::kLength && field.bytes.data() == old_body.data()) {
      wire::AppendBytes(result, field.number, body);
    } else {
      result += rest.substr(0, rest.size() - reader.rest().size());
    }
  }
  return result;
}

}  // namespace

std::optional<std::string> Redacted(raft::EntryType type, std::string_view data) {
  const std::optional<apply::EntryView> entry =
      type == raft::EntryType::kNormal ? apply::ParseEntry(data) : std::nullopt;
  if (!entry) return std::nullopt;
  const auto kind = static_cast<RequestKind>(entry->kind);
  const bool is_login = kind == RequestKind::kAuthenticate;
  if (!is_login && kind != RequestKind::kAuthUserAdd && kind != RequestKind::kAuthUserChangePassword)
    return std::nullopt;
  const std::optional<apply::AuthFields> fields = apply::ParseAuthRequest(entry->body);
  if (!fields) return std::nullopt;
  const auto text = [&fields](uint32_t number) { return (*fields)[number].value_or(""); };
  const std::string_view token = is_login ? text(kTokenField) : "";
  const std::string_view password = text(kPasswordField);
  if (password.empty()) {
    if (token.empty()) return std::nullopt;
    return std::string(data).replace(static_cast<size_t>(token.data() - data.data()), token.size(),
                                     BlankWithSameCrc(token));
  }
  // Early releases of etcd 3.4 also wrote the password of a login, which nobody reads.
  const uint32_t secret_field = is_login                            ? kTokenField
                                : kind == RequestKind::kAuthUserAdd ? kAddedHashField
                                                                    : kChangedHashField;
  std::string secret = is_login ? BlankWithSameCrc(token) : std::string(text(secret_field));
  if (!is_login && secret.empty()) secret = HashField(*entry, text(kNameField), password);
  std::string body;
  for (uint32_t number = 1; number < fields->size(); ++number) {
    if (number == secret_field) {
      wire::AppendBytes(body, number, secret);
    } else if (number != kPasswordField && (*fields)[number]) {
      wire::AppendBytes(body, number, text(number));
    }
  }
  return WithBody(data, entry->body, body);
}

}  // namespace kvorum::archive
