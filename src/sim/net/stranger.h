#pragma once

#include "http/server.h"
#include "sim/executor.h"

namespace kvorum::sim {

/// A machine that gets a member's address for a while. It answers as badly as one of another cluster could:
/// it has removed whoever calls, and knows no lease.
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
