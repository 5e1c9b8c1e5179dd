#include "sim/check/lock_checker.h"

#include <algorithm>
#include <limits>
#include <map>
#include <string>

#include "sim/check/reports.h"

namespace kvorum::sim {
namespace {

/// The first revision from `held.revision` on at which the holder's key does not exist.
int64_t EndOf(const LockHeld& held, const KvModel& model) {
  for (int64_t revision = held.revision; revision <= model.last_revision(); ++revision) {
    const mvccpb::KeyValue* pair = model.Get(held.key, revision);
    if (pair == nullptr || pair->create_revision() != held.key_revision) return revision;
  }
  return std::numeric_limits<int64_t>::max();
}

}  // namespace

Violations CheckLocks(const History& history, const KvModel& model, const KvVerdict& verdict) {
  Reports reports;
  std::map<std::string, std::vector<const LockHeld*>> by_name;
  for (const LockHeld& held : history.locks) by_name[held.name].push_back(&held);
  for (auto& [name, holders] : by_name) {
    std::sort(holders.begin(), holders.end(),
              [](const LockHeld* a, const LockHeld* b) { return a->revision < b->revision; });
    const LockHeld* last = nullptr;
    int64_t last_end = 0;
    for (const LockHeld* held : holders) {
      const int64_t end = EndOf(*held, model);
      if (end == held->revision) {
        reports.Add("{} was told to hold {} at revision {}, at which {} is not there", held->client, name,
                    held->revision, held->key);
      }
      const size_t maker = end > model.last_revision() ? kNobody : verdict.maker(end);
      if (maker != kNobody && history.operations[maker].invoked < held->given_back) {
        reports.Add("{} holds {} from revision {} on, and a request takes {} away at revision {}",
                    held->client, name, held->revision, held->key, end);
      }
      // Two calls with the same key are one holder.
      if (last != nullptr && last->key_revision != held->key_revision && held->revision < last_end) {
        reports.Add("{} holds {} from revision {} on, and {} does so from {} to {}", held->client, name,
                    held->revision, last->client, last->revision, last_end);
      }
      if (end > last_end) {
        last = held;
        last_end = end;
      }
    }
  }
  return reports.Take();
}

}  // namespace kvorum::sim
