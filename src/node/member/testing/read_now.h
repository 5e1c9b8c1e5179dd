#pragma once

#include <string>

#include "gtest/gtest.h"
#include "node/member/member.h"
#include "proto/rpc.pb.h"

namespace kvorum::member {

/// A serializable read of a short range.
inline etcdserverpb::RangeResponse ReadNow(Member& member, const apply::RangeRequestView& request) {
  reads::RangeAnswer answer = member.reads().Open({}).Range(request).value().TryNow().value().value();
  std::string records(answer.records.size(), '\0');
  EXPECT_TRUE(answer.records.Read(records.data(), records.size()).ok());
  etcdserverpb::RangeResponse response;
  EXPECT_TRUE(response.ParseFromString(records));
  response.set_count(answer.count);
  return response;
}

}  // namespace kvorum::member
