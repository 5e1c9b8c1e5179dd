#include "net/admission/client.h"

#include <algorithm>
#include <utility>

namespace kvorum::admission {
namespace {

/// An account may hold this multiple of the free memory.
constexpr int64_t kAccountFactor = 7;
/// A connection may hold this multiple of the account's remaining allowance.
constexpr int64_t kConnectionFactor = 3;
constexpr size_t kMaxOtherUsers = 32;

/// How many more bytes a holder may take before holding `factor` times the remainder of `free_bytes`.
int64_t AllowanceOf(int64_t held_bytes, int64_t free_bytes, int64_t factor) {
  return (factor * free_bytes - held_bytes) / (factor + 1);
}

}  // namespace

Client::Client(std::shared_ptr<Admission> admission, std::string_view remote,
               std::shared_ptr<Account> account)
    : admission_(std::move(admission)),
      id_(++admission_->last_id_),
      remote_(remote),
      account_(std::move(account)) {}

Client& Client::As(std::string_view user) {
  if (user == user_ || user.empty()) return *this;
  if (user_.empty()) {
    Record(last_prefix_, admission_->options_.clock->Now());
    Publish(0);
    admission_->Leave(*std::exchange(account_, admission_->Join("user", user)));
    SetHeld(static_cast<size_t>(held_bytes_));
    user_ = user;
    next_record_ = {};
    return *this;
  }
  if (const auto found = other_users_.find(user); found != other_users_.end()) return *found->second;
  if (other_users_.size() == kMaxOtherUsers) return *this;
  auto other = std::make_unique<Client>(admission_, remote_, admission_->Join("user", user));
  return *other_users_.emplace(user, std::move(other)).first->second;
}

bool Client::FitsShare(int64_t bytes, int64_t request_bytes) const {
  const int64_t free_bytes = admission_->limit_bytes() - admission_->held_bytes();
  const int64_t account_allowance =
      AllowanceOf(account_->held_bytes.load(std::memory_order_relaxed), free_bytes, kAccountFactor);
  if (bytes <= AllowanceOf(held_bytes_, account_allowance, kConnectionFactor)) return true;
  // A single request of any size fits while all others together hold little.
  return admission_->held_bytes() - request_bytes <= admission_->limit_bytes() / 4;
}

/// Heavy clients are refused as soon as memory is no longer plentiful, which leaves room for light ones.
bool Client::FitsProcess(int64_t bytes) const {
  const int64_t light_bytes = admission_->limit_bytes() / 16;
  if (account_->held_bytes.load(std::memory_order_relaxed) + bytes <= light_bytes)
    return admission_->UsesLessThan(6);
  return admission_->UsesLessThan(held_bytes_ + bytes <= light_bytes / 16 ? 5 : 4);
}

void Client::Publish(int64_t bytes) {
  if (closed_) return;
  // A single request beyond the limit must leave room for the other clients.
  bytes = std::min(bytes, admission_->limit_bytes() / 4 * 3);
  const int64_t difference = bytes - std::exchange(published_bytes_, bytes);
  account_->held_bytes.fetch_add(difference, std::memory_order_relaxed);
  admission_->held_bytes_.fetch_add(difference, std::memory_order_relaxed);
}

void Client::CountRefusal() {
  admission_->OnRefused(*account_, remote_);
  Count({.cost = kRequestCost, .refused = 1}, admission_->options_.clock->Now(),
        [this] { return std::string_view(last_prefix_); });
}

void Client::Record(std::string_view prefix, MonotonicTime now) {
  if (usage_.cost > 0) admission_->Record(*account_, remote_, std::exchange(usage_, {}), prefix, now);
  if (prefix != last_prefix_) last_prefix_ = std::string(prefix);
  next_record_ = now + std::chrono::milliseconds(250);
}

void Client::Close() {
  held_bytes_ = 0;
  Publish(0);
  closed_ = true;
  Record(last_prefix_, admission_->options_.clock->Now());
  for (const auto& [user, other] : other_users_) other->Close();
}

}  // namespace kvorum::admission
