#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace kvorum::ctl {

/// Keys and the sizes of their values.
using KeySizes = std::vector<std::pair<std::string, uint64_t>>;

/// Keys as a tree by their slashes, with the number of keys and bytes under each branch.
std::string KeyTree(const KeySizes& keys);

}  // namespace kvorum::ctl
