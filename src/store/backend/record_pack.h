#pragma once

#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"

namespace kvorum::backend {

/// Consecutive records in little memory: each value omits the prefix that it shares with the previous value.
/// The tombstones of a large delete wait for their commit in this form.
class RecordPack {
 public:
  using Visit = absl::FunctionRef<bool(std::string_view key, std::string_view value)>;

  /// REQUIRES: keys ascend
  void Add(std::string_view key, std::string_view value);
  std::string_view encoded() const { return encoded_; }

  /// Visits the records until `visit` returns false, and then returns false. A key points into `encoded`, but
  /// a value lives only during its visit.
  static bool ForEach(std::string_view encoded, Visit visit);

 private:
  std::string encoded_;
  std::string last_value_;
};

}  // namespace kvorum::backend
