#pragma once

#include <memory>
#include <string>

#include "base/env.h"
#include "store/backend/backend.h"

namespace kvorum::bootstrap {

/// Writes a database in etcd's format. The file at `path` is replaced once the new one is complete and
/// durable.
absl::Status WriteEtcdDatabase(Env& env, const std::string& path, std::unique_ptr<backend::ReadView> view,
                               backend::AppliedPosition position);

}  // namespace kvorum::bootstrap
