#pragma once

#include <cstdint>
#include <cstdlib>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "net/admission/admission.h"

namespace kvorum::admission {

/// The admission state of one connection. Shared by the connection and its requests, and used on the
/// connection's thread only. A light client touches nothing that other threads write.
class Client {
 public:
  /// A connection may always hold this much, which counts as fixed cost.
  static constexpr int64_t kFreeBytes = 32 << 10;

  /// See Admission::NewClient.
  Client(std::shared_ptr<Admission> admission, std::string_view remote, std::shared_ptr<Account> account);
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;
  ~Client() {
    Publish(0);
    admission_->Leave(*account_);
  }

  Admission& admission() const { return *admission_; }
  Turnstile::Owner owner() const { return {.account = account_->id, .connection = id_}; }

  /// The client for a request of an authenticated user. The connection and its memory belong to its first
  /// user; other users, as behind a proxy, have turns and usage of their own.
  Client& As(std::string_view user);

  /// The connection's requests and responses now take `bytes`.
  void SetHeld(size_t bytes) {
    held_bytes_ = static_cast<int64_t>(bytes);
    if (std::abs(held_bytes_ - published_bytes_) >= kFreeBytes / 2) Publish(held_bytes_);
  }
  bool holds_memory() const { return held_bytes_ > kFreeBytes; }
  /// The member is beyond its limit, and this connection holds a part of the excess.
  bool overdrawn() const {
    return held_bytes_ > 32 * kFreeBytes &&
           admission_->held_bytes() + (held_bytes_ - published_bytes_) >= admission_->limit_bytes() &&
           !admission_->plentiful();
  }
  /// Whether the connection may take `bytes` more. The more memory is in use, the less each account and
  /// connection may hold, so the heaviest are refused first and room always remains for the others.
  /// Beyond the share, the measured memory of the process decides.
  /// `request_bytes`: what the same request holds already.
  bool Fits(size_t bytes, size_t request_bytes = 0) const {
    return held_bytes_ + static_cast<int64_t>(bytes) <= kFreeBytes ||
           FitsShare(static_cast<int64_t>(bytes), static_cast<int64_t>(request_bytes)) ||
           FitsProcess(static_cast<int64_t>(bytes));
  }

  /// Counts usage for `kvorumctl top`. Calls `key` only for a sample of the requests.
  void Count(const Usage& usage, MonotonicTime now, absl::FunctionRef<std::string_view()> key) {
    usage_ += usage;
    if (usage_.cost >= kSampleCost || now >= next_record_) Record(PrefixOf(key()), now);
  }
  void CountDelay() { ++usage_.delayed; }
  /// A request is being refused with OverloadError.
  void CountRefusal();
  void CountStall() { admission_->OnStalled(*account_, remote_); }

  /// The connection is closed, and holds nothing any more.
  void Close();

 private:
  static constexpr Cost kSampleCost = 500;

  bool FitsShare(int64_t bytes, int64_t request_bytes) const;
  bool FitsProcess(int64_t bytes) const;
  void Publish(int64_t bytes);
  void Record(std::string_view prefix, MonotonicTime now);

  const std::shared_ptr<Admission> admission_;
  const uint64_t id_;
  const std::string remote_;
  std::shared_ptr<Account> account_;  // shared by the account's connections
  std::string user_;                  // empty until a user has authenticated
  std::map<std::string, std::unique_ptr<Client>, std::less<>> other_users_;
  bool closed_ = false;
  int64_t held_bytes_ = 0;
  int64_t published_bytes_ = 0;  // included in the totals of Account and Admission
  Usage usage_;                  // not yet recorded
  std::string last_prefix_;
  MonotonicTime next_record_;
};

}  // namespace kvorum::admission
