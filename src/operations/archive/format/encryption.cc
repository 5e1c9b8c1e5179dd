#include "operations/archive/format/encryption.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "base/crc32c.h"
#include "base/status.h"
#include "base/text.h"
#include "fmt/format.h"
#include "operations/archive/format/pack.h"
#include "operations/archive/target/target.h"

namespace kvorum::archive {
namespace {

constexpr size_t kMinKeyCharacters = 32;
constexpr size_t kMaxKeyFileBytes = size_t{64} << 10;
constexpr size_t kIdBytes = 8;
constexpr size_t kSaltBytes = 32;
constexpr size_t kChecksumDigits = 8;
constexpr size_t kHeadBytes = kEncryptedMagic.size() + kIdBytes + kSaltBytes + kChecksumDigits;
constexpr int kTagBytes = 16;
constexpr std::string_view kKeyAdvice = "generate a key with: openssl rand -hex 32";

const unsigned char* Raw(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}
unsigned char* Raw(std::string* bytes, size_t at = 0) {
  return reinterpret_cast<unsigned char*>(bytes->data() + at);
}

std::string Hmac(std::string_view key, std::string_view message) {
  std::string mac(EVP_MAX_MD_SIZE, '\0');
  unsigned size = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), Raw(message), message.size(), Raw(&mac),
       &size);
  mac.resize(size);
  return mac;
}

std::string IdOf(std::string_view key) { return Hmac(key, "id").substr(0, kIdBytes); }

/// Appends a checksum, so that a corrupt header is not mistaken for an unknown key.
std::string WithChecksum(std::string_view head) { return fmt::format("{}{:08x}", head, Crc32c(0, head)); }

enum class Direction : uint8_t { kDecrypt, kEncrypt };

/// AES-256-GCM from `in` to `out`. The salt in `head` makes a key for this object alone, so the nonce is 0.
bool Run(Direction direction, std::string_view key, std::string_view head, std::string_view name,
         std::string_view in, unsigned char* out, unsigned char* tag) {
  const std::string own_key = Hmac(key, head);
  const std::array<unsigned char, 12> nonce{};
  const std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> owner(EVP_CIPHER_CTX_new(),
                                                                         &EVP_CIPHER_CTX_free);
  EVP_CIPHER_CTX* const cipher = owner.get();
  const bool encrypts = direction == Direction::kEncrypt;
  int size = 0;
  return cipher != nullptr && own_key.size() == 32 && in.size() <= INT_MAX &&
         EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), nullptr, Raw(own_key), nonce.data(),
                           encrypts ? 1 : 0) == 1 &&
         EVP_CipherUpdate(cipher, nullptr, &size, Raw(name), static_cast<int>(name.size())) == 1 &&
         EVP_CipherUpdate(cipher, out, &size, Raw(in), static_cast<int>(in.size())) == 1 &&
         (encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, kTagBytes, tag) == 1) &&
         EVP_CipherFinal_ex(cipher, out + in.size(), &size) == 1 &&
         (!encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, kTagBytes, tag) == 1);
}

class EncryptedTarget final : public Target {
 public:
  EncryptedTarget(std::unique_ptr<Target> inner, std::string key_file, Env* env)
      : inner_(std::move(inner)), key_file_(std::move(key_file)), env_(*env) {}

  absl::Status LoadKeys() {
    KVORUM_ASSIGN_OR_RETURN(std::vector<std::string> keys, ReadKeys(env_, key_file_, "--archive-key-file"));
    // Fail once if the key in use was removed. The writer then checks again what it can read, before it
    // writes objects that no other member could read.
    const bool has_lost_key = !keys_.empty() && !std::ranges::contains(keys, keys_.front());
    keys_ = std::move(keys);
    if (!has_lost_key) return absl::OkStatus();
    return absl::UnavailableError(
        fmt::format("the key in use was removed from --archive-key-file {}", key_file_));
  }

  absl::StatusOr<std::vector<Object>> List(const std::string& prefix) override {
    return inner_->List(prefix);
  }
  absl::StatusOr<std::string> Read(const std::string& name) override {
    KVORUM_RETURN_IF_ERROR(LoadKeys());
    KVORUM_ASSIGN_OR_RETURN(const std::string object, inner_->Read(name));
    return Decrypt(keys_, name, object);
  }
  absl::Status Write(const std::string& name, std::string_view content) override {
    KVORUM_RETURN_IF_ERROR(LoadKeys());
    KVORUM_ASSIGN_OR_RETURN(const std::string object, Encrypt(keys_.front(), name, content));
    return inner_->Write(name, object);
  }
  absl::Status Remove(const std::string& name) override { return inner_->Remove(name); }
  void GiveUpAfter(std::chrono::nanoseconds time) override { inner_->GiveUpAfter(time); }
  Target& WithoutKeys() override { return *inner_; }

