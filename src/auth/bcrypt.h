#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::auth {

// bcrypt as etcd writes and reads it ("$2a$10$…"). Both functions take some 50 ms at a cost of 10.

using Salt = std::array<char, 16>;

/// Null for a password that a C string cannot hold. REQUIRES: 4 <= cost <= 31
std::optional<std::string> HashPassword(const std::string& password, int cost, const Salt& salt);
/// The same under a new salt.
std::optional<std::string> HashPassword(const std::string& password, int cost = 10);
/// False too for a hash that is none.
bool PasswordMatches(const std::string& password, const std::string& hash);

/// The cost of a hash that PasswordMatches can read; null for any other text.
std::optional<int> CostOf(std::string_view hash);

}  // namespace kvorum::auth
