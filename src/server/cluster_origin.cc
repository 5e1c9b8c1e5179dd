#include "server/cluster_origin.h"

#include <algorithm>
#include <optional>
#include <string>

#include "base/env.h"
#include "consensus/snap/snapshotter.h"
#include "fmt/format.h"
#include "operations/bootstrap/bootstrap.h"
#include "store/settings/settings.h"

namespace kvorum::server {
namespace {

bool HasSignsOfEtcd(member::Member& member, const config::Config& config) {
  const auto runs_etcd = [](const cluster::Member& peer) {
    return !peer.is_kvorum && !peer.client_urls.empty();
  };
  if (std::ranges::any_of(member.cluster().members(), runs_etcd)) return true;
  const bool has_v2_keys = member.v2_store().HasUserKeys();
  // The record by which a forced start raises the revision counts as one key.
  const bool has_v3_keys = member.condition().key_count > 1;
  // `etcdctl backup` copies only the v2 keys of any cluster, and adds an empty database in etcd's format.
  if (config.force_new_cluster && has_v2_keys && !has_v3_keys) return false;
  const std::string imported =
      fmt::format("{}/{}", bootstrap::LayoutOf(config.data_dir, "").snap_dir, snap::kImportedDatabaseName);
  // A snapshot by etcd has no lineage ID, no settings of Kvorum, and no v2 keys.
  const identity::HistoryId history = member.history_id();
  const bool is_from_snapshot_by_etcd = !history.source.empty() && history.parent == 0 && !has_v2_keys &&
                                        member.cluster().settings().Find(settings::kCompression) == nullptr;
  return is_from_snapshot_by_etcd || PosixEnv().Exists(imported).value_or(false);
}

std::optional<bool> KnownOrigin(const settings::Settings& stored) {
  if (const settings::Value* const recorded = stored.Find(settings::kBeganOnEtcd))
    return recorded->number != 0;
  // Only a bootstrap by Kvorum sets this value without a command.
  const settings::Value* const compression = stored.Find(settings::kCompression);
  if (compression != nullptr && !compression->is_by_command) return false;
  return std::nullopt;
}

}  // namespace

bool SettleOrigin(member::Member& member, const config::Config& config) {
  if (const std::optional<bool> known = KnownOrigin(member.cluster().settings())) return *known;
  const bool began_on_etcd = HasSignsOfEtcd(member, config);
  // If the proposal fails, the next start of any member repeats it.
  member.writes().ProposeControl(
      settings::ChangeOf(settings::kBeganOnEtcd, {.number = began_on_etcd ? 1 : 0}), member::Leader::kAny,
      [](const apply::Result&) {});
  return began_on_etcd;
}

}  // namespace kvorum::server
