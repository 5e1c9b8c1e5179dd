#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace kvorum::setup {

/// The members' configuration file, which is the same on all machines. The administrator may edit the file,
/// so a change replaces only the line of its setting. All errors are InvalidArgument.
class MemberConfig {
 public:
  /// REQUIRES: `machines` is not empty
  static MemberConfig Create(const std::vector<std::string>& machines);
  static absl::StatusOr<MemberConfig> Parse(std::string text);

  /// REQUIRES: `machines` is not empty
  absl::Status SetMachines(const std::vector<std::string>& machines);
  absl::Status SetArchive(const std::string& archive);
  /// Makes the members read the delivered CRL. Returns whether the setting was missing.
  absl::StatusOr<bool> AddCrlFile();

  const std::string& text() const { return text_; }
  const std::vector<std::string>& machines() const { return machines_; }
  /// Empty if there is none.
  const std::string& archive() const { return archive_; }

 private:
  absl::Status Set(const std::string& key, const std::string& value);

  std::string text_;
  std::vector<std::string> machines_;
  std::string archive_;
};

}  // namespace kvorum::setup
