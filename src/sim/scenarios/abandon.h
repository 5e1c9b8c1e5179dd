#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace kvorum::sim {

/// The revision that the refusal of a start advises to abandon; 0 for another status.
inline int64_t AdvisedRevision(const absl::Status& refusal) {
  constexpr std::string_view kFlag = "--abandon-revision=";
  const std::string text(refusal.message());
  return text.contains(kFlag) ? std::stoll(text.substr(text.find(kFlag) + kFlag.size())) : 0;
}

}  // namespace kvorum::sim
