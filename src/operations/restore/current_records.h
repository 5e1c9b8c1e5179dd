#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "store/backend/backend.h"
#include "store/mvcc/record_format.h"

namespace kvorum::restore {

using Records = std::map<std::string, mvcc::Record, std::less<>>;

/// The current records of the wanted keys, which borrow from `view`. Errors: DataLoss.
absl::StatusOr<Records> CurrentRecords(backend::ReadView& view,
                                       absl::FunctionRef<bool(std::string_view key)> is_wanted);

}  // namespace kvorum::restore
