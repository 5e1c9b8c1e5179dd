#pragma once

#include <string>
#include <utility>
#include <vector>

namespace kvorum::setup {

/// Everything that one machine gets. No text may contain a null byte.
struct Installation {
  std::string machine{};
  std::string archive_directory{};  ///< empty without an archive, and for a bucket
  std::string config{};
  std::string context{};  ///< for the machine's user root
  std::string setup_id{};
  std::vector<std::pair<std::string, std::string>> other_files{};  ///< names in /etc/kvorum, and contents
};

/// A POSIX shell script that contains the files, and installs them with the functions of install.sh. A script
/// that is cut off does nothing.
std::string InstallScript(const Installation& installation);

}  // namespace kvorum::setup
