#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "archive/format/condition.h"
#include "archive/target/target.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::archive {

/// Takes an object for damaged that cannot be read again and again, while others can. A writer then replaces
/// it, and does not wait for it for ever.
class DistrustingTarget final : public Target {
 public:
  explicit DistrustingTarget(std::unique_ptr<Target> inner) : inner_(std::move(inner)) {}

  absl::StatusOr<std::string> Read(const std::string& name) override {
    absl::StatusOr<std::string> content = inner_->Read(name);
    if (ConditionOf(content.status()) != Condition::kUnreadable) {
      has_read_another_ = name != suspect_;
      if (name == suspect_) failures_ = 0;
      return content;
    }
    if (std::exchange(suspect_, name) != name) failures_ = 0;
    if (!std::exchange(has_read_another_, false) || ++failures_ < kMostFailures) return content;
    return absl::DataLossError(
        fmt::format("it stays unreadable: {}", std::string(content.status().message())));
  }
  absl::StatusOr<std::vector<Object>> List(const std::string& prefix) override {
    return inner_->List(prefix);
  }
  absl::Status Write(const std::string& name, std::string_view content) override {
    return inner_->Write(name, content);
  }
  absl::Status Remove(const std::string& name) override { return inner_->Remove(name); }
  void GiveUpAfter(std::chrono::nanoseconds time) override { inner_->GiveUpAfter(time); }

 private:
  static constexpr int kMostFailures = 4;

  const std::unique_ptr<Target> inner_;
  std::string suspect_;
  int failures_ = 0;
  bool has_read_another_ = false;
};

/// Calls `between` before each request, so that long work does not hold up the log. Its error is the
/// request's.
class InterleavedTarget final : public Target {
 public:
  /// Borrows both.
  InterleavedTarget(Target* inner, absl::FunctionRef<absl::Status()> between)
      : inner_(*inner), between_(between) {}

  absl::StatusOr<std::vector<Object>> List(const std::string& prefix) override {
    KVORUM_RETURN_IF_ERROR(between_());
    return inner_.List(prefix);
  }
  absl::StatusOr<std::string> Read(const std::string& name) override {
    KVORUM_RETURN_IF_ERROR(between_());
    return inner_.Read(name);
  }
  absl::Status Write(const std::string& name, std::string_view content) override {
    KVORUM_RETURN_IF_ERROR(between_());
    return inner_.Write(name, content);
  }
  absl::Status Remove(const std::string& name) override {
    KVORUM_RETURN_IF_ERROR(between_());
    return inner_.Remove(name);
  }

 private:
  Target& inner_;
  const absl::FunctionRef<absl::Status()> between_;
};

}  // namespace kvorum::archive
