#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/log.h"
#include "fmt/format.h"
#include "fmt/ranges.h"

namespace kvorum {

inline std::string PlainValue(const LogField& field) {
  switch (field.kind()) {
    case LogField::Kind::kInt:
      return fmt::to_string(static_cast<int64_t>(field.number()));
    case LogField::Kind::kUint:
      return fmt::to_string(field.number());
    case LogField::Kind::kBool:
      return fmt::to_string(field.number() != 0);
    case LogField::Kind::kDouble:
      return fmt::to_string(field.real());
    case LogField::Kind::kStrings:
      return fmt::format("{}", fmt::join(field.list(), " "));
    case LogField::Kind::kString:
    case LogField::Kind::kRaw:
      break;
  }
  return field.text();
}

/// A log line for a person: "message (key: value, key: value)". Escapes nothing.
inline std::string PlainLogLine(std::string_view message, std::span<const LogField> fields) {
  std::string details;
  for (const LogField& field : fields)
    details += fmt::format("{}{}: {}", details.empty() ? " (" : ", ", field.key(), PlainValue(field));
  return fmt::format("{}{}{}", message, details, details.empty() ? "" : ")");
}

}  // namespace kvorum
