#include "api/proxy/http/grpc_forwarder.h"

#include <gtest/gtest.h>

#include "base/status.h"
#include "net/grpc/test_client.h"
#include "proto/rpc.pb.h"

namespace kvorum::proxy_http {
namespace {

/// A forwarder behind a server.
class GrpcForwarderTest : public ::testing::Test {
 protected:
  ~GrpcForwarderTest() override {
    client_.reset();
    server_.reset();
  }
  void Start(bool readonly) {
    forwarder_.emplace(
        GrpcForwarder::Options{.loops = &loops_, .max_request_bytes = 1000, .readonly = readonly});
    server_.emplace(&loops_, http::ServerOptions{.grpc_handler = &forwarder_->handler()});
    client_.emplace(grpc::ChannelOptions{.endpoints = {*server_->Listen({"http://127.0.0.1:0"})}});
    server_->Start();
  }

  http::LoopGroup loops_{2};
  std::optional<GrpcForwarder> forwarder_;
  std::optional<http::Server> server_;
  std::optional<grpc::Client> client_;
};

TEST_F(GrpcForwarderTest, GoesToTheMembersThereAre) {
  Start(/*readonly=*/false);
  EXPECT_EQ(client_->Call("/test.Echo/Say", "a").status.code(), absl::StatusCode::kUnavailable);
  grpc::TestServer member;
  forwarder_->SetEndpoints({"http://" + grpc::DeadEndpoint(), "http://" + member.address});
  EXPECT_EQ(client_->Call("/test.Echo/Say", "hello").text, "hello");
  EXPECT_EQ(client_->Call("/test.Echo/Say", std::string(1001, 'x')).status.code(),
            absl::StatusCode::kResourceExhausted);
}

TEST_F(GrpcForwarderTest, PassesOnlyReadsOnWhereItIsReadOnly) {
  grpc::TestServer member;
  Start(/*readonly=*/true);
  forwarder_->SetEndpoints({"http://" + member.address});
  const auto is_refused = [this](const std::string& method, const std::string& request) {
    const absl::Status status = client_->Call(method, request).status;
    return absl::IsUnimplemented(status) && MessageView(status).find("read-only") != std::string::npos;
  };
  for (const char* method :
       {"/etcdserverpb.KV/Put", "/etcdserverpb.KV/Compact", "/etcdserverpb.Lease/LeaseKeepAlive",
        "/v3lockpb.Lock/Lock", "/etcdserverpb.Auth/AuthEnable", "/etcdserverpb.KV/Range/",
        "/something.New/Read"}) {
    EXPECT_TRUE(is_refused(method, "")) << method;
  }
  for (const char* method :
       {"/etcdserverpb.KV/Range", "/etcdserverpb.Watch/Watch", "/etcdserverpb.Auth/Authenticate",
        "/kvorumpb.History/Changes", "/kvorumpb.Console/Members", "/etcdserverpb.KV/Txn",
        "/etcdserverpb.Maintenance/Alarm"}) {
    EXPECT_FALSE(is_refused(method, "")) << method;
  }
  etcdserverpb::TxnRequest txn;
  txn.add_failure()->mutable_request_put()->set_key("a");
  EXPECT_TRUE(is_refused("/etcdserverpb.KV/Txn", txn.SerializeAsString()));
  etcdserverpb::AlarmRequest alarm;
  alarm.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
  EXPECT_TRUE(is_refused("/etcdserverpb.Maintenance/Alarm", alarm.SerializeAsString()));
}

}  // namespace
}  // namespace kvorum::proxy_http
