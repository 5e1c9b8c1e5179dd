#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/log.h"
#include "net/dns/resolver.h"

namespace kvorum::discovery {

/// Which records (docs/internals/etcd/proxy-discovery.md, "DNS").
struct SrvQuery {
  std::string domain;        ///< --discovery-srv
  std::string service_name;  ///< --discovery-srv-name: "_etcd-server-NAME._tcp"; empty: without
};

/// The first members, as --initial-cluster has them ("name=url,0=url"): those whose address is one of
/// `advertise_peer_urls` under `name`, the others under numbers. Blocks. Errors:
/// docs/internals/etcd/proxy-discovery.md, "Records for members".
absl::StatusOr<std::string> MembersBySrv(const dns::Resolver& resolver, const SrvQuery& query,
                                         const std::string& name,
                                         const std::vector<std::string>& advertise_peer_urls, Logger& logger);

/// Where clients go (docs/internals/etcd/proxy-discovery.md, "Records for clients").
struct SrvEndpoint {
  std::string url;  ///< "https://host.:port" or "http://…": the record's target as it stands
  uint16_t priority = 0;
  uint16_t weight = 0;
};
absl::StatusOr<std::vector<SrvEndpoint>> ClientEndpointsBySrv(const dns::Resolver& resolver,
                                                              const SrvQuery& query);

}  // namespace kvorum::discovery
