#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "node/health/cluster_health.h"
#include "node/health/problem.h"

namespace kvorum::health {

/// Everything that is wrong with the cluster, the most severe problem first. `status`, `doctor`, the console,
/// the metrics and the alert rules show this list.
std::vector<Problem> FindProblems(const ClusterHealth& health);

/// The part of that list that keeps clients away from one member. The health checks use this part.
std::vector<Problem> FindServingProblems(const Report& report, std::string_view name);

/// `kind` is a key of Vitals::certificates, or "ca".
std::optional<Problem> FindCertificateProblem(std::string_view kind, const Vitals::Certificate& certificate,
                                              std::string_view owner_name);

void SortBySeverity(std::vector<Problem>& problems);
/// Groups the problems that have one cause, which is to say the same advice. Returns indexes into `problems`.
/// The groups are in the order of their first problems.
std::vector<std::vector<size_t>> GroupByCause(const std::vector<Problem>& problems);
bool Contains(const std::vector<Problem>& problems, Code code);

}  // namespace kvorum::health
