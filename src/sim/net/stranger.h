#pragma once

#include "net/http/server.h"
#include "sim/executor.h"

namespace kvorum::sim {

/// A machine that temporarily takes a member's address, and gives the most harmful responses that a member of
/// another cluster could: every caller was removed, and no lease exists.
class Stranger final : http::Handler {
 public:
  explicit Stranger(Network* network);
  ~Stranger() override;

  Host& host() { return host_; }

 private:
  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override;

  Host& host_;
  NodeClock clock_;
  SimExecutor loop_{&host_, &clock_};
  http::Server server_{nullptr, {.handler = this}};
};

}  // namespace kvorum::sim
