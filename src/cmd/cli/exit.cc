#include "cmd/cli/exit.h"

#include <cstdlib>

#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::cli {
namespace {

constexpr char kStatus[] = "kvorum/exit-status";
constexpr char kAdvice[] = "kvorum/advice";

}  // namespace

absl::Status ExitWith(int status, std::string_view text, std::string_view advice) {
  absl::Status error(absl::StatusCode::kUnknown, absl::string_view(text.data(), text.size()));
  // Clang cannot link Cord's constructor from a temporary string, whose name Debian's GCC mangles
  // differently.
  const std::string number = std::to_string(status);
  error.SetPayload(kStatus, absl::Cord(number));
  if (!advice.empty()) error.SetPayload(kAdvice, absl::Cord({advice.data(), advice.size()}));
  return error;
}

int ExitStatusOf(const absl::Status& status) {
  if (status.ok()) return 0;
  const auto own = status.GetPayload(kStatus);
  return own.has_value() ? std::atoi(std::string(*own).c_str()) : kExitError;
}

bool HasExitStatus(const absl::Status& status) { return status.GetPayload(kStatus).has_value(); }

absl::Status WithAdvice(const absl::Status& status, std::string_view advice) {
  const std::string before = AdviceOf(status);
  return ExitWith(ExitStatusOf(status), MessageView(status),
                  fmt::format("{}{}{}", before, before.empty() ? "" : "\n", advice));
}

std::string AdviceOf(const absl::Status& status) {
  const auto advice = status.GetPayload(kAdvice);
  return advice.has_value() ? std::string(*advice) : "";
}

std::string OneLineText(const absl::Status& status) {
  const std::string advice = AdviceOf(status);
  return std::string(status.message()) + (advice.empty() ? "" : ": " + advice.substr(0, advice.find('\n')));
}

std::string ErrorText(const absl::Status& status) {
  std::string text;
  if (!status.ok() && !status.message().empty()) {
    text = fmt::format("Error: {}\n", status);
  }
  if (const std::string advice = AdviceOf(status); !advice.empty()) text += advice + "\n";
  return text;
}

}  // namespace kvorum::cli
