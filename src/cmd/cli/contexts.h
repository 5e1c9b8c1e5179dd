#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cmd/cli/settings.h"

namespace kvorum::cli {

/// Named sets of flags (docs/reference/kvorumctl.md, "Contexts"), each in a private file. Errors come from
/// ExitWith.
class Contexts {
 public:
  using Flags = std::map<std::string, std::string, std::less<>>;

  explicit Contexts(const Environment& environment);

  std::vector<std::string> Names() const;
  absl::StatusOr<Flags> Read(const std::string& name) const;
  absl::Status Write(const std::string& name, const Flags& flags) const;
  absl::Status Remove(const std::string& name) const;

  /// The context for commands that name no cluster; empty if there is none.
  absl::StatusOr<std::string> Current() const;
  absl::Status SetCurrent(const std::string& name) const;

  /// The content of a context's file.
  static absl::StatusOr<std::string> FileText(const Flags& flags);
  /// Whether a context can have this flag.
  static bool Saves(std::string_view flag);

 private:
  absl::StatusOr<std::string> PathOf(const std::string& name) const;
  absl::Status Replace(const std::string& path, const std::string& content) const;

  std::string folder_;  // empty: the user has no home
};

}  // namespace kvorum::cli
