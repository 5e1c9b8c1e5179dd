#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/env.h"
#include "operations/archive/format/condition.h"

namespace kvorum::archive {

// Encrypted objects (docs/internals/formats.md, "Archive").

inline constexpr std::string_view kEncryptedMagic = "kvorum encrypted 1\n";

/// Parses a key file, which must have at least one key. Errors: InvalidArgument, which may name a line but
/// never contains a key.
absl::StatusOr<std::vector<std::string>> ParseKeys(std::string_view content);
/// Reads and parses a key file. Errors: InvalidArgument, with `flag` and `path`.
absl::StatusOr<std::vector<std::string>> ReadKeys(Env& env, const std::string& path, std::string_view flag);

absl::StatusOr<std::string> Encrypt(std::string_view key, std::string_view name, std::string_view content);
/// Errors: see Condition.
absl::StatusOr<std::string> Decrypt(std::span<const std::string> keys, std::string_view name,
                                    std::string_view object);

}  // namespace kvorum::archive
