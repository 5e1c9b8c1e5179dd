#include "node/member/v2_expirer.h"

#include <utility>

namespace kvorum::member {

void V2Expirer::ProposeSync() {
  if (!store_.HasTtls()) return clock_.Release();
  clock_.Hold();
  if (!state_.is_leader() || !gate_.Check().ok()) return;
  clock_.Approach(kInterval / 20);  // a TTL may be 5 % off meanwhile
  const auto now = clock_.WallNow().time_since_epoch();
  v2store::Request sync{.method = "SYNC"};
  sync.time = std::chrono::duration_cast<std::chrono::nanoseconds>(now).count();
  proposer_.ProposeOwnV2(std::move(sync));
}

}  // namespace kvorum::member
