#pragma once

#include <cstdint>
#include <functional>

#include "absl/functional/any_invocable.h"
#include "net/http/handler.h"
#include "net/http/io/loop.h"

namespace kvorum::http {

enum class RootVerdict : uint8_t {
  kOpen,     ///< authentication is off
  kRoot,     ///< the caller has the root role
  kDenied,   ///< 401
  kUnknown,  ///< the check is not possible now: 503
};

/// Finds out whether a plain HTTP request comes from an administrator, for handlers that know no users.
/// `done` runs once on `loop`, perhaps inside the call. Thread-safe. Empty: there is no authentication.
using RootCheck =
    std::function<void(const Request& request, Loop& loop, absl::AnyInvocable<void(RootVerdict)> done)>;

inline void CheckRoot(const RootCheck& check, const Request& request, Loop& loop,
                      absl::AnyInvocable<void(RootVerdict)> done) {
  check ? check(request, loop, std::move(done)) : done(RootVerdict::kOpen);
}

}  // namespace kvorum::http
