#include "cmd/kvorumctl/namespace_plan.h"

#include <algorithm>
#include <optional>

#include "base/config/time_text.h"
#include "base/status.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/kubernetes_object.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

using client::KeyVersions;

/// Whether a rollback has written the current version: the object is the same, but its key is newer.
bool IsRestored(const KeyValue& now, const KeyValue& then) {
  if (now.create_revision == then.create_revision) return false;
  const std::optional<KubernetesObject> current = ParseKubernetesObject(now.value);
  const std::optional<KubernetesObject> earlier = ParseKubernetesObject(then.value);
  return current && earlier ? current->uid == earlier->uid : now.value == then.value;
}

/// "widgets.example.com" for "example.com/widgets/".
std::string DefinitionOf(std::string_view resource) {
  resource.remove_suffix(1);
  const size_t slash = resource.find('/');
  return fmt::format("{}.{}", resource.substr(slash + 1), resource.substr(0, slash));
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
    owners[i] = std::move(object->owner_uids);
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

void NamespacePlan::AddCurrentService(const std::string& key, std::string_view value, bool is_new) {
  const std::optional<KubernetesObject> service = ParseKubernetesObject(value);
  has_new_services_ = has_new_services_ || is_new;
  has_new_unreadable_services_ = has_new_unreadable_services_ || (is_new && !service);
  if (!service) return;
  for (const std::string& claim : service->claims) claims_[claim] = key;
}

absl::Status NamespacePlan::CheckNamespace(const std::vector<KeyVersions>& keys) const {
  const auto refuse = [this](std::string_view why) {
    return absl::FailedPreconditionError(
        fmt::format("the namespace {} {}; nothing was changed", cli::ReadableKey(options_.name), why));
  };
  const auto own = std::ranges::find(keys, options_.layout.KeyOfNamespace(options_.name), &KeyVersions::key);
  if (own == keys.end() || !own->then) {
    return refuse(
        fmt::format("did not exist at the target. `kvorumctl changes {} --since TIME` finds its deletion",
                    options_.layout.root()));
  }
  const std::optional<KubernetesObject> earlier = ParseKubernetesObject(own->then->value);
  if (earlier && earlier->deleted_unix_seconds) {
    return refuse(fmt::format(
        "was already being deleted at the target. Choose a target before {}",
        config::TimeTextWithZone(WallTime(std::chrono::seconds(*earlier->deleted_unix_seconds)))));
  }
  if (own->now) {
    const std::optional<KubernetesObject> current = ParseKubernetesObject(own->now->value);
    if (current && current->deleted_unix_seconds)
      return refuse("is still being deleted. Wait until it is gone");
    if (IsRestored(*own->now, *own->then)) return absl::OkStatus();
    return refuse(own->now->create_revision == own->then->create_revision
                      ? "still exists. To roll back objects in it, use --pattern"
                      : "has been created again. Delete the new namespace first, or use --pattern");
  }
  for (const KeyVersions& versions : keys) {
    if (!versions.now || options_.layout.IsTransient(versions.key()) ||
        options_.selection->HasPatternFor(versions.key()))
      continue;
    return refuse(
        fmt::format("is not fully gone, because {} still exists. Delete such keys, or use --exclude",
                    cli::ReadableKey(versions.key())));
  }
  return absl::OkStatus();
}

std::string NamespacePlan::ReasonToLeaveOut(const KeyVersions& versions) const {
  const std::string& key = versions.key();
  const std::optional<KubernetesObject> object = ParseKubernetesObject(versions.then->value);
  if (!options_.selection->HasPatternFor(key)) {
    if (options_.layout.IsTransient(key)) {
      if (options_.layout.ResourceOf(key) == "services/endpoints/")
        return "it lists addresses; a controller lists them again only for a Service with a selector";
      const bool is_lost = options_.layout.ResourceOf(key) == "pods/" && object && object->owner_uids.empty();
      return is_lost ? "it is a Pod; this one has no controller that creates it again"
                     : "events, Leases, endpoints and Pods describe running processes";
    }
    // Only when a rollback is repeated: controllers or people have worked on the object since.
    if (versions.now) return "it exists again";
  }
  if (!object || !IsService(key)) return "";
  for (const std::string& claim : object->claims) {
    if (const auto other = claims_.find(claim); other != claims_.end() && other->second != key)
      return cli::ReadableKey(fmt::format("its {} now belongs to {}", claim, other->second));
  }
  return "";
}

std::string_view NamespacePlan::DoubtAbout(const KeyValue& object) const {
  const std::string_view resource = options_.layout.ResourceOf(object.key);
  if (resource == "persistentvolumeclaims/") return "whether its volume still exists";
  if (resource.contains('.') && !definitions_.contains(DefinitionOf(resource)))
    return "whether the API server still serves this resource, which has no CustomResourceDefinition";
  const bool is_readable = ParseKubernetesObject(object.value).has_value();
  if (IsService(object.key) && (is_readable ? has_new_unreadable_services_ : has_new_services_))
    return "whether its address and ports are free, because Services are encrypted";
  if (resource == "namespaces/" && !is_readable)
    return "whether its deletion had begun at the target, because it is encrypted";
  return "";
}

absl::Status NamespacePlan::Arrange(std::vector<KeyVersions>& keys) const {
  KVORUM_RETURN_IF_ERROR(CheckNamespace(keys));
  std::erase_if(keys, [this](const KeyVersions& versions) {
    if (!versions.differ()) return true;
    if (!versions.then) return !options_.selection->HasPatternFor(versions.key());
    if (const std::string reason = ReasonToLeaveOut(versions); !reason.empty()) {
      options_.on_left_out(versions.key(), reason);
      return true;
    }
    if (const std::string_view doubt = DoubtAbout(*versions.then); !doubt.empty())
      options_.on_unchecked(versions.key(), doubt);
    return false;
  });
  const std::string own = options_.layout.KeyOfNamespace(options_.name);
  std::ranges::stable_sort(keys, {}, [&own](const KeyVersions& versions) {
    return std::pair(versions.key() != own, versions.then ? versions.then->create_revision : 0);
  });
  PutOwnersFirst(keys);
  return absl::OkStatus();
}

}  // namespace kvorum::ctl
