#pragma once

#include <string_view>

namespace kvorum::setup {

/// The content of install.sh.
std::string_view InstallFunctions();
/// The content of monitoring/alerts.yml.
std::string_view AlertRules();

}  // namespace kvorum::setup
