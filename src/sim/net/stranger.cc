#include "sim/net/stranger.h"

#include "node/peer/refusal.h"
#include "node/peer/transport_core.h"
#include "sim/net/endpoints.h"

namespace kvorum::sim {

Stranger::Stranger(Network* network) : host_(network->NewHost()), clock_(&network->scheduler()) {
  host_.Listen(kPeerPort, &loop_,
               [this](std::unique_ptr<http::ByteStream> stream) { server_.Serve(loop_, std::move(stream)); });
}

Stranger::~Stranger() {
  host_.EndProcess(/*power_cut=*/false);
  loop_.Halt();
}

std::unique_ptr<http::RequestSink> Stranger::Start(const http::Request& request,
                                                   http::ResponseWriter& writer) {
  return http::CollectBody(writer, SIZE_MAX, [&request, &writer](const std::string&) {
    const http::Headers headers = {{"x-etcd-cluster-id", "bad"}};
    if (request.path.starts_with("/raft/stream/"))
      return writer.Reply(410, headers, std::string(peer::kRemovedMember) + "\n");
    if (request.path.starts_with("/raft"))
      return writer.Reply(403, headers, peer::RefusalJson(peer::kFromRemovedMember));
    if (request.path.starts_with("/leases")) return writer.Reply(404, headers, "lease not found\n");
    writer.Reply(412, headers, "cluster ID mismatch\n");
  });
}

}  // namespace kvorum::sim
