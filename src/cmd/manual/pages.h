#pragma once

#include <string>

namespace kvorum::manual {

std::string KvorumPage();
/// kvorum.yaml(5).
std::string ConfigFilePage();
std::string KvorumctlPage();
std::string KvorumutlPage();

}  // namespace kvorum::manual
