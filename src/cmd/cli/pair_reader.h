#pragma once

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "cmd/cli/pair_text.h"
#include "cmd/cli/text_reader.h"

namespace kvorum::cli {

struct PairOptions {
  /// The encoding of "key" and "value", if the file does not specify one.
  enum class Encoding : uint8_t { kDetect, kText, kBase64 };
  Encoding encoding = Encoding::kDetect;
  bool ignore_leases = false;
  bool ignore_flags = false;
  size_t max_bytes = size_t{2} << 20;  ///< for a key and value together
  std::string_view file_name = "standard input";
};

using OnPair = absl::FunctionRef<absl::Status(Pair pair, int64_t line)>;

/// Streams the pairs from a file in any format of docs/internals/formats.md, "Exported keys".
/// Errors: kExitInvalidInput with the line; those of `read` and `on_pair`.
absl::Status ReadPairs(ReadBytes read, const PairOptions& options, OnPair on_pair);

}  // namespace kvorum::cli
