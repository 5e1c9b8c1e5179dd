#include "cmd/kvorumctl/kubernetes_rules.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/config/time_text.h"
#include "base/counted.h"
#include "base/shell_word.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

using client::KeyVersions;
using undo::KubernetesKeys;
using undo::KubernetesObject;
using undo::ParseKubernetesObject;

constexpr std::string_view kDefinitions = "apiextensions.k8s.io/customresourcedefinitions/";
constexpr std::string_view kServices = "services/specs/";

/// "widgets.example.com" for "example.com/widgets/". Empty for a resource that the API server has built in.
std::string DefinitionOf(std::string_view resource) {
  if (!resource.contains('.') || resource == kDefinitions || resource.starts_with("apiregistration.k8s.io/"))
    return "";
  resource.remove_suffix(1);
  const size_t slash = resource.find('/');
  return fmt::format("{}.{}", resource.substr(slash + 1), resource.substr(0, slash));
}

std::string HowToFind(const std::string& prefix) {
  return fmt::format("`kvorumctl changes {} --deleted --since TIME` shows how", ShellWord(prefix));
}

/// Moves each owner ahead of its dependents, and otherwise keeps the order. The order of creation alone fails
/// for an adopted object, and for objects that an earlier rollback has created in one revision.
void PutOwnersFirst(std::vector<KeyVersions>& keys) {
  std::map<std::string, size_t> by_uid;
  std::vector<std::vector<std::string>> owners(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    std::optional<KubernetesObject> object =
        keys[i].then ? ParseKubernetesObject(keys[i].then->value) : std::nullopt;
    if (!object) continue;
    by_uid[object->uid] = i;
    for (KubernetesObject::Owner& owner : object->owners) owners[i].push_back(std::move(owner.uid));
  }
  std::vector<KeyVersions> sorted;
  std::vector<bool> is_seen(keys.size());
  std::vector<size_t> waiting;
  const auto visit = [&](size_t i) {
    if (!is_seen[i]) waiting.push_back(i);
    is_seen[i] = true;
  };
  for (size_t i = 0; i < keys.size(); ++i) {
    for (visit(i); !waiting.empty();) {
      std::vector<std::string>& remaining = owners[waiting.back()];
      if (remaining.empty()) {
        sorted.push_back(std::move(keys[waiting.back()]));
        waiting.pop_back();
        continue;
      }
      const auto owner = by_uid.find(remaining.back());
      remaining.pop_back();
      if (owner != by_uid.end()) visit(owner->second);
    }
  }
  keys = std::move(sorted);
}

}  // namespace

bool KubernetesRules::Covers(const KeyVersions& versions) {
  return versions.then && versions.differ() && KubernetesKeys::Of(versions.key(), versions.then->value);
}

absl::Status KubernetesRules::Arrange(std::vector<KeyVersions>& keys) {
  for (KeyVersions& versions : keys) {
    if (!Covers(versions)) continue;
    KeyValue& pair = *versions.then;
    KVORUM_RETURN_IF_ERROR(TakeLastIntactVersion(pair));
    if (const auto layout = KubernetesKeys::Of(pair.key, pair.value); layout && versions.differ()) {
      objects_[pair.key] = {.layout = *layout,
                            .fields = ParseKubernetesObject(pair.value),
                            .encryption_key = std::string(undo::EncryptionKeyOf(pair.value))};
    }
  }
  if (objects_.empty()) return absl::OkStatus();
  KVORUM_RETURN_IF_ERROR(LeaveOutTakenServices());
  std::erase_if(keys, [this](const KeyVersions& versions) {
    return Covers(versions) && !objects_.contains(versions.key());
  });
  KVORUM_RETURN_IF_ERROR(CheckEncryptionKeys());
  KVORUM_RETURN_IF_ERROR(CheckDefinitions(keys));
  KVORUM_RETURN_IF_ERROR(CheckOwners());
  KVORUM_RETURN_IF_ERROR(CheckOwnerChains());
  for (const auto& [key, object] : objects_) {
    if (object.layout.ResourceOf(key) == "persistentvolumeclaims/")
      on_note_(Note::kUnchecked, key, "whether its volume still exists");
  }
  std::ranges::stable_sort(keys, {}, [this](const KeyVersions& versions) {
    const auto object = objects_.find(versions.key());
    const bool is_namespace =
        object != objects_.end() && object->second.layout.ResourceOf(object->first) == "namespaces/";
    return std::pair(!is_namespace, versions.then ? versions.then->create_revision : 0);
  });
  PutOwnersFirst(keys);
  return absl::OkStatus();
}

