#include "store/auth/simple_tokens.h"

#include <utility>

namespace kvorum::auth {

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
  const auto found = tokens_.find(absl::string_view(token.data(), token.size()));
  if (found == tokens_.end() || found->second.end.load(std::memory_order_relaxed) <= now) return std::nullopt;
  found->second.end.store(now + ttl_, std::memory_order_relaxed);
  return found->second.user;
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
