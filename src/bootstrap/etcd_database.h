#pragma once

#include <memory>
#include <string>

#include "backend/backend.h"
#include "base/env.h"

namespace kvorum::bootstrap {

/// Writes a database in etcd's form, which takes the place of the file at `path` when it is whole and
/// durable.
absl::Status WriteEtcdDatabase(Env& env, const std::string& path, std::unique_ptr<backend::ReadView> view,
                               backend::AppliedPosition position);

}  // namespace kvorum::bootstrap
