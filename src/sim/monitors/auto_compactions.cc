#include "sim/monitors/auto_compactions.h"

#include "fmt/format.h"

namespace kvorum::sim {

void AutoCompactions::OnCompact(Instant now, MemberId member, int64_t revision, int64_t current) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision);
  history_.operations.push_back({.member = member, .invoked = now, .request = request});

  int64_t allowed = current - retention_.revisions;
  if (retention_.period.count() > 0) {
    const auto period =
        static_cast<Instant>(static_cast<double>(retention_.period.count()) / (1 + clock_drift_));
    const auto then = revisions_.lower_bound(now - period);
    if (then != revisions_.end()) allowed = then->second;
  }
  if (revision <= allowed) return;
  violations_.push_back(fmt::format("{:x} compacts to revision {} by itself, but has to keep those after {}",
                                    member.value(), revision, allowed));
}

}  // namespace kvorum::sim
