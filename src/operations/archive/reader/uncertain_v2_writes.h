#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "consensus/raft/types.h"
#include "operations/archive/format/base_backup.h"

namespace kvorum::archive {

/// Whether the v2 index in the base backup is made up, as releases up to 0.3 did for a tree without keys.
bool LacksV2Index(const BaseInfo& base);

/// Collects the v2 writes whose effect depends on the v2 index. After a base backup that lacks that index, a
/// restore cannot tell what these writes did.
class UncertainV2Writes {
 public:
  void Note(const raft::Entry& entry);
  /// Names the affected keys for the user. Empty if there are none.
  std::string Text() const;

 private:
  uint64_t first_index_ = 0;
  uint64_t writes_ = 0;
  std::set<std::string> paths_;  ///< only the first few
  bool has_more_paths_ = false;
};

}  // namespace kvorum::archive
