#pragma once

#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "cmd/cli/connection.h"
#include "proto/console.pb.h"

namespace kvorum::ctl {

/// The space that the keys under a prefix use on one member, as far as the caller may read those keys.
struct Usage {
  kvorumpb::PrefixUsage total;
  std::vector<kvorumpb::PrefixUsage> largest;  ///< at most 100 children, the largest first
};

/// Requests all pages and adds them up, in bounded memory. Errors: those of Connection::CallRaw;
/// Unimplemented from etcd.
absl::StatusOr<Usage> MeasureUsage(cli::Connection& connection, kvorumpb::UsageRequest request);

/// The number of bytes that `order` sorts by.
int64_t AmountOf(const kvorumpb::PrefixUsage& usage, kvorumpb::UsageRequest::Order order);

/// The part of the total that is in none of the largest children.
kvorumpb::PrefixUsage RestOf(const Usage& usage);

}  // namespace kvorum::ctl
