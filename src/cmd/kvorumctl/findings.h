#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "cmd/kvorumctl/metrics.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl {

/// What is known of a member.
struct Patient {
  etcdserverpb::Member member;
  std::string endpoint;
  std::string error;  ///< why it does not answer; empty: it does
  etcdserverpb::StatusResponse status;
  std::optional<Metrics> metrics;
  std::optional<std::chrono::seconds> certificate_left;  ///< negative: it is over
  std::string archive_error{};                           ///< told to administrators only
};

enum class Severity : uint8_t { kCritical, kWarning, kNote };

/// Something to be done, in plain words.
struct Finding {
  Severity severity;
  std::string what;
  std::string advice;
};

/// What is wrong with a cluster, the worst first.
std::vector<Finding> Examine(const std::vector<Patient>& patients,
                             const std::vector<etcdserverpb::AlarmMember>& alarms);

}  // namespace kvorum::ctl
