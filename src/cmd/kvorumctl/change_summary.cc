#include "cmd/kvorumctl/change_summary.h"

#include <algorithm>
#include <tuple>

#include "base/shell_word.h"
#include "cmd/kvorumctl/kubernetes_object.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

/// Further keys count for the prefix of the whole list, and further namespaces as plain keys.
constexpr size_t kMaxSummaryGroups = 20'000;
constexpr size_t kMaxCreations = 200'000;
/// A longer pause ends a run of deletions.
constexpr int64_t kMaxPauseSeconds = 5;

ChangeSummary::Deletion DeletionFrom(const archive::Change& change) {
  return {.prefix = change.key,
          .first_revision = change.revision,
          .first_unix_seconds = change.unix_seconds,
          .user = change.user};
}

}  // namespace

std::string ChangeSummary::Deletion::UndoCommand() const {
  // A shell would cut the argument there, and so widen the prefix.
  if (prefix.contains('\0')) return "";
  const std::string target = fmt::format("--to {}", first_revision - 1);
  if (!kubernetes_namespace.empty())
    return fmt::format("kvorumctl rollback --kubernetes-namespace {} {}", ShellWord(kubernetes_namespace),
                       target);
  const std::string flags = (keys == 1 ? "--exact " : "") + target;
  return prefix.starts_with('-') ? fmt::format("kvorumctl rollback {} -- {}", flags, ShellWord(prefix))
                                 : fmt::format("kvorumctl rollback {} {}", ShellWord(prefix), flags);
}

std::string ChangeSummary::SharedPrefix(const std::string& a, const std::string& b) const {
  const std::string shared(a.begin(), std::ranges::mismatch(a, b).in1);
  return shared.substr(0, std::max(shared.rfind('/') + 1, prefix_.size()));
}

ChangeSummary::Tally& ChangeSummary::TallyOf(const std::string& key) {
  // A slash right after the prefix ends no segment.
  const size_t slash = key.find(
      '/', std::max(prefix_.size() + 1, key.starts_with(layout_.root()) ? layout_.root().size() : 0));
  std::string_view name =
      std::string_view(key).substr(0, slash == std::string::npos ? prefix_.size() : slash + 1);
  if (tallies_.size() >= kMaxSummaryGroups && !tallies_.contains(name)) name = prefix_;
  auto found = tallies_.find(name);
  if (found == tallies_.end()) found = tallies_.emplace(name, Tally{.group = {.prefix = key}}).first;
  found->second.group.prefix = SharedPrefix(found->second.group.prefix, key);
  return found->second;
}

void ChangeSummary::FollowNamespace(const std::string& name, const archive::Change& change) {
  const auto known = namespaces_.find(name);
  if (change.is_deletion) {
    if (known != namespaces_.end()) known->second.is_unfinished = false;
    return;
  }
  // If the value is encrypted, any update may have begun the deletion.
  const std::optional<KubernetesObject> object = ParseKubernetesObject(change.value);
  const bool may_be_terminating = object ? object->deleted_unix_seconds.has_value() : !change.is_creation;
  if (!may_be_terminating || (known != namespaces_.end() && known->second.is_unfinished)) return;
  if (known == namespaces_.end() && namespaces_.size() >= kMaxSummaryGroups) return;
  Deletion& deletion = namespaces_[name] = DeletionFrom(change);
  deletion.kubernetes_namespace = name;
  deletion.is_unfinished = true;
  deletion.is_certain = object.has_value();
}

void ChangeSummary::Extend(Deletion& run, const archive::Change& change) const {
  if (run.keys == 0) run = DeletionFrom(change);
  if (++run.keys > 1) run.prefix = SharedPrefix(run.prefix, change.key);
  run.last_unix_seconds = change.unix_seconds;
}

void ChangeSummary::AddDeletion(Tally& tally, const archive::Change& change) {
  Deletion& run = tally.current;
  if (tally.last_revision.first_revision != change.revision) tally.last_revision = {};
  // The state before the run lacks a key that was created later.
  const auto creation = creations_.find(std::hash<std::string>()(change.key));
  const bool is_younger = creation != creations_.end() && creation->second >= run.first_revision;
  if (is_younger || run.user != change.user || change.unix_seconds - run.last_unix_seconds > kMaxPauseSeconds)
    run = tally.last_revision;
  Extend(run, change);
  Extend(tally.last_revision, change);
  if (run.keys >= tally.largest.keys) tally.largest = run;
}

void ChangeSummary::Add(const archive::Change& change, bool is_listed) {
  const std::string name(layout_.NamespaceOf(change.key));
  const auto known = namespaces_.find(name);
  const bool is_of_namespace = known != namespaces_.end() && known->second.is_unfinished;
  if (!name.empty() && change.key == layout_.KeyOfNamespace(name)) FollowNamespace(name, change);
  if (change.is_creation) {
    if (creations_.size() == kMaxCreations) creations_.clear();
    creations_[std::hash<std::string>()(change.key)] = change.revision;
  }
  if (!is_listed) return;
  Tally& tally = TallyOf(change.key);
  ++(change.is_deletion   ? tally.group.deleted
     : change.is_creation ? tally.group.created
                          : tally.group.changed);
  if (!change.is_deletion) return;
  if (is_of_namespace) ++known->second.keys;
  if (!(is_of_namespace && known->second.is_certain) && !layout_.IsTransient(change.key))
    AddDeletion(tally, change);
}

std::vector<ChangeSummary::Group> ChangeSummary::Groups() const {
  std::vector<Group> groups;
  groups.reserve(tallies_.size());
  for (const auto& [name, tally] : tallies_) groups.push_back(tally.group);
  std::ranges::stable_sort(groups, std::greater(), [](const Group& group) {
    return std::pair(group.deleted, group.created + group.changed);
  });
  return groups;
}

std::vector<ChangeSummary::Deletion> ChangeSummary::Deletions() const {
  // One request can delete keys in several groups.
  std::map<int64_t, Deletion> by_revision;
  for (const auto& [name, tally] : tallies_) {
    if (tally.largest.keys == 0) continue;
    const auto [merged, is_new] = by_revision.emplace(tally.largest.first_revision, tally.largest);
    if (is_new) continue;
    merged->second.prefix = SharedPrefix(merged->second.prefix, tally.largest.prefix);
    merged->second.keys += tally.largest.keys;
  }
  std::vector<Deletion> deletions;
  for (const auto& [name, deletion] : namespaces_) {
    if (deletion.keys > 0 && (deletion.is_certain || !deletion.is_unfinished)) deletions.push_back(deletion);
  }
  for (const auto& [revision, deletion] : by_revision) deletions.push_back(deletion);
  std::ranges::stable_sort(deletions, std::greater(), [](const Deletion& deletion) {
    return std::tuple(!deletion.kubernetes_namespace.empty(), deletion.keys, deletion.first_revision);
  });
  return deletions;
}

}  // namespace kvorum::ctl
