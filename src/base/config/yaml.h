#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"

namespace kvorum::config {

struct YamlEntry;

/// A YAML value in JSON's data model, because etcd converts the file to JSON before reading any key.
struct YamlValue {
  using List = std::vector<YamlValue>;
  using Map = std::vector<YamlEntry>;  ///< sorted by key, each key once

  std::variant<std::monostate, bool, int64_t, uint64_t, double, std::string, List, Map> data;
  int line = 0;  ///< from 1
};

struct YamlEntry {
  std::string key;
  int line = 0;  ///< of the key
  YamlValue value;
  std::vector<YamlValue> replaced{};  ///< the earlier values of a key that the map repeats
};

struct YamlFile {
  YamlValue root;
  int rest_line = 0;              ///< the line of ignored content after the first document, or 0
  std::vector<YamlValue> rest{};  ///< the later documents, up to the first error
};

/// Reads the first document of a file by YAML 1.1's rules, as etcd does: text as DecodeText
/// accepts it; any line ends; the last of several values of a key counts. Errors: InvalidArgument with line
/// and cause, also for a file beyond the bounds of docs/reference/limits.md, "Size limits".
absl::StatusOr<YamlFile> ReadYaml(std::string_view content);

}  // namespace kvorum::config
