#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "config/config.h"

namespace kvorum::config {

/// What --join says.
struct JoinList {
  std::vector<Url> fixed;
  std::vector<Url>
      names;  ///< each stands for its SRV records, or for its addresses with this scheme and port
};
/// An entry with a scheme, or with an IP address, is fixed. Scheme and port default to those of this member.
/// Errors: InvalidArgument.
absl::StatusOr<JoinList> ParseJoin(const Config& config);

bool IsAddress(const Url& url);
bool IsWildcard(const Url& url);
/// The same scheme and port.
Url At(const Url& like, std::string host);

/// The peer URL that a start would choose now, if the present one is no longer as good.
/// REQUIRES: Config::finds_own_address
std::optional<Url> BetterPeerUrl(const Sources& sources, const Config& config);

/// Checks the flags around --join, and fills in what follows from it: this member's URLs and name, so that
/// all machines can have the same command. Errors: InvalidArgument.
absl::Status SettleJoin(const Sources& sources, absl::FunctionRef<bool(std::string_view flag)> given,
                        Config& config);

}  // namespace kvorum::config
