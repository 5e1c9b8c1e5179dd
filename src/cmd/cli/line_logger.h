#pragma once

#include "base/clock.h"
#include "base/log.h"
#include "base/log_format.h"
#include "base/standard_streams.h"

namespace kvorum::cli {

/// Writes each line to standard error synchronously, for short-lived programs that log little.
class LineLogger final : public Logger {
 public:
  bool Enabled(LogLevel level) const override { return level >= LogLevel::kInfo; }
  void Write(LogLevel level, const char* file, int line, std::string_view message,
             std::initializer_list<LogField> fields) override {
    PrintError(FormatLogLine(LogFormat::kJson, SystemClock().WallNow(), level, file, line, message, fields) +
               "\n");
  }
};

}  // namespace kvorum::cli