absl::Status KubernetesRules::TakeLastIntactVersion(KeyValue& pair) {
  while (true) {
    const std::optional<KubernetesObject> object = ParseKubernetesObject(pair.value);
    if (!object || !object->deleted_unix_seconds) return absl::OkStatus();
    absl::StatusOr<std::optional<KeyValue>> earlier = store_.Get(pair.key, pair.mod_revision - 1);
    if (!earlier.ok() && !absl::IsOutOfRange(earlier.status())) return earlier.status();
    if (std::optional<KeyValue> found = earlier.value_or(std::nullopt);
        found && found->create_revision == pair.create_revision) {
      pair = *std::move(found);
      continue;
    }
    on_note_(
        Note::kRefused, pair.key,
        fmt::format("it was being deleted, and its earlier versions are compacted. Roll back this key with "
                    "--exact --to a time before {}, and leave it out here with --exclude",
                    config::TimeTextWithZone(WallTime(std::chrono::seconds(*object->deleted_unix_seconds)))));
    return absl::OkStatus();
  }
}

absl::Status KubernetesRules::LeaveOutTakenServices() {
  std::set<std::string> prefixes;
  for (const auto& [key, object] : objects_) {
    if (object.layout.ResourceOf(key) == kServices)
      prefixes.insert(object.layout.root() + std::string(kServices));
  }
  for (const std::string& prefix : prefixes) {
    std::map<std::string, std::string> holders;  // by claim
    bool is_readable = true;
    KVORUM_RETURN_IF_ERROR(
        store_.Scan(prefix, /*keys_only=*/false, [&](const std::string& key, const std::string& value) {
          const std::optional<KubernetesObject> service = ParseKubernetesObject(value);
          is_readable = is_readable && service;
          if (!service || objects_.contains(key)) return true;
          for (const std::string& claim : service->claims) holders[claim] = key;
          return true;
        }));
    std::erase_if(objects_, [&](const auto& entry) {
      const auto& [key, object] = entry;
      if (!key.starts_with(prefix)) return false;
      for (const std::string& claim : object.fields ? object.fields->claims : std::vector<std::string>()) {
        if (!holders.contains(claim)) continue;
        on_note_(Note::kLeftOut, key, fmt::format("its {} now belongs to {}", claim, holders[claim]));
        return true;
      }
      if (!is_readable || !object.fields)
        on_note_(Note::kUnchecked, key,
                 "whether its address and ports are free, because Services are encrypted");
      return false;
    });
  }
  return absl::OkStatus();
}

// The API server lists no object of a resource while it cannot decrypt one.
absl::Status KubernetesRules::CheckEncryptionKeys() {
  std::map<std::pair<std::string, std::string>, int64_t> counts;  // by resource and encryption key
  for (const auto& [key, object] : objects_) {
    if (!object.fields)
      ++counts[{object.layout.root() + std::string(object.layout.ResourceOf(key)), object.encryption_key}];
  }
  for (const auto& [group, count] : counts) {
    const auto& [resource, encryption_key] = group;
    bool is_in_use = false;
    KVORUM_RETURN_IF_ERROR(
        store_.Scan(resource, /*keys_only=*/false, [&](const std::string&, const std::string& value) {
          is_in_use = value.starts_with(encryption_key);
          return !is_in_use;
        }));
    const std::string objects = Counted(count, "encrypted object");
    on_note_(is_in_use ? Note::kUnchecked : Note::kRefused, resource,
             is_in_use ? fmt::format("the owners of {}, or whether a deletion had begun", objects)
                       : fmt::format("the key {} of {} is in no current value. Put that key back into the "
                                     "EncryptionConfiguration of each API server, and add --force",
                                     encryption_key, objects));
  }
  return absl::OkStatus();
}

