#pragma once

#include <string>
#include <vector>

#include "kvorum/history.h"

namespace kvorum::client {

/// HistoryOf with the means that etcd has: reads of old revisions, and a watch to get past deletions.
absl::StatusOr<std::vector<Change>> HistoryOnEtcd(Client& client, const std::string& key, size_t limit);

}  // namespace kvorum::client
