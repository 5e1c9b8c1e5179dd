#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "cmd/kvorumctl/metrics.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl {

struct Certificate {
  std::string what;           ///< "the peer certificate"
  std::chrono::seconds left;  ///< negative: it is over
};

/// What is known of a member.
struct Patient {
  etcdserverpb::Member member;
  std::string endpoint;
  std::string error{};  ///< why it does not answer; empty: it does
  etcdserverpb::StatusResponse status{};
  std::optional<Metrics> metrics{};
  std::vector<Certificate> certificates{};
  std::string archive_error{};  ///< told to administrators only
};

/// Old versions of keys, where they are most of a database.
struct History {
  int64_t bytes = 0;
  int64_t revision = 0;  ///< the current one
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
                             const std::vector<etcdserverpb::AlarmMember>& alarms,
                             const std::optional<History>& history = std::nullopt);
std::optional<Finding> Examine(const Certificate& certificate, std::string_view whose);

/// Whether it uses most of its quota.
bool IsNearlyFull(const Patient& patient);

}  // namespace kvorum::ctl
