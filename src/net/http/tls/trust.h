#pragma once

#include <memory>
#include <string>

#include "absl/container/flat_hash_set.h"
#include "net/http/tls/tls.h"

namespace kvorum::http {

/// Serial numbers in the format of SerialOf.
using RevokedSerials = absl::flat_hash_set<std::string>;

/// What a context requires of its open connections. A change of the files makes a new object.
struct Trust {
  RevokedSerials revoked;
  /// In the format of KeyDigestOf. A CA whose certificate is renewed keeps its key, and so its connections.
  absl::flat_hash_set<std::string> ca_keys;
};

/// With TlsOptions::confirms_removal: the trust that awaits ConfirmRemoval, or null if no CA was removed.
/// Reloads changed files.
std::shared_ptr<const Trust> PendingRemoval(const TlsContext& context);
/// Closes the connections of the removed CAs, unless the files have changed since `pending` was returned.
void ConfirmRemoval(const TlsContext& context, const std::shared_ptr<const Trust>& pending);

/// Why `verifier` would refuse the certificate of `presenter`, a context of the opposite side, or an empty
/// string. Unless `host` is empty, the certificate must cover that name or address.
std::string WhyRefused(const TlsContext& verifier, const TlsContext& presenter, const std::string& host);

}  // namespace kvorum::http
