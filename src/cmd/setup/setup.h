#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/env.h"
#include "cmd/cli/contexts.h"
#include "cmd/setup/request.h"

namespace kvorum::setup {

/// What a run has done.
struct Outcome {
  bool is_new = false;                  ///< no earlier run had issued root's certificate
  std::vector<std::string> machines{};  ///< those whose scripts were written; none for --client alone
  std::vector<std::string> added{};     ///< the machines that had no script
  bool has_clients = false;
  bool has_archive = false;
  bool needs_credentials = false;    ///< a template for a bucket's credentials was written
  bool has_new_crl_setting = false;  ///< the members need a restart before a revocation applies
  bool is_context_in_use = false;
  std::chrono::sys_seconds expiry{};  ///< of the new certificates
  std::chrono::sys_seconds ca_expiry{};
};

/// Creates the cluster's folder or brings it up to date, renews all certificates, and writes the
/// administrator's context. With only clients, issues just their certificates. Never replaces the CA or a
/// secret. An interrupted run can be repeated.
absl::StatusOr<Outcome> SetUp(const Request& request, Env& env, const cli::Contexts& contexts);

}  // namespace kvorum::setup
