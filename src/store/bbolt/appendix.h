#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/env.h"

namespace kvorum::bbolt {

/// The v2 keys in a snapshot file (docs/internals/formats.md, "The v2 keys in a snapshot"). The appendix lies
/// between the database and the checksum, where etcd sees only unused pages.
struct Appendix {
  // Of the database that the keys belong to.
  uint64_t index = 0;
  int64_t revision = 0;
  /// As the data of a Raft snapshot. Empty if the keys were withheld; absent if they are corrupt.
  std::optional<std::string> v2_tree;
};

std::string EncodeAppendix(uint64_t index, int64_t revision, std::string_view v2_tree);
/// Returns nothing if the file has no appendix. The file may lack its checksum.
absl::StatusOr<std::optional<Appendix>> ReadAppendix(Env& env, const std::string& path);

}  // namespace kvorum::bbolt