absl::Status KubernetesRules::CheckDefinitions(const std::vector<KeyVersions>& keys) {
  std::map<std::string, std::optional<KeyValue>> definitions;  // as they will be
  for (const KeyVersions& versions : keys) {
    if (versions.key().contains(kDefinitions) && versions.differ())
      definitions[versions.key()] = versions.then ? std::optional(*versions.then) : std::nullopt;
  }
  std::map<std::string, std::optional<KubernetesObject>> parsed;
  for (const auto& [key, object] : objects_) {
    const std::string name = DefinitionOf(object.layout.ResourceOf(key));
    if (name.empty()) continue;
    const std::string place = fmt::format("{}{}{}", object.layout.root(), kDefinitions, name);
    if (!definitions.contains(place)) {
      KVORUM_ASSIGN_OR_RETURN(definitions[place], store_.Get(place, 0));
    }
    const std::optional<KeyValue>& stored = definitions[place];
    if (stored && !parsed.contains(place)) parsed[place] = ParseKubernetesObject(stored->value);
    const std::optional<KubernetesObject>& definition = parsed[place];
    if (!stored || (definition && definition->deleted_unix_seconds)) {
      on_note_(Note::kRefused, key,
               fmt::format("its definition {} is gone. Restore that first: {}", name, HowToFind(place)));
    } else if (definition && object.fields) {
      const std::string version =
          object.fields->api_version.substr(object.fields->api_version.rfind('/') + 1);
      if (std::ranges::contains(definition->versions, version)) continue;
      on_note_(Note::kRefused, key,
               fmt::format("its definition {} no longer has the version {}. Add that version again", name,
                           version));
    }
  }
  return absl::OkStatus();
}

// A reference names no key, so the candidates are all keys that end with the owner's name.
absl::Status KubernetesRules::CheckOwners() {
  std::set<std::string> present;  // UIDs
  for (const auto& [key, object] : objects_) {
    if (object.fields) present.insert(object.fields->uid);
  }
  const auto is_present = [&](const KubernetesObject::Owner& owner) { return present.contains(owner.uid); };
  std::map<std::string, std::set<std::string>> wanted;  // names, by root
  for (const auto& [key, object] : objects_) {
    if (!object.fields || std::ranges::any_of(object.fields->owners, is_present)) continue;
    for (const KubernetesObject::Owner& owner : object.fields->owners)
      wanted[object.layout.root()].insert(owner.name);
  }
  std::set<std::string> unreadable;  // names of encrypted candidates, with their namespaces
  const auto note_unreadable = [&](const std::string& root, const std::string& key) {
    unreadable.insert(
        fmt::format("{}/{}", KubernetesKeys(root).NamespaceOf(key), key.substr(key.rfind('/') + 1)));
  };
  for (const auto& [key, object] : objects_) {
    if (!object.fields) note_unreadable(object.layout.root(), key);
  }
  for (const auto& [root, names] : wanted) {
    std::vector<std::string> candidates;
    KVORUM_RETURN_IF_ERROR(
        store_.Scan(root, /*keys_only=*/true, [&](const std::string& key, const std::string&) {
          if (names.contains(key.substr(key.rfind('/') + 1)) && !objects_.contains(key))
            candidates.push_back(key);
          return true;
        }));
    for (const std::string& key : candidates) {
      KVORUM_ASSIGN_OR_RETURN(const std::optional<KeyValue> pair, store_.Get(key, 0));
      const auto owner = pair ? ParseKubernetesObject(pair->value) : std::nullopt;
      if (owner && !owner->deleted_unix_seconds) present.insert(owner->uid);
      if (pair && !owner) note_unreadable(root, key);
    }
  }
  for (const auto& [key, object] : objects_) {
    if (!object.fields || object.fields->owners.empty() ||
        std::ranges::any_of(object.fields->owners, is_present))
      continue;
    const KubernetesObject::Owner& owner = object.fields->owners.front();
    if (unreadable.contains(object.fields->name_of_namespace + "/" + owner.name) ||
        unreadable.contains("/" + owner.name)) {
      on_note_(Note::kUnchecked, key,
               fmt::format("whether its owner, the {} {}, exists", owner.kind, owner.name));
    } else {
      on_note_(Note::kRefused, key,
               fmt::format("its owner, the {} {}, is gone. Restore that first: {}", owner.kind, owner.name,
                           HowToFind(object.layout.root())));
    }
  }
  return absl::OkStatus();
}

