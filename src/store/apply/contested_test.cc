#include "store/apply/contested.h"

#include <string>

#include "google/protobuf/text_format.h"
#include "gtest/gtest.h"
#include "proto/rpc.pb.h"
#include "store/apply/testing/replica.h"

namespace kvorum::apply {
namespace {

using enum RequestKind;
namespace pb = etcdserverpb;

template <typename Message>
std::string FromText(const std::string& text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message.SerializeAsString();
}

/// ann may read and write "a", and write "w". The lease 1 has the key "x". Revision 3 is compacted.
class Contested : public ::testing::Test {
 protected:
  void SetUp() override {
    Do(kLeaseGrant, FromText<pb::LeaseGrantRequest>("ID: 1 TTL: 100"));
    for (int i = 0; i < 3; ++i) Do(kPut, FromText<pb::PutRequest>(R"(key: "x" lease: 1)"));
    Do(kCompaction, FromText<pb::CompactionRequest>("revision: 3"));
    auth::Store& users = replica_.state().auth();
    for (const std::string name : {"root", "ann"}) {
      Do(kAuthUserAdd,
         FromText<pb::AuthUserAddRequest>("name: '" + name + "' options { no_password: true }"));
      Do(kAuthRoleAdd, FromText<pb::AuthRoleAddRequest>("name: '" + name + "'"));
      Do(kAuthUserGrantRole,
         FromText<pb::AuthUserGrantRoleRequest>(fmt::format("user: '{0}' role: '{0}'", name)));
    }
    for (const std::string permission : {"permType: READWRITE key: 'a'", "permType: WRITE key: 'w'"})
      Do(kAuthRoleGrantPermission,
         FromText<pb::AuthRoleGrantPermissionRequest>("name: 'ann' perm {" + permission + "}"));
    Do(kAuthEnable, "");
    ASSERT_TRUE(users.enabled());
  }

  void Do(RequestKind kind, const std::string& body) {
    const auto outcome = replica_.Add(kind, body);
    ASSERT_TRUE(outcome.ok() && outcome->result.status.ok());
  }
  void RaiseNoSpace() {
    Do(kAlarm, FromText<pb::AlarmRequest>("action: ACTIVATE memberID: 1 alarm: NOSPACE"));
  }

  Bytes EntryOf(std::string_view user, RequestKind kind, const std::string& body, int64_t lead = 0) {
    const uint64_t revision = replica_.state().auth().revision() + lead;
    return BuildEntry(kind, body, RequestId(7), {.user = user, .revision = revision});
  }
  EntryApplier::Outcome Apply(const Bytes& entry) {
    return replica_.Add(raft::EntryType::kNormal, entry.view()).value();
  }

  /// Applies the request. Also checks that the forecast is the result, exactly for contested entries.
  bool IsContested(std::string_view user, RequestKind kind, const std::string& body) {
    const Bytes entry = EntryOf(user, kind, body);
    const absl::Status foreseen = ForeseeContestedRefusal(replica_.state(), ParseEntry(entry.view()).value());
    const EntryApplier::Outcome outcome = Apply(entry);
    EXPECT_EQ(foreseen, outcome.is_contested ? outcome.result.status : absl::OkStatus());
    return outcome.is_contested;
  }
  bool IsContestedTxn(const std::string& text) {
    return IsContested("ann", kTxn, FromText<pb::TxnRequest>(text));
  }

