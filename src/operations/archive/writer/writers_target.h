#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "base/status.h"
#include "fmt/format.h"
#include "operations/archive/format/condition.h"
#include "operations/archive/target/target.h"

namespace kvorum::archive {

/// Reports an object as corrupt if reading it fails repeatedly while other objects are readable. The writer
/// then replaces the object instead of waiting forever.
class RetryLimitTarget final : public Target {
 public:
  explicit RetryLimitTarget(std::unique_ptr<Target> inner) : inner_(std::move(inner)) {}

  absl::StatusOr<std::string> Read(const std::string& name) override {
    absl::StatusOr<std::string> content = inner_->Read(name);
    if (ConditionOf(content.status()) != Condition::kUnreadable) {
      ++answers_;
      suspects_.erase(name);
      return content;
    }
    Suspect& suspect = suspects_[name];
    const bool has_read_another = std::exchange(suspect.answers, answers_) != answers_;
    if (!has_read_another || ++suspect.failures < kMaxFailures) return content;
    return absl::DataLossError(
        fmt::format("the object is still unreadable after several attempts: {}", content.status()));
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
  Target& WithoutKeys() override { return inner_->WithoutKeys(); }

 private:
  static constexpr int kMaxFailures = 4;
  struct Suspect {
    int failures = 0;
    uint64_t answers = 0;  ///< answers_ at the last failure
  };

  const std::unique_ptr<Target> inner_;
  uint64_t answers_ = 0;  ///< the number of reads that got an answer
  std::map<std::string, Suspect> suspects_;
};

/// Calls `between` before each request, so that long upkeep does not delay archiving the log. An error from
/// `between` fails the request.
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
