#include "store/apply/auth_requests.h"

#include "google/protobuf/text_format.h"
#include "gtest/gtest.h"
#include "proto/rpc.pb.h"
#include "store/auth/errors.h"
#include "store/backend/memory_backend.h"

namespace kvorum::apply {
namespace {

using auth::Permission;

/// alice may read "r" and write "w"; lease 1 has the key "w", lease 2 the key "x".
class AuthRequests : public ::testing::Test {
 protected:
  void SetUp() override {
    for (const char* name : {"root", "alice"}) {
      ASSERT_TRUE(users_.AddUser(name, {}, true).ok());
      ASSERT_TRUE(users_.AddRole(name).ok());
      ASSERT_TRUE(users_.GrantRole(name, name).ok());
    }
    ASSERT_TRUE(users_.GrantPermission("alice", {.type = Permission::kRead, .key = "r"}).ok());
    ASSERT_TRUE(users_.GrantPermission("alice", {.type = Permission::kWrite, .key = "w"}).ok());
    ASSERT_TRUE(users_.Enable().ok());
    for (const auto& [lease, key] : {std::pair(1, "w"), {2, "x"}}) {
      ASSERT_TRUE(lessor_->Grant(LeaseId(lease), 100).ok());
      lessor_->Attach(LeaseId(lease), key);
    }
  }

  EntryView By(std::string_view user) const {
    EntryView entry;
    entry.username = user;
    entry.auth_revision = users_.revision();
    return entry;
  }

  /// Checks an etcdserverpb.TxnRequest in text format.
  absl::Status Txn(const std::string& text, std::string_view user = "alice") const {
    etcdserverpb::TxnRequest txn;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &txn)) << text;
    const std::string encoded = txn.SerializeAsString();
    return permissions_.CheckTxn(By(user), *ParseTxnRequest(encoded));
  }

  std::unique_ptr<backend::MemoryBackend> backend_ = backend::MemoryBackend::Create();
  auth::Store users_{backend_.get(), &NullLogger()};
  std::unique_ptr<lease::Lessor> lessor_ =
      *lease::Lessor::Open({.backend = backend_.get(), .clock = &SystemClock()});
  const WritePermissions permissions_{users_, *lessor_};
};

TEST_F(AuthRequests, TransactionsAreJudgedByEverythingInThem) {
  for (const char* allowed : {
           R"(success { request_put { key: "w" } } failure { request_range { key: "r" } })",
           R"(compare { key: "r" } success { request_put { key: "w" lease: 1 } })",
           R"(success { request_txn { success { request_delete_range { key: "w" } } } })",
       }) {
    EXPECT_TRUE(Txn(allowed).ok()) << allowed;
  }
  for (const char* refused : {
           R"(success { request_put { key: "x" } })",
           R"(failure { request_put { key: "x" } })",
           R"(success { request_range { key: "x" } })",
           R"(success { request_range { key: "r" range_end: "s" } })",
           // A comparison reveals data.
           R"(compare { key: "x" })",
           // prev_kv reads the previous value.
           R"(success { request_put { key: "w" prev_kv: true } })",
           R"(success { request_delete_range { key: "w" prev_kv: true } })",
           // Using a lease requires write permission for the lease's other keys.
           R"(success { request_put { key: "w" lease: 2 } })",
           // The same rules apply to nested transactions.
           R"(success { request_txn { compare { key: "x" } } })",
           R"(success { request_txn { failure { request_txn { success { request_put { key: "x" } } } } } })",
           R"(success { request_txn { success { request_put { key: "w" prev_kv: true } } } })",
           R"(success { request_txn { success { request_put { key: "w" lease: 2 } } } })",
       }) {
    EXPECT_EQ(Txn(refused), auth::PermissionDeniedError()) << refused;
    EXPECT_TRUE(Txn(refused, "root").ok()) << refused;
  }
}

TEST_F(AuthRequests, ALeaseIsRevokedByThoseWhoMayWriteItsKeys) {
  EXPECT_TRUE(permissions_.CheckLease(By("alice"), LeaseId(1)).ok());
  EXPECT_EQ(permissions_.CheckLease(By("alice"), LeaseId(2)), auth::PermissionDeniedError());
  EXPECT_TRUE(permissions_.CheckLease(By("root"), LeaseId(2)).ok());
}

// Users may change between the login and the time when the entry is applied.
TEST_F(AuthRequests, WhoWasKnownAtAnotherRevisionIsNot) {
  const std::string put = "\x0a\x01w";
  EntryView entry = By("alice");
  EXPECT_TRUE(permissions_.CheckPut(entry, *ParsePutRequest(put)).ok());
  ASSERT_TRUE(users_.AddRole("another").ok());
  EXPECT_EQ(permissions_.CheckPut(entry, *ParsePutRequest(put)), auth::OldRevisionError());
  EXPECT_EQ(permissions_.CheckPut(EntryView(), *ParsePutRequest(put)), auth::UserEmptyError());
  users_.Disable();
  EXPECT_TRUE(permissions_.CheckPut(EntryView(), *ParsePutRequest(put)).ok());
}

}  // namespace
}  // namespace kvorum::apply