  Observer observer_;
  Replica replica_{&observer_};
};

TEST_F(Contested, TransactionsThatSomeReleaseApplies) {
  for (const char* text : {
           "success { request_txn { success { request_put { key: 'x' } } } }",
           "success { request_txn { compare { key: 'x' } success { request_delete_range { key: 'a' } } } }",
           "success { request_put { key: 'w' prev_kv: true } }",
           "success { request_put { key: 'a' lease: 1 } }",
           "success { request_range { key: 'x' } } success { request_put { key: 'a' } }",
           "success { request_range { key: 'a' revision: 2 } } success { request_put { key: 'a' } }",
           "success { request_range { key: 'a' revision: 99 } } success { request_put { key: 'a' } }",
       }) {
    EXPECT_TRUE(IsContestedTxn(text)) << text;
  }
}

TEST_F(Contested, OrdinaryRequestsAndDenialsAreNot) {
  for (const char* text : {
           "success { request_put { key: 'a' } } failure { request_range { key: 'a' } }",
           "success { request_put { key: 'a' } } failure { request_range { key: 'a' revision: 2 } }",
           "success { request_put { key: 'x' } }",
           "failure { request_delete_range { key: 'x' } }",
           "compare { key: 'x' } success { request_put { key: 'a' } }",
           "success { request_put { key: 'a' lease: 5 } }",
           "success { request_txn { success { request_range { key: 'x' } } } }",
       }) {
    EXPECT_FALSE(IsContestedTxn(text)) << text;
  }
  EXPECT_FALSE(IsContested("ann", kPut, FromText<pb::PutRequest>("key: 'x'")));
  EXPECT_FALSE(IsContested("ann", kDeleteRange, FromText<pb::DeleteRangeRequest>("key: 'x'")));
  EXPECT_FALSE(IsContested("ann", kLeaseRevoke, FromText<pb::LeaseRevokeRequest>("ID: 1")));
  EXPECT_FALSE(IsContested("ann", kAuthRoleAdd, FromText<pb::AuthRoleAddRequest>("name: 'new'")));
}

TEST_F(Contested, DenialsDuringNoSpace) {
  RaiseNoSpace();
  EXPECT_TRUE(IsContested("ann", kDeleteRange, FromText<pb::DeleteRangeRequest>("key: 'x'")));
  EXPECT_TRUE(IsContested("ann", kLeaseRevoke, FromText<pb::LeaseRevokeRequest>("ID: 1")));
  EXPECT_TRUE(IsContested("ann", kAuthRoleAdd, FromText<pb::AuthRoleAddRequest>("name: 'new'")));
  EXPECT_TRUE(IsContestedTxn("success { request_delete_range { key: 'x' } }"));
  EXPECT_TRUE(IsContestedTxn("success { request_txn { success { request_put { key: 'a' } } } }"));
  EXPECT_FALSE(IsContestedTxn("success { request_put { key: 'a' } }"));
  EXPECT_FALSE(IsContested("ann", kPut, FromText<pb::PutRequest>("key: 'x'")));
  EXPECT_FALSE(IsContested("ann", kDeleteRange, FromText<pb::DeleteRangeRequest>("key: 'a'")));
}

TEST_F(Contested, GrantsOfEmptyRanges) {
  for (const std::string range : {"range_end: 'b'", "key: 'b' range_end: 'a'"}) {
    const std::string grant =
        FromText<pb::AuthRoleGrantPermissionRequest>("name: 'ann' perm {" + range + "}");
    EXPECT_TRUE(IsContested("root", kAuthRoleGrantPermission, grant)) << range;
  }
}

TEST_F(Contested, APasswordBeyondTheLimitOfBcrypt) {
  const auto user = [this](size_t bytes) {
    return EntryOf(
        "root", kAuthUserAdd,
        FromText<pb::AuthUserAddRequest>(fmt::format(
            "name: 'u{}' password: '{}' options {{ no_password: true }}", bytes, std::string(bytes, 'p'))));
  };
  EXPECT_FALSE(Apply(user(72)).is_contested);
  EXPECT_TRUE(Apply(user(73)).is_contested);
}

TEST_F(Contested, RootsRevocationWithAnOldRevisionIsRenewed) {
  const std::string revocation = FromText<pb::LeaseRevokeRequest>("ID: 1");
  const auto renew = [this](const Bytes& entry) {
    return WithCurrentAuthRevision(replica_.state(), ParseEntry(entry.view()).value());
  };
  const Bytes old = EntryOf("root", kLeaseRevoke, revocation, -1);
  EXPECT_EQ(renew(old).value_or(Bytes()).view(), EntryOf("root", kLeaseRevoke, revocation).view());
  EXPECT_FALSE(renew(EntryOf("ann", kLeaseRevoke, revocation, -1)).has_value());
  EXPECT_TRUE(Apply(old).is_contested);
}

TEST_F(Contested, AHeaderShowsAHigherAuthRevision) {
  const std::string put = FromText<pb::PutRequest>("key: 'a'");
  EXPECT_EQ(Apply(EntryOf("ann", kPut, put, 2)).auth_revision_lead, 2U);
  EXPECT_EQ(Apply(EntryOf("ann", kPut, put, -1)).auth_revision_lead, 0U);
}

}  // namespace
}  // namespace kvorum::apply
