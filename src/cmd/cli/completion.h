#pragma once

#include <iosfwd>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace kvorum::cli {

/// A script that runs `PROGRAM __complete` when Tab is pressed. Errors: kExitError for an unknown shell.
absl::StatusOr<std::string> CompletionScript(std::string_view program, std::string_view shell);

/// Returns completions for the word after `before`. Candidates that do not begin with `typed` are dropped.
/// Candidates must have no control characters.
using FindCandidates =
    absl::FunctionRef<std::vector<std::string>(std::vector<std::string> before, const std::string& typed)>;

/// Answers `PROGRAM __complete ARGUMENTS…` with a line for each candidate.
void AnswerCompletion(std::span<const std::string> arguments, FindCandidates find, std::ostream& out);

}  // namespace kvorum::cli
