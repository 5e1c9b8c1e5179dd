#include "server/archive_lookup.h"

#include <filesystem>

#include "base/hex.h"
#include "base/status.h"
#include "operations/archive/format/catalog.h"

namespace kvorum::server {
namespace {

constexpr std::chrono::seconds kInterval(10);

bool IsSameLocation(const std::string& first, const std::string& second) {
  const absl::StatusOr<archive::Location> a = archive::ParseLocation(first);
  const absl::StatusOr<archive::Location> b = archive::ParseLocation(second);
  if (!a.ok() || !b.ok() || a->bucket != b->bucket) return false;
  std::error_code missing;
  return a->path == b->path || (a->bucket.empty() && std::filesystem::equivalent(a->path, b->path, missing));
}

}  // namespace

absl::StatusOr<std::optional<ClusterId>> ArchiveLookup::operator()() {
  if (config_->archive.empty()) return std::nullopt;
  if (SystemClock().Now() < found_until_) return found_;
  found_ = Find();
  if (!found_.ok() || found_->has_value()) found_until_ = SystemClock().Now() + kInterval;
  return found_;
}

absl::StatusOr<std::optional<ClusterId>> ArchiveLookup::Find() const {
  const bool is_source = IsSameLocation(config_->archive, config_->restore_from);
  // Without a cluster ID, the restore itself refuses an archive that has several clusters.
  if (is_source && config_->restore_cluster.empty()) return std::nullopt;
  KVORUM_ASSIGN_OR_RETURN(const auto target,
                          archive::OpenTarget(config_->archive, config_->archive_key_file, &PosixEnv()));
  KVORUM_ASSIGN_OR_RETURN(const std::optional<ClusterId> newest, archive::FindCluster(*target));
  const bool is_restored = is_source && newest && ParseHex(config_->restore_cluster) == newest->value();
  return is_restored ? std::nullopt : newest;
}

}  // namespace kvorum::server
