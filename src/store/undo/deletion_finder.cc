#include "store/undo/deletion_finder.h"

#include <algorithm>
#include <cstdlib>
#include <ranges>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "base/lock_key.h"
#include "store/undo/kubernetes_object.h"

namespace kvorum::undo {
namespace {

/// A longer pause ends a run.
constexpr int64_t kMaxPauseSeconds = 5;
/// So many runs in neighbouring folders are one deletion, unless one of them has nearly all the keys.
constexpr size_t kMinMergedRuns = 3;
constexpr int64_t kMinLargeKeys = 10;
constexpr size_t kMaxLargeOffers = 50;
constexpr size_t kMaxSmallOffers = 5;
// Bounds on the memory and the time.
constexpr size_t kMaxTracks = 20'000;
constexpr size_t kMaxRuns = 50'000;
constexpr size_t kMaxSpansPerFolder = 64;
constexpr size_t kMaxMergeDepth = 12;

std::string FolderOf(const std::string& key) { return key.substr(0, key.rfind('/') + 1); }

/// The first `depth` segments; empty if `key` has fewer.
std::string FolderAt(const std::string& key, size_t depth) {
  size_t end = 0;
  for (; depth > 0; --depth) {
    end = key.find('/', end + 1);  // a leading slash ends no segment
    if (end == std::string::npos) return "";
  }
  return key.substr(0, end + 1);
}

/// Whether one value was taken from the queue recipe of etcd's Go client and our library. Its keys end with
/// the time of the push in nanoseconds.
bool IsDequeuing(const Deletion& deletion) {
  constexpr int64_t kNanosecondsPerSecond = 1'000'000'000;
  constexpr int64_t kMaxAgeSeconds = int64_t{7} * 24 * 3600;
  int64_t time = 0;
  return deletion.keys == 1 && deletion.first_unix_seconds > kMaxAgeSeconds &&
         absl::SimpleAtoi(deletion.prefix.substr(deletion.prefix.rfind('/') + 1), &time) &&
         std::abs((time / kNanosecondsPerSecond) - deletion.first_unix_seconds) < kMaxAgeSeconds;
}

/// Whether our library's consumers have written the key (api/client/queue_keys.h).
bool IsStateOfQueue(const std::string& key) {
  const std::string folder = FolderOf(key);
  constexpr size_t kMinDigits = 11;
  const size_t digits =
      std::min(key.find_first_not_of("0123456789", folder.size()), key.size()) - folder.size();
  return digits >= kMinDigits && (key.starts_with('.') || key.contains("/.")) &&
         (folder.ends_with("/taken/") || folder.ends_with("/workers/") || folder.ends_with("/receipts/"));
}

bool IsLarger(const Deletion& a, const Deletion& b) {
  const auto rank = [](const Deletion& one) {
    return std::tuple(!one.kubernetes_namespace.empty(), one.keys, one.first_revision);
  };
  return rank(a) > rank(b);
}

Deletion DeletionOf(const Change& change) {
  return {.prefix = change.key,
          .keys = 1,
          .first_revision = change.revision,
          .last_revision = change.revision,
          .first_unix_seconds = change.unix_seconds,
          .last_unix_seconds = change.unix_seconds,
          .user = change.user};
}

}  // namespace

void DeletionFinder::FollowNamespace(const std::string& name, const Change& change) {
  const auto known = namespaces_.find(name);
  if (change.is_deletion) {
    if (known != namespaces_.end()) known->second.is_unfinished = false;
    return;
  }
  // If the value is encrypted, any update may have begun the deletion.
  const std::optional<KubernetesObject> object = ParseKubernetesObject(change.value);
  const bool may_be_terminating = object ? object->deleted_unix_seconds.has_value() : !change.is_creation;
  if (!may_be_terminating || (known != namespaces_.end() && known->second.is_unfinished)) return;
  if (known == namespaces_.end() && namespaces_.size() >= kMaxTracks) return;
  Namespace& deletion = namespaces_[name] = {DeletionOf(change), object.has_value()};
  deletion.keys = 0;
  deletion.kubernetes_namespace = name;
  deletion.is_unfinished = true;
}

void DeletionFinder::Add(const Change& change, bool is_listed) {
  if (change.revision != revision_.first_revision) EndRevision();
  const std::string_view name = layout_.NamespaceOf(change.key);
  const auto known = namespaces_.find(name);
  const bool is_of_namespace = known != namespaces_.end() && known->second.is_unfinished;
  if (!name.empty() && change.key == layout_.KeyOfNamespace(name)) FollowNamespace(std::string(name), change);
  if (!is_listed || !change.is_deletion) return;
  if (is_of_namespace) {
    ++known->second.keys;
    known->second.last_revision = change.revision;
    if (known->second.is_certain) return;
  }
  const Version previous = change.previous.value_or(Version());
  if (previous.has_lease_ended || IsLockKey(change.key, previous.lease) || layout_.IsTransient(change.key) ||
      IsStateOfQueue(change.key))
    return;
  Absorb(revision_, DeletionOf(change));
  newest_creation_ = std::max(newest_creation_, previous.create_revision);
}

void DeletionFinder::Absorb(Deletion& run, const Deletion& more) const {
  if (run.keys == 0) {
    run = more;
    return;
  }
  // The prefix ends at a separator, such as that of "flag-".
  auto shared = static_cast<size_t>(std::ranges::mismatch(run.prefix, more.prefix).in1 - run.prefix.begin());
  while (shared > prefix_.size() && !absl::ascii_ispunct(static_cast<unsigned char>(run.prefix[shared - 1])))
    --shared;
  run.prefix.resize(shared);
  run.keys += more.keys;
  run.last_revision = std::max(run.last_revision, more.last_revision);
  run.last_unix_seconds = std::max(run.last_unix_seconds, more.last_unix_seconds);
}

// A revision joins an open run that began after its keys were created. So the jobs of a queue form no run,
// and the keys of a mistake stay together, even in the same folder.
void DeletionFinder::EndRevision() {
  Run next = std::exchange(revision_, {});
  const int64_t created = std::exchange(newest_creation_, 0);
  if (next.keys == 0 || IsDequeuing(next)) return;
  if (tracks_.size() >= kMaxTracks) CloseTracks();
  const bool is_bulk = next.keys > 1;
  Track& track = tracks_[{is_bulk ? next.prefix : FolderOf(next.prefix), next.user, is_bulk}];
  for (Run* const run : {&track.largest, &track.latest}) {
    if (next.first_unix_seconds - run->last_unix_seconds > kMaxPauseSeconds) Close(*run);
  }
  const auto takes = [created](const Run& run) { return run.keys > 0 && created < run.first_revision; };
  if (takes(track.largest)) return Absorb(track.largest, next);
  if (takes(track.latest)) {
    Absorb(track.latest, next);
  } else {
    next.is_refill = track.largest.keys > 0 || track.latest.keys > 0;
    Close(track.latest);
    track.latest = std::move(next);
  }
  if (track.latest.keys < track.largest.keys) return;
  Close(track.largest);
  std::swap(track.largest, track.latest);
}

void DeletionFinder::Close(Run& run) {
  Run closed = std::exchange(run, {});
  if (closed.keys == 0) return;
  if (closed.is_refill && (refills_.size() < kMaxTracks || refills_.contains(FolderOf(closed.prefix)))) {
    std::vector<Span>& spans = refills_[FolderOf(closed.prefix)];
    spans.size() < kMaxSpansPerFolder ? spans.push_back({closed.first_revision, closed.last_revision})
                                      : static_cast<void>(spans.back().second = closed.last_revision);
  }
  if (closed.is_refill && closed.keys == 1) return;
  runs_.push_back(std::move(closed));
  if (runs_.size() < kMaxRuns) return;
  std::ranges::nth_element(runs_, runs_.begin() + kMaxRuns / 2, IsLarger);
  runs_.resize(kMaxRuns / 2);
  dropped_ += kMaxRuns / 2;
}

void DeletionFinder::CloseTracks() {
  for (auto& [name, track] : std::exchange(tracks_, {})) {
    Close(track.largest);
    Close(track.latest);
  }
}

bool DeletionFinder::HasRefill(const std::string& folder, int64_t first_revision,
                               int64_t last_revision) const {
  const auto overlaps = [&](const Span& span) {
    return span.first <= last_revision && span.second >= first_revision;
  };
  for (auto at = refills_.lower_bound(folder); at != refills_.end() && at->first.starts_with(folder); ++at) {
    if (std::ranges::any_of(at->second, overlaps)) return true;
  }
  return false;
}

/// Adds `runs` to `runs_`, and joins those that follow each other without a pause. A run stays apart if the
/// wider prefix would bring back the consumed jobs of a queue.
void DeletionFinder::MergeIn(const std::string& folder, std::vector<Run> runs) {
  std::ranges::sort(runs, {}, &Run::first_revision);
  for (auto begin = runs.begin(); begin != runs.end();) {
    Run merged;
    int64_t largest = 0;
    auto end = begin;
    for (; end != runs.end(); ++end) {
      if (end != begin &&
          (end->user != merged.user || end->first_unix_seconds - merged.last_unix_seconds > kMaxPauseSeconds))
        break;
      Absorb(merged, *end);
      largest = std::max(largest, end->keys);
    }
    const bool merges = std::cmp_greater_equal(end - begin, kMinMergedRuns) &&
                        5 * largest <= 4 * merged.keys &&
                        !HasRefill(folder, merged.first_revision, merged.last_revision);
    merges ? runs_.push_back(std::move(merged))
           : runs_.append_range(std::ranges::subrange(begin, end) | std::views::as_rvalue);
    begin = end;
  }
}

DeletionFinder::Found DeletionFinder::Finish() {
  EndRevision();
  CloseTracks();
  for (size_t depth = kMaxMergeDepth; depth > 0; --depth) {
    std::map<std::string, std::vector<Run>> folders;
    for (Run& run : std::exchange(runs_, {})) {
      const std::string folder = FolderAt(run.prefix, depth);
      // Kubernetes' resources have nothing to do with each other.
      (folder.empty() || folder == layout_.root() ? runs_ : folders[folder]).push_back(std::move(run));
    }
    for (auto& [folder, runs] : folders) MergeIn(folder, std::move(runs));
  }
  Found found{.deletions = {runs_.begin(), runs_.end()}, .left_out = dropped_};
  for (const auto& [name, deletion] : namespaces_) {
    if (deletion.keys > 0 && (deletion.is_certain || !deletion.is_unfinished))
      found.deletions.push_back(deletion);
  }
  std::ranges::sort(found.deletions, IsLarger);
  const auto large = static_cast<size_t>(std::ranges::count_if(found.deletions, [](const Deletion& one) {
    return one.keys >= kMinLargeKeys || !one.kubernetes_namespace.empty();
  }));
  const size_t offered =
      std::min(found.deletions.size(), std::clamp(large, kMaxSmallOffers, kMaxLargeOffers));
  found.left_out += static_cast<int64_t>(found.deletions.size() - offered);
  found.deletions.resize(offered);
  return found;
}

}  // namespace kvorum::undo
