#include "cmd/kvorumctl/namespace_plan.h"

#include <algorithm>
#include <optional>

#include "base/config/time_text.h"
#include "base/status.h"
#include "cmd/cli/readable.h"
#include "fmt/format.h"
#include "store/undo/kubernetes_object.h"

namespace kvorum::ctl {
namespace {

using client::KeyVersions;
using undo::KubernetesObject;
using undo::ParseKubernetesObject;

/// Whether a rollback has written the current version: the object is the same, but its key is newer.
bool IsRestored(const KeyValue& now, const KeyValue& then) {
  if (now.create_revision == then.create_revision) return false;
  const std::optional<KubernetesObject> current = ParseKubernetesObject(now.value);
  const std::optional<KubernetesObject> earlier = ParseKubernetesObject(then.value);
  return current && earlier ? current->uid == earlier->uid : now.value == then.value;
}

}  // namespace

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

std::string_view NamespacePlan::ReasonToLeaveOut(const KeyVersions& versions,
                                                 const std::set<std::string>& selecting) const {
  const std::string& key = versions.key();
  if (options_.selection->HasPatternFor(key)) return "";
  const std::string_view resource = options_.layout.ResourceOf(key);
  if (resource == "events/" || resource == "leases/") return "events and Leases describe running processes";
  if (options_.layout.IsTransient(key)) {
    const std::optional<KubernetesObject> object = ParseKubernetesObject(versions.then->value);
    if (!object) return "it is encrypted, and such objects usually have a controller that creates them again";
    if (resource == "services/endpoints/" ? selecting.contains(object->name) : !object->owners.empty())
      return "its controller creates it again";
  }
  // Only when a rollback is repeated: controllers or people have worked on the object since.
  return versions.now ? "it exists again" : "";
}

absl::Status NamespacePlan::Arrange(std::vector<KeyVersions>& keys) const {
  KVORUM_RETURN_IF_ERROR(CheckNamespace(keys));
  std::set<std::string> selecting;
  for (const KeyVersions& versions : keys) {
    if (!versions.then || options_.layout.ResourceOf(versions.key()) != "services/specs/") continue;
    if (const auto service = ParseKubernetesObject(versions.then->value); service && service->has_selector)
      selecting.insert(service->name);
  }
  std::set<std::string> left_out;  // UIDs
  std::erase_if(keys, [&](const KeyVersions& versions) {
    if (!versions.differ()) return true;
    if (!versions.then) return !options_.selection->HasPatternFor(versions.key());
    const std::string_view reason = ReasonToLeaveOut(versions, selecting);
    if (reason.empty()) return false;
    options_.on_left_out(versions.key(), reason);
    if (const auto object = ParseKubernetesObject(versions.then->value); object && !versions.now)
      left_out.insert(object->uid);
    return true;
  });
  std::erase_if(keys, [&](const KeyVersions& versions) {
    const auto object = versions.then ? ParseKubernetesObject(versions.then->value) : std::nullopt;
    const auto is_left_out = [&](const KubernetesObject::Owner& owner) {
      return left_out.contains(owner.uid);
    };
    if (!object || object->owners.empty() || !std::ranges::all_of(object->owners, is_left_out)) return false;
    options_.on_left_out(versions.key(), "its owner is left out");
    return true;
  });
  return absl::OkStatus();
}

}  // namespace kvorum::ctl
