#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/log.h"
#include "net/http/client/client.h"
#include "net/http/root_check.h"
#include "node/member/member.h"
#include "node/member/ports.h"
#include "node/peer/greetings.h"
#include "proto/console.pb.h"

namespace kvorum::peer {

class StopTurn;

/// member::PeerCalls over HTTP. `client` is borrowed. Members of other clusters than `cluster` refuse the
/// questions, as far as they look; 0: it is not known yet. `for_client_urls` are borrowed too, and are tried
/// in turn for the metrics of etcd members.
std::unique_ptr<member::PeerCalls> NewCalls(http::Client* client, Logger* logger,
                                            ClusterId cluster = ClusterId(0), JoinSecrets secrets = {},
                                            std::vector<http::Client*> for_client_urls = {});

/// What a report includes of the measurements after a Unix second.
using MeasurementsSince = std::function<kvorumpb::Measurements(int64_t unix_seconds)>;

/// Answers what PeerCalls asks: /members, /members/promote/<id>, /members/hashkv, /leases, /leases/internal,
/// /downgrade/enabled, /kvorum/leases, /kvorum/report, /kvorum/defragment
/// (docs/internals/etcd/peer-protocol.md, "Questions to other members"). Other paths are 404. Everything is
/// borrowed. `check_root`: who may promote. With `stop_turn`, also answers /kvorum/stop-turn and
/// /kvorum/stopping.
std::unique_ptr<http::Handler> NewCallsHandler(member::Member* member, Logger* logger,
                                               http::RootCheck check_root = {},
                                               MeasurementsSince measurements = {},
                                               StopTurn* stop_turn = nullptr);

}  // namespace kvorum::peer
