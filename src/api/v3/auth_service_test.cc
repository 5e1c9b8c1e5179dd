#include "api/v3/testing/test_server.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/member/testing/fake_member.h"
#include "proto/rpc.pb.h"
#include "store/apply/auth_requests.h"
#include "store/auth/bcrypt.h"

namespace kvorum::api_v3 {
namespace {

using member::testing::FakeMember;
using testing::TestServer;

class ApiV3Auth : public ::testing::Test {
 protected:
  /// Proposals are applied to the member's users.
  void SetUp() override {
    member_.on_propose = [this](const apply::EntryView& entry) {
      apply::Result result{.revision = 1, .term = 2};
      absl::StatusOr<std::string> body = ApplyAuthRequest(member_.mutable_auth(), tokens_, entry, 9);
      result.status = body.status();
      if (body.ok()) result.body = *std::move(body);
      return result;
    };
  }

  auth::SimpleTokens tokens_{&SystemClock(), auth::SimpleTokens::kDefaultTtl};
  metrics::Registry registry_;
  FakeMember member_;
  TestServer server_{{.member = &member_, .metrics = &registry_}};
};

TEST_F(ApiV3Auth, IsOff) {
  const auto status = server_.Call<etcdserverpb::AuthStatusResponse>("/etcdserverpb.Auth/AuthStatus",
                                                                     etcdserverpb::AuthStatusRequest());
  ASSERT_TRUE(status.ok()) << status.status();
  EXPECT_FALSE(status->enabled());
  EXPECT_EQ(status->authrevision(), 1u);
  EXPECT_EQ(status->header().revision(), 1);
  for (const char* method : {"AuthDisable", "UserList", "RoleList"}) {
    const auto response = server_.CallRaw(fmt::format("/etcdserverpb.Auth/{}", method), "");
    EXPECT_EQ(response->substr(0, 1), "\x0a") << method << " gives a header";
  }
}

TEST_F(ApiV3Auth, AnswersAsEtcdWithoutUsers) {
  const std::tuple<const char*, std::string, absl::StatusCode, const char*> cases[] = {
      {"Authenticate", "\x0a\x04root", absl::StatusCode::kFailedPrecondition,
       "authentication is not enabled"},
      {"AuthEnable", "", absl::StatusCode::kFailedPrecondition, "root user does not exist"},
      {"UserAdd", "", absl::StatusCode::kInvalidArgument, "user name is empty"},
      {"UserGet", "\x0a\x01u", absl::StatusCode::kFailedPrecondition, "user name not found"},
      {"UserDelete", "\x0a\x01u", absl::StatusCode::kFailedPrecondition, "user name not found"},
      {"UserGrantRole", "\x0a\x01u", absl::StatusCode::kFailedPrecondition, "user name not found"},
      {"RoleAdd", "", absl::StatusCode::kInvalidArgument, "role name is empty"},
      {"RoleGet", "\x0a\x04root", absl::StatusCode::kFailedPrecondition, "role name not found"},
      {"RoleGrantPermission", "\x0a\x01r", absl::StatusCode::kInvalidArgument, "permission not given"},
      {"RoleGrantPermission", std::string("\x0a\1r\x12\0", 5), absl::StatusCode::kInvalidArgument,
       "invalid auth management"},
      {"RoleGrantPermission", "\x0a\1r\x12\3\x12\1k", absl::StatusCode::kFailedPrecondition,
       "role name not found"},
  };
  for (const auto& [method, request, code, text] : cases) {
    const absl::Status status =
        server_.CallRaw(fmt::format("/etcdserverpb.Auth/{}", method), request).status();
    EXPECT_EQ(status, absl::Status(code, fmt::format("etcdserver: {}", text))) << method;
  }
}

TEST_F(ApiV3Auth, RefusesNamesThatEtcdsMembersCannotStore) {
  etcdserverpb::AuthUserAddRequest user;
  user.mutable_options()->set_no_password(true);
  etcdserverpb::AuthRoleAddRequest role;
  for (const auto& [size, code] :
       {std::pair(32768, absl::StatusCode::kOk), std::pair(32769, absl::StatusCode::kInvalidArgument)}) {
    user.set_name(std::string(size, 'n'));
    role.set_name(user.name());
    EXPECT_EQ(server_.CallRaw("/etcdserverpb.Auth/UserAdd", user.SerializeAsString()).status().code(), code);
    EXPECT_EQ(server_.CallRaw("/etcdserverpb.Auth/RoleAdd", role.SerializeAsString()).status().code(), code);
  }
}

TEST_F(ApiV3Auth, KeepsUsersAndRoles) {
  etcdserverpb::AuthUserAddRequest add;
  add.set_name("root");
  add.set_password("secret");
  ASSERT_TRUE(server_.CallRaw("/etcdserverpb.Auth/UserAdd", add.SerializeAsString()).ok());
  EXPECT_TRUE(auth::PasswordMatches("secret", member_.auth().FindUser("root")->password));
  EXPECT_EQ(member_.last_proposal().find("secret"), std::string::npos);
  EXPECT_EQ(server_.CallRaw("/etcdserverpb.Auth/AuthEnable", "").status().message(),
            "etcdserver: root user does not have root role");
  ASSERT_TRUE(server_.CallRaw("/etcdserverpb.Auth/UserGrantRole", "\x0a\4root\x12\4root").ok());
  const auto user = server_.Call<etcdserverpb::AuthUserGetResponse>("/etcdserverpb.Auth/UserGet", [] {
    etcdserverpb::AuthUserGetRequest request;
    request.set_name("root");
    return request;
  }());
  ASSERT_TRUE(user.ok());
  EXPECT_THAT(user->roles(), ::testing::ElementsAre("root"));

  add.set_name("long");
  add.set_password(std::string(73, 'x'));
  EXPECT_EQ(server_.CallRaw("/etcdserverpb.Auth/UserAdd", add.SerializeAsString()).status().message(),
            "bcrypt: password length exceeds 72 bytes");
  add.clear_name();
  EXPECT_EQ(server_.CallRaw("/etcdserverpb.Auth/UserAdd", add.SerializeAsString()).status().message(),
            "bcrypt: password length exceeds 72 bytes");
}

TEST_F(ApiV3Auth, APasswordOverrulesAHash) {
  ASSERT_TRUE(member_.mutable_auth().AddUser("ann", {}, false).ok());
  etcdserverpb::AuthUserChangePasswordRequest change;
  change.set_name("ann");
  change.set_password("secret");
  change.set_hashedpassword("ignored");
  ASSERT_TRUE(server_.CallRaw("/etcdserverpb.Auth/UserChangePassword", change.SerializeAsString()).ok());
  EXPECT_TRUE(auth::PasswordMatches("secret", member_.auth().FindUser("ann")->password));
}

TEST_F(ApiV3Auth, LogsInWhoKnowsThePassword) {
  const auto login = [this](const std::string& name, const std::string& password) {
    etcdserverpb::AuthenticateRequest request;
    request.set_name(name);
    request.set_password(password);
    // An expired token that accompanies the login is ignored.
    return server_.Call<etcdserverpb::AuthenticateResponse>("/etcdserverpb.Auth/Authenticate", request,
                                                            {{"token", "old.1"}});
  };
  etcdserverpb::AuthUserAddRequest add;
  add.set_name("root");
  add.set_password("secret");
  ASSERT_TRUE(server_.CallRaw("/etcdserverpb.Auth/UserAdd", add.SerializeAsString()).ok());
  ASSERT_TRUE(server_.CallRaw("/etcdserverpb.Auth/UserGrantRole", "\x0a\4root\x12\4root").ok());
  ASSERT_TRUE(member_.mutable_auth().AddUser("certified", {}, true).ok());
  EXPECT_EQ(login("root", "secret").status().message(), "etcdserver: authentication is not enabled");
  ASSERT_TRUE(server_.CallRaw("/etcdserverpb.Auth/AuthEnable", "").ok());

  const auto token = login("root", "secret");
  ASSERT_TRUE(token.ok()) << token.status();
  EXPECT_THAT(token->token(), ::testing::MatchesRegex("[a-zA-Z]{16}\\.8"));
  EXPECT_EQ(tokens_.Find(token->token()), "root");
  EXPECT_EQ(member_.last_proposal().find("secret"), std::string::npos);
  EXPECT_NE(login("root", "secret")->token(), token->token());
  for (const auto& [name, password] : {std::pair("root", "Secret"), {"root", ""}, {"nobody", "secret"}}) {
    EXPECT_EQ(login(name, password).status(),
              absl::InvalidArgumentError("etcdserver: authentication failed, invalid user ID or password"))
        << name;
  }
  EXPECT_EQ(login("certified", "").status(),
            absl::UnknownError("auth: authentication failed, password was given for no password user"));
}

}  // namespace
}  // namespace kvorum::api_v3
