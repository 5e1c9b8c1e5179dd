#pragma once

#include "base/wire.h"
#include "consensus/raft/codec.h"
#include "store/apply/request.h"

namespace kvorum::apply {

inline raft::Entry NormalEntry(std::string_view data) { return {.data = Bytes::Copy(data)}; }

inline raft::Entry RequestEntry(RequestKind kind, std::string_view body) {
  return NormalEntry(BuildEntry(kind, body, RequestId(7), {}).view());
}

/// The body of a kClusterMemberAttrSet.
inline std::string AttributesBody(MemberId id, std::string_view name) {
  std::string attributes;
  wire::AppendBytes(attributes, 1, name);
  std::string body;
  wire::AppendUint(body, 1, id.value());
  wire::AppendBytes(body, 2, attributes);
  return body;
}

inline raft::Entry ChangeEntry(const raft::ConfChange& change) {
  return {.type = raft::EntryType::kConfChange, .data = Bytes::Copy(raft::Encode(change))};
}

}  // namespace kvorum::apply
