#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

#include "absl/status/status.h"

namespace kvorum::http {

struct Request;
class ResponseWriter;

/// Takes one plain HTTP request through the audit log and the users' rate limits, which gRPC calls pass too.
/// The request's ResponseWriter owns the passage.
class Passage {
 public:
  virtual ~Passage() = default;

  /// Accounts for the request before it is served. `is_checked`: authentication is on, and the request's
  /// credentials, if any, were accepted. Errors: ResourceExhausted, for status 429.
  virtual absl::Status Admit(bool is_checked, size_t bytes) = 0;
  /// The response's head is being sent.
  virtual void OnHead(int status) = 0;
};

/// Gives the writer a passage. `shown_path` is for the audit log. Thread-safe. Empty if neither the audit log
/// nor a rate limit is on.
using OpenPassage =
    std::function<void(const Request& request, std::string_view shown_path, ResponseWriter& writer)>;

}  // namespace kvorum::http
