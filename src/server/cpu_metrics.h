#pragma once

#include <span>

#include "base/executor.h"
#include "base/metrics.h"

namespace kvorum::server {

/// Measures how late `executors` run for lack of CPU, and exports the control group's throttling. A request
/// waits that long before the member can even read it. Everything is borrowed until the executors have
/// stopped.
void PublishCpuMetrics(std::span<Executor* const> executors, metrics::Registry* metrics);

}  // namespace kvorum::server
