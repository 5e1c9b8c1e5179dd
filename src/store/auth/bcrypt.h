#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::auth {

// bcrypt in etcd's format ("$2a$10$…"). Hashing or checking takes about 50 ms at a cost of 10.

using Salt = std::array<char, 16>;

/// Returns nullopt if the password contains NUL.
/// REQUIRES: 4 <= cost <= 31
std::optional<std::string> HashPassword(const std::string& password, int cost, const Salt& salt);
/// The same with a random salt.
std::optional<std::string> HashPassword(const std::string& password, int cost = 10);
/// Also returns false for a malformed hash.
bool PasswordMatches(const std::string& password, const std::string& hash);

/// The cost of a hash that PasswordMatches can read; null for any other text.
std::optional<int> CostOf(std::string_view hash);

}  // namespace kvorum::auth
