#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "kvorum/history.h"

namespace kvorum::client {

/// HistoryOf, one change at a time. On etcd, all changes are read before the first visit.
absl::Status ForEachChange(Client& client, const std::string& key, size_t limit,
                           absl::FunctionRef<void(Change)> visit);

}  // namespace kvorum::client
