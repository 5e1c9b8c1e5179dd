#include "store/auth/simple_tokens.h"

#include <charconv>
#include <cstdint>
#include <utility>

#include "base/crc32c.h"
#include "fmt/format.h"

namespace kvorum::auth {
namespace {

/// The token with its index reduced by one. Null if the token does not end with an index above 0.
std::optional<std::string> WithPreviousIndex(std::string_view token) {
  const size_t dot = token.rfind('.');
  if (dot == std::string_view::npos) return std::nullopt;
  const std::string_view digits = token.substr(dot + 1);
  uint64_t index = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), index);
  if (error != std::errc() || end != digits.data() + digits.size() || digits.starts_with('0'))
    return std::nullopt;
  return fmt::format("{}.{}", token.substr(0, dot), index - 1);
}

}  // namespace

void SimpleTokens::Assign(std::string_view token, std::string_view user) {
  const MonotonicTime now = clock_.Now();
  absl::MutexLock lock(&mutex_);
  RemoveExpired(now);
  const auto [at, added] = tokens_.try_emplace(std::string(token));
  at->second.user = user;
  at->second.end.store(now + ttl_, std::memory_order_relaxed);
  if (added) expiries_.emplace(now + ttl_, token);
}

std::optional<std::string> SimpleTokens::Find(std::string_view token) {
  const MonotonicTime now = clock_.Now();
  absl::ReaderMutexLock lock(&mutex_);
  auto found = tokens_.find(absl::string_view(token.data(), token.size()));
  if (found == tokens_.end()) {
    if (const std::optional<std::string> assigned = WithPreviousIndex(token)) found = tokens_.find(*assigned);
  }
  if (found == tokens_.end() || found->second.end.load(std::memory_order_relaxed) <= now) return std::nullopt;
  found->second.end.store(now + ttl_, std::memory_order_relaxed);
  return found->second.user;
}

uint32_t SimpleTokens::IdOf(std::string_view token) { return Crc32c(0, token.substr(0, token.rfind('.'))); }

void SimpleTokens::Forget(uint32_t id) {
  absl::MutexLock lock(&mutex_);
  absl::erase_if(tokens_, [id](const auto& token) { return IdOf(token.first) == id; });
}

void SimpleTokens::ForgetUser(std::string_view user) {
  ForgetIf([user](std::string_view owner) { return owner == user; });
}

void SimpleTokens::ForgetIf(absl::FunctionRef<bool(std::string_view user)> ended) {
  absl::MutexLock lock(&mutex_);
  absl::erase_if(tokens_, [ended](const auto& token) { return ended(token.second.user); });
}

void SimpleTokens::Clear() {
  absl::MutexLock lock(&mutex_);
  tokens_.clear();
  expiries_.clear();
}

size_t SimpleTokens::size() const {
  absl::ReaderMutexLock lock(&mutex_);
  return tokens_.size();
}

void SimpleTokens::RemoveExpired(MonotonicTime now) {
  while (!expiries_.empty() && expiries_.begin()->first <= now) {
    auto node = expiries_.extract(expiries_.begin());
    const auto token = tokens_.find(node.mapped());
    if (token == tokens_.end()) continue;
    const MonotonicTime end = token->second.end.load(std::memory_order_relaxed);
    if (end <= now) {
      tokens_.erase(token);
    } else {
      node.key() = end;
      expiries_.insert(std::move(node));
    }
  }
}

}  // namespace kvorum::auth
