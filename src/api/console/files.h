#pragma once

#include <span>
#include <string_view>

namespace kvorum::console {

/// A file of src/api/console/page, embedded at build time.
struct File {
  std::string_view name;
  std::string_view sum;  ///< the content's hash, in hexadecimal
  std::string_view content;
  std::string_view gzipped;
};

std::span<const File> Files();

}  // namespace kvorum::console
