#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "store/undo/deletion_finder.h"

namespace kvorum::ctl {

/// Counts changes by prefix, in bounded memory.
class ChangeSummary {
 public:
  /// All keys have `prefix`. A group has one more segment, and is never all of Kubernetes' keys.
  explicit ChangeSummary(std::string prefix) : prefix_(std::move(prefix)) {}

  void Add(const undo::Change& change);

  struct Group {
    std::string prefix;  ///< the longest that all of its keys have, and that ends a segment
    int64_t created = 0;
    int64_t changed = 0;
    int64_t deleted = 0;
  };
  /// The most deletions first, and then the most changes.
  std::vector<Group> Groups() const;

 private:
  const std::string prefix_;
  std::map<std::string, Group, std::less<>> groups_;
};

/// The command that previews the undo. Empty if no command line can contain the prefix.
std::string UndoCommand(const undo::Deletion& deletion);

}  // namespace kvorum::ctl
