#pragma once

#include <string>

#include "base/log.h"
#include "base/plain_log_line.h"
#include "cmd/cli/terminal.h"
#include "fmt/format.h"

namespace kvorum::cli {

/// Writes log lines as plain text, for a person at a terminal.
class TerminalLogger final : public Logger {
 public:
  explicit TerminalLogger(LogLevel min_level) : min_level_(min_level) {}

  bool Enabled(LogLevel level) const override { return level >= min_level_; }
  void Write(LogLevel level, const char* /*file*/, int /*line*/, std::string_view message,
             std::initializer_list<LogField> fields) override {
    const std::string_view prefix = level == LogLevel::kInfo   ? ""
                                    : level == LogLevel::kWarn ? "Warning: "
                                                               : "Error: ";
    PrintNotice(fmt::format("{}{}\n", prefix, PlainLogLine(message, fields)));
  }

 private:
  const LogLevel min_level_;
};

}  // namespace kvorum::cli
