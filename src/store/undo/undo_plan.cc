#include "store/undo/undo_plan.h"

#include <iterator>
#include <utility>

namespace kvorum::undo {

void UndoPlan::Add(Change change) {
  if (change.is_deletion && change.revision >= first_revision_ && change.revision <= last_revision_) {
    steps_[std::move(change.key)] = {.revision = change.revision, .previous = std::move(change.previous)};
    if (steps_.size() > max_keys_) steps_.erase(std::prev(steps_.end()));
  } else if (const auto step = steps_.find(change.key); step != steps_.end()) {
    step->second.is_written_since = true;
  }
}

}  // namespace kvorum::undo
