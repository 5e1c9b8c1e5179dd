#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace kvorum::archive {

// Encrypted objects (docs/formats.md, "Archive").

inline constexpr std::string_view kEncryptedMagic = "kvorum encrypted 1\n";

/// The object is there, but encrypted with a key that is not.
absl::Status LacksKeyError(std::string_view text);
bool LacksKey(const absl::Status& status);
/// There is a key, and the object is not encrypted.
bool IsNotEncrypted(const absl::Status& status);

/// The keys in a key file, at least one. Errors: InvalidArgument, with the line but never a key.
absl::StatusOr<std::vector<std::string>> ParseKeys(std::string_view content);

absl::StatusOr<std::string> Encrypt(std::string_view key, std::string_view name, std::string_view content);
/// Errors: see NewEncryptedTarget.
absl::StatusOr<std::string> Decrypt(std::span<const std::string> keys, std::string_view name,
                                    std::string_view object);

}  // namespace kvorum::archive
