#include "api/v3/gate.h"

#include "api/v3/older_clients.h"
#include "api/v3/testing/test_server.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/member/testing/fake_member.h"
#include "proto/rpc.pb.h"
#include "proto/v3election.pb.h"
#include "proto/v3lock.pb.h"
#include "store/apply/auth_requests.h"
#include "store/auth/bcrypt.h"
#include "store/auth/errors.h"

namespace kvorum::api_v3 {
namespace {

using auth::Permission;
using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using etcdserverpb::WatchRequest;
using etcdserverpb::WatchResponse;
using member::testing::FakeMember;
using ::testing::HasSubstr;
using testing::TestServer;

const http::Headers kAlice = {{"token", "alice.1"}};
const http::Headers kRootToken = {{"token", "root.1"}};

/// alice may read "a" to "c" and write "w"; root may do everything.
class ApiV3Gate : public ::testing::Test {
 protected:
  void SetUp() override {
    auth::Store& users = member_.mutable_auth();
    for (const char* name : {"root", "alice"}) {
      EXPECT_TRUE(users.AddUser(name, {}, true).ok());
      EXPECT_TRUE(users.AddRole(name).ok());
      EXPECT_TRUE(users.GrantRole(name, name).ok());
      member_.tokens().Assign(std::string(name) + ".1", name);
    }
    EXPECT_TRUE(
        users.GrantPermission("alice", {.type = Permission::kRead, .key = "a", .range_end = "c"}).ok());
    EXPECT_TRUE(users.GrantPermission("alice", {.type = Permission::kWrite, .key = "w"}).ok());
    EXPECT_TRUE(users.Enable().ok());
    member_.on_propose = [this](const apply::EntryView& entry) {
      const apply::WritePermissions permissions(member_.auth(), member_.mutable_lessor());
      apply::Result result{.revision = 1, .term = 2};
      result.status = permissions.CheckKind(entry);
      if (entry.auth_revision == 0) result.status = auth::UserEmptyError();
      return result;
    };
    member_.Put({{"a", "1"}, {"b", "2"}, {"x", "secret"}});
  }

  absl::Status Get(std::string_view key, std::string_view end, const http::Headers& who) {
    RangeRequest request;
    request.set_key(std::string(key));
    request.set_range_end(std::string(end));
    return server_.Call<RangeResponse>("/etcdserverpb.KV/Range", request, who).status();
  }

