#pragma once

#include <functional>
#include <string>
#include <utility>

#include "base/log.h"
#include "base/log_format.h"

namespace kvorum::sim {

/// Forwards a member's log lines without timestamps, because the simulator has its own time.
class NodeLogger final : public Logger {
 public:
  /// `on_line` may be null.
  explicit NodeLogger(std::function<void(const std::string&)> on_line) : on_line_(std::move(on_line)) {}

  bool Enabled(LogLevel /*level*/) const override { return on_line_ != nullptr; }
  void Write(LogLevel level, const char* file, int line, std::string_view message,
             std::initializer_list<LogField> fields) override {
    const std::string text = FormatLogLine(LogFormat::kConsole, {}, level, file, line, message, fields);
    on_line_(text.substr(text.find('\t') + 1));
  }

 private:
  const std::function<void(const std::string&)> on_line_;
};

}  // namespace kvorum::sim
