#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "kvorum/client.h"

/// Keeps keys in memory, for a configuration or a list of services.
///
///     kvorum::Mirror config(*client, kvorum::KeyRange::Prefix("app/"), {.on_change = Reload});
///     std::optional<kvorum::KeyValue> mode = config.Get("app/mode");
namespace kvorum {

struct MirrorOptions {
  /// Called on the client's thread with the copy's revision: after the first read, and after each change.
  /// An error, such as PermissionDenied, is the last call, and the copy then stays as it is.
  std::function<void(const absl::StatusOr<int64_t>& revision)> on_change = nullptr;
  bool keys_only = false;  ///< keeps no values
};

/// A local copy of a range. The copy always equals the range at one revision, and follows the cluster
/// through outages, compactions and restores. Thread-safe.
class Mirror {
 public:
  using Pairs = std::map<std::string, KeyValue, std::less<>>;

  /// Returns at once. Until the first `on_change`, the copy is empty, and has the revision 0.
  Mirror(Client& client, const KeyRange& keys, MirrorOptions options = {});
  /// No callback starts afterwards, but one that is running may still finish.
  ~Mirror();
  Mirror(Mirror&&) noexcept;
  Mirror& operator=(Mirror&&) noexcept;

  std::optional<KeyValue> Get(std::string_view key) const;
  /// Calls `read` with the whole copy. Changes, and the client's thread, wait meanwhile. `read` must not
  /// use this object.
  void Read(absl::FunctionRef<void(const Pairs& pairs, int64_t revision)> read) const;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace kvorum
