#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "consensus/raft/types.h"

namespace kvorum::archive {

/// Returns an entry's data as the archive stores it, or nothing if the entry has no credential
/// (docs/internals/formats.md, "Credentials in the archive"). The same entry always gives the same result.
///
/// A token is overwritten in a way that keeps the entry's checksum, and so its Link. A plain password is
/// replaced with its hash, which takes the time of bcrypt if the entry has no hash yet.
std::optional<std::string> Redacted(raft::EntryType type, std::string_view data);

}  // namespace kvorum::archive
