#include "api/gateway/gateway.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/gateway/routes.h"
#include "base/check.h"
#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "net/grpc/server.h"
#include "net/http/server.h"
#include "proto/rpc.pb.h"

namespace kvorum::api_gateway {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

/// An HTTP/1.1 connection of one request. Reads block with a bound.
class Exchange {
 public:
  Exchange(const std::string& address, const std::string& method, const std::string& path,
           const std::string& headers, const std::string& body) {
    const int port = std::stoi(address.substr(address.rfind(':') + 1));
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(static_cast<uint16_t>(port));
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    fd_ = socket(AF_INET, SOCK_STREAM, 0);
    const timeval patience{.tv_sec = 20, .tv_usec = 0};
    setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    KVORUM_CHECK(connect(fd_, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0);
    const bool upgrades = headers.find("Upgrade") != std::string::npos;
    Write(fmt::format("{} {} HTTP/1.1\r\nHost: localhost\r\n{}{}\r\n{}", method, path,
                      upgrades ? "" : "Connection: close\r\n", headers, body));
  }
  ~Exchange() { close(fd_); }

  void Write(const std::string& text) {
    KVORUM_CHECK(send(fd_, text.data(), text.size(), 0) == static_cast<ssize_t>(text.size()));
  }
  /// False if the server does not take all of it.
  bool Offer(const std::string& text) {
    const timeval patience{.tv_sec = 1, .tv_usec = 0};
    setsockopt(fd_, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    return send(fd_, text.data(), text.size(), 0) == static_cast<ssize_t>(text.size());
  }
  /// Everything that came, until `text` was among it or the server closed.
  const std::string& ReadUntil(const std::string& text) {
    char buffer[4096];
    while (received_.find(text) == std::string::npos) {
      const ssize_t n = recv(fd_, buffer, sizeof buffer, 0);
      closed_ = n == 0;
      if (n <= 0) break;
      received_.append(buffer, n);
    }
    return received_;
  }
  bool closed() const { return closed_; }

 private:
  int fd_;
  bool closed_ = false;
  std::string received_;
};

/// A KV of three methods behind a gateway.
class ApiGateway : public ::testing::Test {
 protected:
  void SetUp() override {
    grpc_.AddUnary("/etcdserverpb.KV/Range", [this](std::unique_ptr<grpc::UnaryCall> call) {
      etcdserverpb::RangeRequest request;
      ASSERT_TRUE(request.ParseFromString(std::string(call->request())));
      for (const auto& [name, value] : call->info().metadata)
        metadata_ += fmt::format("{}: {}\n", name, value);
      has_deadline_ = call->info().deadline.has_value();
      if (request.key().empty())
        return call->Fail(absl::InvalidArgumentError("etcdserver: key is not provided"));
      if (request.key() == "secret")
        return call->Fail(absl::UnauthenticatedError("etcdserver: invalid auth token"));
      etcdserverpb::RangeResponse response;
      response.add_kvs()->set_key(request.key());
      response.mutable_kvs(0)->set_value(std::string(request.limit(), 'x'));
      response.set_count(1);
      call->Reply(grpc::Payload{.head = response.SerializeAsString(), .shared = {}});
    });
    grpc_.AddStream("/etcdserverpb.Watch/Watch", grpc::MethodKind::kBidiStream,
                    [](grpc::StreamWriter& writer) { return std::make_unique<Watch>(writer); });
    http::ServerOptions options;
    options.grpc_handler = &grpc_;
    options.handler = gateway_.get();
    server_ = std::make_unique<http::Server>(&loops_, options);
    address_ = *server_->Listen({"http://127.0.0.1:0"});
    server_->Start();
  }
  void TearDown() override { server_->Shutdown(std::chrono::seconds(5)); }

  /// Answers each request with its key, and ends when it is asked to.
  class Watch final : public grpc::StreamHandler {
   public:
    explicit Watch(grpc::StreamWriter& writer) : writer_(writer) {}
    void OnMessage(std::string_view message) override {
      etcdserverpb::WatchRequest request;
      KVORUM_CHECK(request.ParseFromString(std::string(message)));
      const std::string& key = request.create_request().key();
      if (key == "fail") return writer_.Finish(absl::UnavailableError("etcdserver: no leader"));
      etcdserverpb::WatchResponse response;
      response.set_cancel_reason(key);
      writer_.Send({.head = response.SerializeAsString(), .shared = {}});
    }
    void OnHalfClose() override { writer_.Finish(absl::OkStatus()); }
    void OnCancel() override {}

   private:
    grpc::StreamWriter& writer_;
  };

  std::string Ask(const std::string& method, const std::string& path, const std::string& body,
                  const std::string& headers = "") {
    Exchange exchange(address_, method, path, headers + fmt::format("Content-Length: {}\r\n", body.size()),
                      body);
    return exchange.ReadUntil("\n\n\n");
  }

  http::LoopGroup loops_{1};
  grpc::Server grpc_{grpc::ServerOptions()};
  std::unique_ptr<http::Handler> gateway_ = NewGateway({.grpc = &grpc_, .max_request_bytes = 1000});
  std::unique_ptr<http::Server> server_;
  std::string address_;
  std::string metadata_;
  bool has_deadline_ = false;
};

TEST_F(ApiGateway, AnswersAUnaryCall) {
  const std::string response = Ask("POST", "/v3/kv/range", R"({"key":"Zm9v","limit":"3"})");
  EXPECT_THAT(response, HasSubstr("HTTP/1.1 200 "));
  EXPECT_THAT(response, ::testing::ContainsRegex("[Cc]ontent-[Tt]ype: application/json\r\n"));
  EXPECT_THAT(response,
              ::testing::ContainsRegex("[Gg]rpc-[Mm]etadata-[Cc]ontent-[Tt]ype: application/grpc\r\n"));
  EXPECT_THAT(response, HasSubstr(R"({"kvs":[{"key":"Zm9v","value":"eHh4"}],"count":"1"})"));
}

TEST_F(ApiGateway, AnswersErrorsWithTheirStatus) {
  const std::tuple<const char*, const char*, const char*, const char*, const char*> cases[] = {
      {"POST", "/v3/kv/range", "{}", "400 ", R"({"code":3,"message":"etcdserver: key is not provided"})"},
      {"POST", "/v3/kv/range", "", "400 ", R"({"code":3,"message":"etcdserver: key is not provided"})"},
      {"POST", "/v3/kv/range", R"({"key":"c2VjcmV0"})", "401 ",
       R"({"code":16,"message":"etcdserver: invalid auth token"})"},
      {"POST", "/v3/kv/range", R"({"key")", "400 ", R"({"code":3,"message":"unexpected EOF"})"},
      {"POST", "/v3/kv/range", "nonsense", "400 ", R"({"code":3,"message":)"},
      // What follows the object is not looked at.
      {"POST", "/v3/kv/range", R"({"key":"c2VjcmV0"}nonsense)", "401 ", ""},
      {"GET", "/v3/kv/range", "", "501 ", R"({"code":12,"message":"Method Not Allowed"})"},
      {"POST", "/v3/kv/nothing", "", "404 ", R"({"code":5,"message":"Not Found"})"},
      {"POST", "/v3/kv/put", "{}", "501 ",
       R"({"code":12,"message":"unknown method Put for service etcdserverpb.KV"})"},
  };
  for (const auto& [method, path, body, status, answer] : cases) {
    const std::string response = Ask(method, path, body);
    EXPECT_THAT(response, HasSubstr(std::string("HTTP/1.1 ") + status)) << path << body;
    EXPECT_THAT(response, HasSubstr(answer)) << path << body;
  }
  EXPECT_THAT(Ask("POST", "/v3/kv/range", R"({"key":"c2VjcmV0"})"),
              ::testing::ContainsRegex("[Ww][Ww][Ww]-[Aa]uthenticate: etcdserver: invalid auth token\r\n"));
}

TEST_F(ApiGateway, BoundsARequest) {
  EXPECT_THAT(Ask("POST", "/v3/kv/range", "{\"key\":\"" + std::string(2000, 'A') + "\"}"),
              HasSubstr("HTTP/1.1 429 "));
}

TEST_F(ApiGateway, HandsHeadersOver) {
  Ask("POST", "/v3/kv/range", R"({"key":"Zm9v"})",
      "Authorization: token.5\r\nGrpc-Metadata-HasLeader: true\r\nGrpc-Timeout: 5S\r\nAccept: */*\r\n");
  EXPECT_THAT(metadata_, HasSubstr("authorization: token.5\n"));
  EXPECT_THAT(metadata_, HasSubstr("hasleader: true\n"));
  EXPECT_THAT(metadata_, Not(HasSubstr("grpcgateway-accept")));
  EXPECT_THAT(metadata_, HasSubstr("x-forwarded-for: 127.0.0.1\n"));
  EXPECT_TRUE(has_deadline_);
  for (const char* none : {"Grpc-Timeout: 0S\r\n", "Grpc-Timeout:\r\n"}) {
    Ask("POST", "/v3/kv/range", R"({"key":"Zm9v"})", none);
    EXPECT_FALSE(std::exchange(has_deadline_, true)) << none;
  }
  EXPECT_THAT(Ask("POST", "/v3/kv/range", "{}", "Grpc-Timeout: soon\r\n"),
              HasSubstr(R"({"code":3,"message":"invalid grpc-timeout: soon"})"));
}

/// A client's frame: text, masked with a key of zeros, whole.
std::string Frame(const std::string& text, char opcode = 1) {
  std::string frame{static_cast<char>(0x80 | opcode), static_cast<char>(0x80 | text.size()), 0, 0, 0, 0};
  return frame + text;
}

constexpr const char* kUpgrade =
    "Upgrade: websocket\r\nConnection: keep-alive, Upgrade\r\nSec-WebSocket-Version: 13\r\n"
    "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";

TEST_F(ApiGateway, ServesWebSockets) {
  Exchange watch(address_, "GET", "/v3/watch", kUpgrade, "");
  EXPECT_THAT(watch.ReadUntil("\r\n\r\n"), AllOf(HasSubstr("HTTP/1.1 101 Switching Protocols\r\n"),
                                                 HasSubstr("s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n")));
  for (const char* key : {"Zm9v", "YmFy"}) {
    const std::string request = fmt::format(R"({{"create_request":{{"key":"{}"}}}})", key);
    const std::string frame = Frame(request);
    watch.Write(frame.substr(0, 9));  // frames come in pieces
    watch.Write(frame.substr(9));
    watch.ReadUntil(key[0] == 'Z' ? "foo" : "bar");
  }
  const std::string answer = R"({"result":{"cancel_reason":"bar"}})";
  EXPECT_THAT(watch.ReadUntil(answer),
              HasSubstr(std::string("\x81") + static_cast<char>(answer.size()) + answer));
  watch.Write(Frame("again", 9));
  EXPECT_THAT(watch.ReadUntil("\x8a\x05"
                              "again"),
              HasSubstr("\x8a\x05"
                        "again"))
      << "a ping is answered";
  watch.Write(Frame("\x03\xe8", 8));
  EXPECT_THAT(watch.ReadUntil("never"), HasSubstr("\x88\x02\x03\xe8"));

  // One message, and its answer; the token comes as a subprotocol.
  Exchange range(address_, "GET", "/v3/kv/range",
                 std::string(kUpgrade) + "Sec-WebSocket-Protocol: Bearer, token.7\r\n", "");
  range.ReadUntil("\r\n\r\n");
  range.Write(Frame(R"({"key":"Zm9v"})"));
  EXPECT_THAT(range.ReadUntil("never"), AllOf(HasSubstr("Sec-Websocket-Protocol: Bearer\r\n"),
                                              HasSubstr(R"("count":"1"})"), HasSubstr("\x88\x02\x03\xe8")));
  EXPECT_THAT(metadata_, HasSubstr("authorization: Bearer token.7\n"));

  Exchange bad(address_, "GET", "/v3/watch", "Upgrade: websocket\r\nConnection: Upgrade\r\n", "");
  EXPECT_THAT(bad.ReadUntil("Version 13"), HasSubstr("HTTP/1.1 400 "));
}

TEST_F(ApiGateway, ClosesAWebSocketThatBreaksTheProtocol) {
  const std::pair<std::string, std::string> cases[] = {
      {Frame("", 3), "\x03\xea"},                                          // a reserved opcode: 1002
      {std::string("\x81\x02{}"), "\x03\xea"},                             // not masked
      {Frame("\xff"), "\x03\xef"},                                         // not UTF-8: 1007
      {std::string("\x81\xfe\x7f\x00\x00\x00\x00\x00x", 9), "\x03\xf1"}};  // too long: 1009
  for (const auto& [frame, code] : cases) {
    Exchange watch(address_, "GET", "/v3/watch", kUpgrade, "");
    watch.ReadUntil("\r\n\r\n");
    watch.Write(frame);
    EXPECT_THAT(watch.ReadUntil("never"), HasSubstr("\x88\x02" + code));
    EXPECT_TRUE(watch.closed());
  }
}

TEST_F(ApiGateway, StopsReadingAWebSocketThatPingsAndDoesNotRead) {
  Exchange watch(address_, "GET", "/v3/watch", kUpgrade, "");
  watch.ReadUntil("\r\n\r\n");
  std::string pings;
  for (int i = 0; i < 8192; ++i) pings += Frame(std::string(125, 'p'), 9);
  int mebibytes = 0;
  while (mebibytes < 128 && watch.Offer(pings)) ++mebibytes;
  EXPECT_LT(mebibytes, 128);
}

TEST_F(ApiGateway, MakesALargeResponse) {
  const std::string response = Ask("POST", "/v3/kv/range", R"({"key":"Zm9v","limit":"300000"})");
  EXPECT_THAT(response, HasSubstr("HTTP/1.1 200 "));
  EXPECT_GT(response.size(), 400'000u);
  EXPECT_TRUE(response.ends_with(R"("}],"count":"1"})"));
}

TEST_F(ApiGateway, StreamsBothWays) {
  const std::string first = R"({"create_request":{"key":"YQ=="}})";
  Exchange exchange(address_, "POST", "/v3/watch", "Transfer-Encoding: chunked\r\n",
                    fmt::format("{:x}\r\n{}\r\n", first.size(), first));
  EXPECT_THAT(exchange.ReadUntil("\"a\""), HasSubstr("{\"result\":{\"cancel_reason\":\"a\"}}\n"));
  // Two more objects, cut in the middle.
  const std::string more = R"({"create_request":{"key":"Yg=="}} {"create_request":{"key":"Yw=="}})";
  exchange.Write(fmt::format("{:x}\r\n{}\r\n", 10, more.substr(0, 10)));
  exchange.Write(fmt::format("{:x}\r\n{}\r\n", more.size() - 10, more.substr(10)));
  EXPECT_THAT(exchange.ReadUntil("\"c\""), HasSubstr("{\"result\":{\"cancel_reason\":\"b\"}}\n"));
  exchange.Write("0\r\n\r\n");
  EXPECT_TRUE(exchange.ReadUntil("\r\n0\r\n\r\n").ends_with("\r\n0\r\n\r\n"));
}

TEST_F(ApiGateway, EndsAStreamWithItsError) {
  const std::string fail = R"({"create_request":{"key":"ZmFpbA=="}})";
  const std::string error = R"({"code":14,"message":"etcdserver: no leader"})";
  EXPECT_THAT(Ask("POST", "/v3/watch", fail),
              ::testing::AllOf(HasSubstr("HTTP/1.1 503 "), HasSubstr("{\"error\":" + error + "}\n")))
      << "before the first message";
  EXPECT_THAT(Ask("POST", "/v3/watch", "nonsense"), HasSubstr("\r\n\r\n{\"code\":3,"));
  const std::string late = Ask("POST", "/v3/watch", R"({"create_request":{"key":"YQ=="}})" + fail);
  EXPECT_THAT(late, HasSubstr("HTTP/1.1 200 "));
  EXPECT_THAT(late, HasSubstr("{\"error\":" + error + "}\n"));
  const std::string broken = Ask("POST", "/v3/watch", R"({"create_request":{"key":"YQ=="}}nonsense)");
  EXPECT_THAT(broken, HasSubstr("{\"error\":{\"code\":3,"));
}

TEST_F(ApiGateway, OutlivesAClientThatGoesAway) {
  {
    Exchange exchange(address_, "POST", "/v3/watch", "Transfer-Encoding: chunked\r\n", "");
  }
  EXPECT_THAT(Ask("POST", "/v3/kv/range", R"({"key":"Zm9v"})"), HasSubstr("HTTP/1.1 200 "));
}

TEST(ApiGatewayRoutes, KnowsItsPathsAndNoOthers) {
  ASSERT_NE(FindRoute("/v3/kv/lease/timetolive"), nullptr);
  EXPECT_EQ(FindRoute("/v3/kv/lease/timetolive")->method, "/etcdserverpb.Lease/LeaseTimeToLive");
  EXPECT_TRUE(FindRoute("/v3/election/observe")->server_streams);
  EXPECT_FALSE(FindRoute("/v3/election/observe")->client_streams);
  EXPECT_EQ(FindRoute("/v3/kv/rangestream"), nullptr);
  EXPECT_EQ(FindRoute("/v3/kv/range/"), nullptr);
  EXPECT_EQ(FindRoute("/v3/"), nullptr);
  EXPECT_TRUE(MayTakeLong("/v3beta/lock/lock"));
  EXPECT_FALSE(MayTakeLong("/v3/lock/unlock"));
  EXPECT_FALSE(MayTakeLong("/v2/lock/lock"));
}

}  // namespace
}  // namespace kvorum::api_gateway
