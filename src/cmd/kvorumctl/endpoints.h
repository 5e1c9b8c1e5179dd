#pragma once

#include <string>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "cmd/kvorumctl/session.h"

namespace kvorum::ctl {

inline constexpr CommandFlag kAllOfCluster = {"cluster", "false", "Ask all members of the cluster", true};

/// --endpoints, or with --cluster the advertised client URLs of all members.
absl::StatusOr<std::vector<std::string>> EndpointsOf(Session& session);

/// Runs `call` for all endpoints, each on a separate thread. The results are in the endpoints' order.
template <typename Result, typename Endpoint, typename Function>
std::vector<Result> CallEach(const std::vector<Endpoint>& endpoints, const Function& call) {
  std::vector<Result> results(endpoints.size());
  std::vector<std::thread> threads;
  for (size_t i = 0; i < endpoints.size(); ++i) {
    threads.emplace_back([&, i] { results[i] = call(endpoints[i]); });
  }
  for (std::thread& thread : threads) thread.join();
  return results;
}

absl::StatusOr<etcdserverpb::StatusResponse> StatusOf(Session& session, const std::string& endpoint);

}  // namespace kvorum::ctl
