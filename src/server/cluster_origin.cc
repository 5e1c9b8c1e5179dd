#include "server/cluster_origin.h"

#include <algorithm>

#include "base/env.h"
#include "consensus/snap/snapshotter.h"
#include "fmt/format.h"
#include "operations/bootstrap/bootstrap.h"
#include "store/settings/settings.h"

namespace kvorum::server {
namespace {

bool HasSignsOfEtcd(member::Member& member, const std::string& data_dir) {
  const auto runs_etcd = [](const cluster::Member& peer) {
    return !peer.is_kvorum && !peer.client_urls.empty();
  };
  const std::string imported =
      fmt::format("{}/{}", bootstrap::LayoutOf(data_dir, "").snap_dir, snap::kImportedDatabaseName);
  // A backup by etcd has neither Kvorum's settings nor v2 keys.
  const bool is_from_backup_by_etcd = !member.history_id().source.empty() &&
                                      member.cluster().settings().Find(settings::kCompression) == nullptr &&
                                      !member.v2_store().HasUserKeys();
  return std::ranges::any_of(member.cluster().members(), runs_etcd) ||
         PosixEnv().Exists(imported).value_or(false) || is_from_backup_by_etcd;
}

}  // namespace

bool SettleOrigin(member::Member& member, const std::string& data_dir) {
  const settings::Settings stored = member.cluster().settings();
  if (const settings::Value* const recorded = stored.Find(settings::kBeganOnEtcd))
    return recorded->number != 0;
  // Only a bootstrap by Kvorum sets this value without a command.
  const settings::Value* const compression = stored.Find(settings::kCompression);
  if (compression != nullptr && !compression->is_by_command) return false;
  const bool began_on_etcd = HasSignsOfEtcd(member, data_dir);
  // If the proposal fails, the next start of any member repeats it.
  member.writes().ProposeControl(
      settings::ChangeOf(settings::kBeganOnEtcd, {.number = began_on_etcd ? 1 : 0}), member::Leader::kAny,
      [](const apply::Result&) {});
  return began_on_etcd;
}

}  // namespace kvorum::server
