#pragma once

#include <memory>

#include "net/http/handler.h"
#include "node/member/member.h"

namespace kvorum::console {

struct PagesOptions {
  member::Member* member = nullptr;  ///< borrowed
  /// The port serves plain HTTP to other machines, so the console is off unless authentication is enabled.
  bool exposed = false;
};

/// Serves the console's static files under /console/. The page fetches all data from the JSON gateway, as the
/// logged-in user. Thread-safe.
std::unique_ptr<http::Handler> NewPages(const PagesOptions& options);

}  // namespace kvorum::console