// The garbage collector remembers the UIDs of deleted owners. If it meets the end of a chain first, it looks
// up the middle object, and deletes that one, because it takes the top one for missing.
absl::Status KubernetesRules::CheckOwnerChains() {
  std::map<std::string, const std::string*> keys;  // by UID
  std::set<std::string> owners;
  for (const auto& [key, object] : objects_) {
    if (!object.fields) continue;
    keys[object.fields->uid] = &key;
    for (const KubernetesObject::Owner& owner : object.fields->owners) owners.insert(owner.uid);
  }
  std::map<std::string, int64_t> deleted_by;  // a revision, by the key of the controller manager's Lease
  for (const auto& [key, object] : objects_) {
    const auto returns = [&](const KubernetesObject::Owner& owner) { return keys.contains(owner.uid); };
    if (!object.fields || !owners.contains(object.fields->uid) ||
        std::ranges::none_of(object.fields->owners, returns))
      continue;
    KVORUM_ASSIGN_OR_RETURN(const std::optional<KeyValue> current, store_.Get(key, 0));
    if (current) continue;
    KVORUM_ASSIGN_OR_RETURN(const int64_t deleted, store_.LastChange(key));
    int64_t& last = deleted_by[object.layout.root() + "leases/kube-system/kube-controller-manager"];
    last = std::max(last, deleted);
  }
  constexpr std::string_view kWhy =
      "Its garbage collector remembers the deleted owners, and would delete restored chains of three objects "
      "again";
  for (const auto& [key, revision] : deleted_by) {
    KVORUM_ASSIGN_OR_RETURN(const std::optional<KeyValue> then, store_.Get(key, revision));
    KVORUM_ASSIGN_OR_RETURN(const std::optional<KeyValue> now, store_.Get(key, 0));
    const auto earlier = then ? ParseKubernetesObject(then->value) : std::nullopt;
    const auto current = now ? ParseKubernetesObject(now->value) : std::nullopt;
    if (!current) {
      on_note_(
          Note::kUnchecked, key,
          fmt::format("whether the controller manager was restarted after the deletion. Restart it first. {}",
                      kWhy));
    } else if (earlier && earlier->holder == current->holder) {
      on_note_(Note::kRefused, key,
               fmt::format("restart the controller manager first, and wait until it leads. {}", kWhy));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> KubernetesRules::FindDeletedAgain() {
  std::vector<std::string> deleted;
  for (const auto& [key, object] : objects_) {
    KVORUM_ASSIGN_OR_RETURN(const std::optional<KeyValue> pair, store_.Get(key, 0));
    const auto current = pair ? ParseKubernetesObject(pair->value) : std::nullopt;
    if (!pair ||
        (current && (current->deleted_unix_seconds || (object.fields && current->uid != object.fields->uid))))
      deleted.push_back(key);
  }
  return deleted;
}

}  // namespace kvorum::ctl
