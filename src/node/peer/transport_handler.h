#pragma once

#include <memory>

#include "net/http/handler.h"
#include "net/http/route_table.h"
#include "node/peer/transport_core.h"

namespace kvorum::peer {

/// Answers /raft, /raft/stream/…, /raft/snapshot and /raft/probing (docs/internals/etcd/peer-protocol.md).
class TransportHandler final : public http::Handler {
 public:
  explicit TransportHandler(std::shared_ptr<TransportCore> core);

  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override;
  std::vector<std::string> Routes() const override { return routes_.Patterns(); }

 private:
  using Route = std::unique_ptr<http::RequestSink> (TransportHandler::*)(const http::Request&,
                                                                         http::ResponseWriter&);

  std::unique_ptr<http::RequestSink> StartProbe(const http::Request& request, http::ResponseWriter& writer);
  std::unique_ptr<http::RequestSink> StartMessage(const http::Request& request, http::ResponseWriter& writer);
  std::unique_ptr<http::RequestSink> StartSnapshot(const http::Request& request,
                                                   http::ResponseWriter& writer);
  std::unique_ptr<http::RequestSink> StartStream(const http::Request& request, http::ResponseWriter& writer);
  /// True: the request was refused, for its method or for who sends it.
  bool Refuse(const http::Request& request, http::ResponseWriter& writer, std::string_view method);

  const std::shared_ptr<TransportCore> core_;
  http::RouteTable<Route> routes_;
};

}  // namespace kvorum::peer
