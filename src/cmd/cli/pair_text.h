#pragma once

#include <istream>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"

namespace kvorum::cli {

// Keys in files: `{"key":"a","value":"1"}`, a line for each, or a YAML list of the same. What is no UTF-8
// stands in base64 as "key_base64" and "value_base64".

std::string PairJson(const std::string& key, const std::string& value);
std::string PairYaml(const std::string& key, const std::string& value);

/// Reads either form, whichever the text begins as. JSON is read a line at a time. Errors: kExitInvalidInput
/// with the line; those of `on_pair`.
absl::Status ReadPairs(std::istream& in,
                       absl::FunctionRef<absl::Status(std::string key, std::string value)> on_pair);

}  // namespace kvorum::cli