  metrics::Registry registry_;
  FakeMember member_;
  TestServer server_{{.member = &member_, .metrics = &registry_}};
};

// A new method requires a login unless an access rule says otherwise.
TEST_F(ApiV3Gate, NobodyIsAnsweredWithoutALogin) {
  for (const auto* file : {RangeRequest::descriptor()->file(), v3lockpb::LockRequest::descriptor()->file(),
                           v3electionpb::LeaderRequest::descriptor()->file()}) {
    for (int s = 0; s < file->service_count(); ++s) {
      for (int m = 0; m < file->service(s)->method_count(); ++m) {
        const auto* const method = file->service(s)->method(m);
        const std::string path = fmt::format("/{}/{}", method->service()->full_name(), method->name());
        if (method->name() == "Authenticate" || method->name() == "AuthStatus") continue;
        if (method->client_streaming() || method->server_streaming()) continue;
        // Field 1 is a key, a name or a number.
        const auto* const first = method->input_type()->FindFieldByNumber(1);
        const bool text =
            first != nullptr && (first->type() == google::protobuf::FieldDescriptor::TYPE_BYTES ||
                                 first->type() == google::protobuf::FieldDescriptor::TYPE_STRING);
        const absl::Status status = server_.CallRaw(path, text ? "\x0a\x01k" : "").status();
        EXPECT_FALSE(status.ok()) << path;
        const bool other_reason = status.message() == "\"leader\" field must be provided" ||
                                  status.message() == "etcdserver: permission not given";
        if (!other_reason) {
          EXPECT_EQ(status.message(), "etcdserver: user name is empty") << path;
        }
      }
    }
  }
}

TEST(ApiV3OlderClients, RemembersOnlyTheLatestAddresses) {
  metrics::Registry registry;
  OlderClients clients(&SystemClock(), &registry);
  for (int host = 1; host <= 100; ++host) clients.Record(fmt::format("10.0.0.{}:{}", host, 4000 + host));
  clients.Record("[::1]:1");
  clients.Record("10.0.0.99:2");
  EXPECT_THAT(clients.addresses(),
              ::testing::ElementsAre("10.0.0.99", "[::1]", "10.0.0.100", "10.0.0.98", "10.0.0.97",
                                     "10.0.0.96", "10.0.0.95", "10.0.0.94"));
}

TEST_F(ApiV3Gate, ReadsWithinThePermissionsAlone) {
  EXPECT_TRUE(Get("a", "", kAlice).ok());
  EXPECT_TRUE(Get("a", "c", kAlice).ok());
  EXPECT_TRUE(Get("x", "", kRootToken).ok());
  const absl::Status denied = absl::PermissionDeniedError("etcdserver: permission denied");
  EXPECT_EQ(Get("x", "", kAlice), denied);
  EXPECT_EQ(Get("a", "d", kAlice), denied);
  EXPECT_EQ(Get("a", std::string(1, '\0'), kAlice), denied);
  EXPECT_EQ(Get("w", "", kAlice), denied);
  EXPECT_EQ(Get("a", "", {{"token", "alice.3"}}),
            absl::UnauthenticatedError("etcdserver: invalid auth token"));
  EXPECT_TRUE(Get("a", "", {{"authorization", "Bearer alice.1"}}).ok());
  EXPECT_TRUE(Get("a", "", {{"authorization", "bearer alice.1"}}).ok());
}

TEST_F(ApiV3Gate, TransactionsThatOnlyReadAreNoWayAround) {
  etcdserverpb::TxnRequest txn;
  txn.add_success()->mutable_request_range()->set_key("a");
  txn.add_failure()->mutable_request_range()->set_key("x");
  EXPECT_EQ(server_.Call<etcdserverpb::TxnResponse>("/etcdserverpb.KV/Txn", txn, kAlice).status(),
            absl::PermissionDeniedError("etcdserver: permission denied"));
  txn.clear_failure();
  EXPECT_TRUE(server_.Call<etcdserverpb::TxnResponse>("/etcdserverpb.KV/Txn", txn, kAlice).ok());
  txn.add_compare()->set_key("x");  // a comparison also reveals the value
  EXPECT_FALSE(server_.Call<etcdserverpb::TxnResponse>("/etcdserverpb.KV/Txn", txn, kAlice).ok());
}

TEST_F(ApiV3Gate, ATransactionIsValidatedBeforeTheCallerIsChecked) {
  etcdserverpb::TxnRequest txn;
  const auto error = [&] {
    return std::string(server_.CallRaw("/etcdserverpb.KV/Txn", txn.SerializeAsString()).status().message());
  };
  etcdserverpb::TxnRequest& nested = *txn.add_success()->mutable_request_txn();
  EXPECT_EQ(error(), "etcdserver: user name is empty");
  EXPECT_EQ(member_.last_proposal(), "") << "no permission check would refuse this entry";
  etcdserverpb::PutRequest& put = *nested.add_failure()->mutable_request_put();
  EXPECT_EQ(error(), "etcdserver: key is not provided");
  put.set_key("w");
  EXPECT_EQ(error(), "etcdserver: user name is empty");
}

TEST_F(ApiV3Gate, StreamsAreClosedToo) {
  TestServer::Stream<RangeRequest, etcdserverpb::RangeStreamResponse> range(
      &server_, "/etcdserverpb.KV/RangeStream", kAlice);
  RangeRequest request;
  request.set_key("x");
  range.Send(request);
  EXPECT_EQ(range.End(), absl::PermissionDeniedError("etcdserver: permission denied"));

  TestServer::Stream<etcdserverpb::SnapshotRequest, etcdserverpb::SnapshotResponse> snapshot(
      &server_, "/etcdserverpb.Maintenance/Snapshot", kAlice);
  snapshot.Send({});
  EXPECT_EQ(snapshot.End(), absl::PermissionDeniedError("etcdserver: permission denied"));
}

TEST_F(ApiV3Gate, AWatchEndsWithItsPermission) {
  TestServer::Stream<WatchRequest, WatchResponse> watch(&server_, "/etcdserverpb.Watch/Watch", kAlice);
  const auto create = [&](const char* key) {
    WatchRequest request;
    request.mutable_create_request()->set_key(key);
    watch.Send(request);
    return watch.Next();
  };
  const WatchResponse refused = create("x");
  EXPECT_TRUE(refused.created() && refused.canceled());
  EXPECT_EQ(refused.cancel_reason(),
            "rpc error: code = PermissionDenied desc = etcdserver: permission denied");
  const int64_t id = create("b").watch_id();
  member_.Put({{"b", "3"}});
  EXPECT_EQ(watch.Next().events(0).kv().value(), "3");

  ASSERT_TRUE(member_.mutable_auth().RevokePermission("alice", "a", "c").ok());
  member_.Put({{"b", "secret"}});
  const WatchResponse ended = watch.Next();
  EXPECT_TRUE(ended.canceled());
  EXPECT_EQ(ended.watch_id(), id);
  EXPECT_EQ(ended.events_size(), 0);
  EXPECT_THAT(ended.cancel_reason(), HasSubstr("permission denied"));
}

TEST_F(ApiV3Gate, LeasesTellOfKeysAndAreKeptOnlyByTheirWriters) {
  ASSERT_TRUE(member_.mutable_lessor().Grant(LeaseId(5), 100).ok());
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(5);
  request.set_keys(true);
  const auto send_request = [&] {
    return server_
        .Call<etcdserverpb::LeaseTimeToLiveResponse>("/etcdserverpb.Lease/LeaseTimeToLive", request, kAlice)
        .status();
  };
  EXPECT_TRUE(send_request().ok());
  member_.mutable_lessor().Attach(LeaseId(5), "x");
  EXPECT_EQ(send_request(), absl::PermissionDeniedError("etcdserver: permission denied"));
  request.set_keys(false);
  EXPECT_TRUE(send_request().ok());

  TestServer::Stream<etcdserverpb::LeaseKeepAliveRequest, etcdserverpb::LeaseKeepAliveResponse> keep(
      &server_, "/etcdserverpb.Lease/LeaseKeepAlive", kAlice);
  etcdserverpb::LeaseKeepAliveRequest renewal;
  renewal.set_id(5);
  keep.Send(renewal);
  EXPECT_EQ(keep.End(), absl::PermissionDeniedError("etcdserver: permission denied"));
}

// Another member handled the login, so this member must catch up before checking the token.
TEST_F(ApiV3Gate, ALoginElsewhereIsWaitedFor) {
  member_.confirm_at_once = false;
  EXPECT_EQ(Get("a", "", {{"token", "late.100"}}).code(), absl::StatusCode::kUnauthenticated);
  member_.tokens().Assign("late.100", "alice");
  EXPECT_TRUE(Get("a", "", {{"token", "late.100"}}).ok());
}

}  // namespace
}  // namespace kvorum::api_v3
