#pragma once

#include "absl/status/status.h"
#include "base/arguments.h"

namespace kvorum::cli {

/// Fails with kExitBadArguments if there are more than `max_words` arguments besides the flags.
absl::Status RefuseExtraWords(const Arguments& arguments, size_t max_words);

}  // namespace kvorum::cli
