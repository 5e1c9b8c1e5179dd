#pragma once

#include "cmd/kvorumctl/session.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl {

// What `get`, `put`, `del` and each part of `txn` print (docs/internals/etcd/ctl.md, "Keys").

void PrintSimple(Session& session, const etcdserverpb::RangeResponse& response, bool value_only = false);
void PrintSimple(Session& session, const etcdserverpb::PutResponse& response);
void PrintSimple(Session& session, const etcdserverpb::DeleteRangeResponse& response);

void PrintFields(Session& session, const etcdserverpb::RangeResponse& response);
void PrintFields(Session& session, const etcdserverpb::PutResponse& response);
void PrintFields(Session& session, const etcdserverpb::DeleteRangeResponse& response);

/// Prints the response in the format of --write-out.
template <typename Response>
absl::Status ShowKeys(Session& session, const Response& response) {
  return session.Show(response, {.simple = [&] { PrintSimple(session, response); },
                                 .fields = [&] { PrintFields(session, response); }});
}

}  // namespace kvorum::ctl
