#pragma once

#include <string>

#include "base/log.h"
#include "cmd/cli/terminal.h"
#include "fmt/format.h"
#include "fmt/ranges.h"

namespace kvorum::utl {

/// Writes log lines as plain text, for a person at a terminal.
class TerminalLogger final : public Logger {
 public:
  explicit TerminalLogger(LogLevel min_level) : min_level_(min_level) {}

  bool Enabled(LogLevel level) const override { return level >= min_level_; }
  void Write(LogLevel level, const char* /*file*/, int /*line*/, std::string_view message,
             std::initializer_list<LogField> fields) override {
    std::string details;
    for (const LogField& field : fields)
      details += fmt::format("{}{}: {}", details.empty() ? " (" : ", ", field.key(), TextOf(field));
    const std::string_view prefix = level == LogLevel::kInfo   ? ""
                                    : level == LogLevel::kWarn ? "Warning: "
                                                               : "Error: ";
    cli::PrintNotice(fmt::format("{}{}{}{}\n", prefix, message, details, details.empty() ? "" : ")"));
  }

 private:
  static std::string TextOf(const LogField& field) {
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

  const LogLevel min_level_;
};

}  // namespace kvorum::utl