 private:
  const std::unique_ptr<Target> inner_;
  const std::string key_file_;
  Env& env_;
  std::vector<std::string> keys_;
};

}  // namespace

absl::StatusOr<std::vector<std::string>> ParseKeys(std::string_view content) {
  if (content.size() > kMaxKeyFileBytes) return absl::InvalidArgumentError("the file is larger than 64 KiB");
  KVORUM_ASSIGN_OR_RETURN(const std::string_view text, DecodeText(content));
  std::vector<std::string> keys;
  const std::vector<std::string> lines = absl::StrSplit(std::string(text), '\n');
  for (size_t i = 0; i < lines.size(); ++i) {
    for (std::string key : std::vector<std::string>(absl::StrSplit(lines[i], '\r'))) {
      absl::StripAsciiWhitespace(&key);
      if (key.empty() || key.starts_with('#')) continue;
      if (key.size() < kMinKeyCharacters || !std::ranges::all_of(key, absl::ascii_isgraph)) {
        return absl::InvalidArgumentError(fmt::format(
            "line {} is not a valid key: a key has at least {} printable ASCII characters and no spaces; {}",
            i + 1, kMinKeyCharacters, kKeyAdvice));
      }
      if (std::ranges::all_of(key, absl::ascii_isxdigit)) absl::AsciiStrToLower(&key);
      keys.push_back(std::move(key));
    }
  }
  if (keys.empty())
    return absl::InvalidArgumentError(fmt::format("the file contains no key; {}", kKeyAdvice));
  return keys;
}

absl::StatusOr<std::vector<std::string>> ReadKeys(Env& env, const std::string& path, std::string_view flag) {
  std::string content;
  // Read by offset, not as a stream, because the file is read repeatedly.
  const absl::Status read = env.ReadRange(path, 0, kMaxKeyFileBytes + 1, &content);
  absl::StatusOr<std::vector<std::string>> keys = read.ok() ? ParseKeys(content) : read;
  if (keys.ok()) return keys;
  return absl::InvalidArgumentError(fmt::format("{} {}: {}", flag, path, keys.status()));
}

absl::StatusOr<std::string> Encrypt(std::string_view key, std::string_view name, std::string_view content) {
  std::string salt(kSaltBytes, '\0');
  if (RAND_bytes(Raw(&salt), kSaltBytes) != 1)
    return absl::InternalError("OpenSSL failed to generate random bytes");
  const std::string head = WithChecksum(fmt::format("{}{}{}", kEncryptedMagic, IdOf(key), salt));
  std::string object = head;
  object.resize(kHeadBytes + content.size() + kTagBytes);
  if (!Run(Direction::kEncrypt, key, head, name, content, Raw(&object, kHeadBytes),
           Raw(&object, kHeadBytes + content.size())))
    return absl::InternalError("OpenSSL failed to encrypt with AES-256-GCM");
  return object;
}

absl::StatusOr<std::string> Decrypt(std::span<const std::string> keys, std::string_view name,
                                    std::string_view object) {
  if (UnpackHead(object).ok()) {
    return ForeignError(fmt::format(
        "{} is not encrypted: if that is expected, read the archive without --archive-key-file", name));
  }
  const std::string_view head = object.substr(0, kHeadBytes);
  absl::Status corrupt = absl::DataLossError("an archive object is corrupt, or was modified or renamed");
  if (object.size() < kHeadBytes + kTagBytes ||
      head != WithChecksum(head.substr(0, kHeadBytes - kChecksumDigits)))
    return corrupt;
  const std::string id(head.substr(kEncryptedMagic.size(), kIdBytes));
  const auto key = std::ranges::find(keys, id, &IdOf);
  if (key == keys.end()) {
    return LacksKeyError(fmt::format("{} is encrypted with a key that is not in --archive-key-file (ID {})",
                                     name, absl::BytesToHexString(id)));
  }
  std::string content(object.size() - kHeadBytes - kTagBytes, '\0');
  std::string tag(object.substr(object.size() - kTagBytes));
  if (!Run(Direction::kDecrypt, *key, head, name, object.substr(kHeadBytes, content.size()), Raw(&content),
           Raw(&tag)))
    return corrupt;
  return content;
}

std::unique_ptr<Target> NewEncryptedTarget(std::unique_ptr<Target> inner, std::string key_file, Env* env) {
  return std::make_unique<EncryptedTarget>(std::move(inner), std::move(key_file), env);
}

}  // namespace kvorum::archive
