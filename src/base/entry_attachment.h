#pragma once

#include <memory>

namespace kvorum {

/// What travels beside the bytes of a Raft log entry. Consensus only passes the pointer along, so the type is
/// incomplete here. The definition is in compression/compressed_value.h.
struct EntryAttachment;
using SharedAttachment = std::shared_ptr<const EntryAttachment>;

}  // namespace kvorum
