#pragma once

#include <cstdint>
#include <map>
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
      ++answers_;
      suspects_.erase(name);
      return content;
    }
    Suspect& suspect = suspects_[name];
    const bool has_read_another = std::exchange(suspect.answers, answers_) != answers_;
    if (!has_read_another || ++suspect.failures < kMostFailures) return content;
    return absl::DataLossError(fmt::format("the object is still unreadable after several attempts: {}",
                                           std::string(content.status().message())));
  }
  absl::StatusOr<std::vector<Object>> List(const std::string& prefix) override {
    return inner_->List(prefix);
  }
  absl::Status Write(const std::string& name, std::string_view content) override {
    return inner_->Write(name, content);
  }
  absl::Status Remove(const std::string& name) override {
    suspects_.erase(name);
    return inner_->Remove(name);
  }
  void GiveUpAfter(std::chrono::nanoseconds time) override { inner_->GiveUpAfter(time); }

 private:
  static constexpr int kMostFailures = 4;
  struct Suspect {
    int failures = 0;
    uint64_t answers = 0;  ///< at the last of them
  };

  const std::unique_ptr<Target> inner_;
  uint64_t answers_ = 0;  ///< reads that have worked
  std::map<std::string, Suspect> suspects_;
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
