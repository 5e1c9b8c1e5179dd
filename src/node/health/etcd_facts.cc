#include "node/health/etcd_facts.h"

#include <algorithm>
#include <cmath>

#include "node/health/samples.h"
#include "store/settings/settings.h"

namespace kvorum::health {

EtcdFacts ReadEtcdFacts(std::string_view metrics) {
  const Samples samples(metrics);
  const auto read = [&samples](std::string_view name) -> std::optional<int64_t> {
    constexpr double kMaxBytes = 0x1p60;
    const double bytes = samples.Sum(name);
    if (bytes == 0 || std::isnan(bytes)) return std::nullopt;
    return bytes < 0 ? settings::kUnlimited : static_cast<int64_t>(std::clamp(bytes, 1.0, kMaxBytes));
  };
  EtcdFacts facts{.quota_bytes = read("etcd_server_quota_backend_bytes"),
                  .database_bytes = read("etcd_mvcc_db_total_size_in_bytes"),
                  .database_bytes_in_use = read("etcd_mvcc_db_total_size_in_use_in_bytes"),
                  .resident_memory_bytes = read("process_resident_memory_bytes")};
  if (!facts.quota_bytes) facts.error = "the metrics do not include the quota";
  return facts;
}

std::optional<Position> ReadEtcdPosition(std::string_view metrics) {
  const Samples samples(metrics);
  const auto read = [&samples](std::string_view name) -> int64_t {
    constexpr double kMaxExact = 0x1p53;
    const double value = samples.Sum(name);
    return value >= 1 && value < kMaxExact ? static_cast<int64_t>(value) : 0;
  };
  const Position position{.index = static_cast<uint64_t>(read("etcd_server_proposals_applied_total")),
                          .revision = read("etcd_debugging_mvcc_current_revision"),
                          .auth_revision = read("etcd_debugging_auth_revision")};
  const bool is_complete = position.index != 0 && position.revision != 0 && position.auth_revision != 0;
  if (!is_complete || read("etcd_server_snapshot_apply_in_progress_total") != 0) return std::nullopt;
  return position;
}

}  // namespace kvorum::health
