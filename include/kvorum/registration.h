#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <variant>

#include "absl/status/status.h"
#include "kvorum/call.h"
#include "kvorum/client.h"

/// Announces a service.
///
///     kvorum::Registration registration(*client, "services/web/a", "10.0.0.5:80");
namespace kvorum {

struct RegistrationOptions {
  /// If this process dies, the key disappears after this time.
  std::chrono::seconds ttl = std::chrono::seconds(10);
  /// Called on the client's thread when the state changes: with OK when the key is present, AlreadyExists
  /// while another client holds the key, or the error of the last attempt. The attempts never end.
  std::function<void(const absl::Status& state)> on_change = nullptr;
};

/// Keeps a key present while this object exists. The key returns after an expiry, a deletion, an outage or a
/// restore. A key that another client has written is never replaced: the registration waits for that key to
/// go. Thread-safe.
class Registration {
 public:
  /// Returns at once.
  Registration(Client& client, const std::string& key, std::string value, RegistrationOptions options = {});
  /// Deletes the key without waiting. If no member can be reached, the key expires.
  ~Registration();
  Registration(Registration&&) noexcept;
  Registration& operator=(Registration&&) noexcept;

  /// Ends the registration, and deletes the key. After an error, the key expires.
  Call<std::monostate> Remove();

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace kvorum
