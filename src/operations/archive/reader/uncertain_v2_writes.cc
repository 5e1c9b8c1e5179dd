#include "operations/archive/reader/uncertain_v2_writes.h"

#include "absl/strings/escaping.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "store/apply/entry_view.h"
#include "store/v2store/store.h"

namespace kvorum::archive {
namespace {

constexpr size_t kMaxPaths = 100;
constexpr std::string_view kKeysRoot = "/1";

}  // namespace

bool LacksV2Index(const BaseInfo& base) {
  if (base.has_v2_index) return false;
  v2store::Store store(&SystemClock());
  return !store.Recover(base.snapshot.data.view()).ok() || !store.HasUserKeys();
}

void UncertainV2Writes::Note(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kNormal || entry.data.empty()) return;
  const auto request = apply::V2RequestOf(entry.data.view(), apply::ParseEntry(entry.data.view()));
  // A POST names its key after the index.
  if (!request || (request->prev_index == 0 && request->method != "POST")) return;
  if (writes_++ == 0) first_index_ = entry.index.value();
  std::string_view path = request->path;
  if (path.starts_with(kKeysRoot)) path.remove_prefix(kKeysRoot.size());
  const auto added = paths_.insert(absl::CHexEscape(std::string(path))).first;
  if (paths_.size() <= kMaxPaths) return;
  paths_.erase(added);
  has_more_paths_ = true;
}

std::string UncertainV2Writes::Text() const {
  if (writes_ == 0) return "";
  return fmt::format(
      "from log entry {} on, {} writes of the v2 API use prevIndex or POST, but the base backup before them "
      "was "
      "written by Kvorum 0.3 or earlier and lacks the v2 index. A restore may lose these writes or number "
      "them "
      "differently, so check these v2 keys and directories: {}{}",
      first_index_, writes_, fmt::join(paths_, ", "), has_more_paths_ ? " and more" : "");
}

}  // namespace kvorum::archive
