#include "api/v3/audit.h"

#include "api/v3/testing/test_server.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/member/testing/fake_member.h"
#include "proto/rpc.pb.h"

namespace kvorum::api_v3 {
namespace {

using member::testing::FakeMember;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;
using testing::TestServer;

/// Records each line as the message followed by the non-empty fields.
class KeptLines final : public Logger {
 public:
  bool Enabled(LogLevel) const override { return true; }
  void Write(LogLevel, const char*, int, std::string_view message,
             std::initializer_list<LogField> fields) override {
    std::string line(message);
    for (const LogField& field : fields) {
      if (field.key() != "remote") line += fmt::format(" {}={}", field.key(), field.text());
    }
    absl::MutexLock lock(&mutex_);
    lines_.push_back(std::move(line));
  }
  std::vector<std::string> Take() {
    absl::MutexLock lock(&mutex_);
    return std::exchange(lines_, {});
  }

 private:
  absl::Mutex mutex_;
  std::vector<std::string> lines_ ABSL_GUARDED_BY(mutex_);
};

class ApiV3Audit : public ::testing::Test {
 protected:
  /// The lines after calls of each kind, with secrets in them.
  std::vector<std::string> LinesOf(AuditLog::Scope scope) {
    KeptLines lines;
    AuditLog audit(&lines, scope);
    metrics::Registry registry;
    FakeMember member;
    member.on_propose = [](const apply::EntryView& entry) {
      apply::Result result;
      if (entry.body.contains("other")) {
        result.status = absl::PermissionDeniedError("auth: permission denied");
      }
      return result;
    };
    TestServer server({.member = &member, .metrics = &registry, .audit = &audit});
    etcdserverpb::PutRequest put;
    put.set_key("k");
    put.set_value("secret");
    EXPECT_TRUE(server.CallRaw("/etcdserverpb.KV/Put", put.SerializeAsString()).ok());
    etcdserverpb::TxnRequest txn;
    *txn.add_success()->mutable_request_put() = put;
    txn.mutable_success(0)->mutable_request_put()->set_key("other");
    EXPECT_FALSE(server.CallRaw("/etcdserverpb.KV/Txn", txn.SerializeAsString()).ok());
    etcdserverpb::AuthUserAddRequest user;
    user.set_name("u");
    user.set_password("secret");
    EXPECT_TRUE(server.CallRaw("/etcdserverpb.Auth/UserAdd", user.SerializeAsString()).ok());
    EXPECT_TRUE(server.CallRaw("/etcdserverpb.KV/Range", "\x0a\x01k", {{"token", "secret"}}).ok());
    return lines.Take();
  }
};

TEST_F(ApiV3Audit, HasWhatChangesAndWhatIsRefused) {
  const std::vector<std::string> lines = LinesOf(AuditLog::Scope::kChanges);
  EXPECT_THAT(lines, ElementsAre(AllOf(StartsWith("done"), HasSubstr("method=/etcdserverpb.KV/Put"),
                                       HasSubstr("key: \"k\"")),
                                 AllOf(StartsWith("refused"), HasSubstr("key: \"other\""),
                                       HasSubstr("error=etcdserver: permission denied")),
                                 AllOf(StartsWith("done"), HasSubstr("UserAdd"), HasSubstr("name: \"u\""))));
  EXPECT_THAT(lines, ::testing::Each(Not(HasSubstr("secret"))));
}

TEST_F(ApiV3Audit, HasReadsToo) {
  const std::vector<std::string> lines = LinesOf(AuditLog::Scope::kAll);
  ASSERT_EQ(lines.size(), 4u);
  EXPECT_THAT(lines[3], HasSubstr("KV/Range"));
  EXPECT_THAT(lines, ::testing::Each(Not(HasSubstr("secret"))));
}

}  // namespace
}  // namespace kvorum::api_v3
