#include "store/auth/store.h"

#include <set>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "store/auth/bcrypt.h"
#include "store/backend/memory_backend.h"

namespace kvorum::auth {
namespace {

using ::testing::ElementsAre;

/// The hash of "secret" at the lowest cost, encoded as in a request.
std::string Base64Hash() { return "JDJhJDA0JEhlbGxvSGVsbG9IZWxsb0hlbC4="; }

class AuthStore : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(store_.Load().ok()); }
  absl::Status AddUser(std::string_view name) { return store_.AddUser(name, {.hash_base64 = hash_}, false); }
  void MakeRoot() {
    ASSERT_TRUE(AddUser("root").ok());
    ASSERT_TRUE(store_.GrantRole("root", "root").ok());
  }
  static std::string Text(const absl::Status& status) { return std::string(status.message()); }
  Caller Now(std::string_view user) const { return {.user = user, .revision = store_.revision()}; }

  const std::string hash_ = Base64Hash();
  std::unique_ptr<backend::MemoryBackend> backend_ = backend::MemoryBackend::Create();
  Store store_{backend_.get(), &NullLogger()};
};

TEST_F(AuthStore, ALoginCountsUntilItsUserGetsAnotherPassword) {
  MakeRoot();
  ASSERT_TRUE(AddUser("joe").ok());
  const Caller root = Now("root");
  const Caller joe = Now("joe");
  ASSERT_TRUE(store_.ChangePassword("joe", {.hash_base64 = hash_}).ok());
  EXPECT_TRUE(store_.CheckLogin(root).ok());
  EXPECT_FALSE(store_.CheckLogin(joe).ok());
  const Caller again = Now("joe");
  ASSERT_TRUE(store_.DeleteUser("joe").ok());
  EXPECT_FALSE(store_.CheckLogin(again).ok());
  ASSERT_TRUE(AddUser("joe").ok());
  EXPECT_FALSE(store_.CheckLogin(again).ok());
}

TEST_F(AuthStore, NeedsRootToBeEnabled) {
  EXPECT_EQ(Text(store_.Enable()), "auth: root user does not exist");
  ASSERT_TRUE(AddUser("root").ok());
  EXPECT_EQ(Text(store_.Enable()), "auth: root user does not have root role");
  ASSERT_TRUE(store_.GrantRole("root", "root").ok());
  const uint64_t before = store_.revision();
  EXPECT_TRUE(store_.Enable().ok());
  EXPECT_TRUE(store_.enabled());
  EXPECT_EQ(store_.revision(), before);
  EXPECT_EQ(Text(store_.DeleteUser("root")), "auth: invalid auth management");
  EXPECT_EQ(Text(store_.RevokeRole("root", "root")), "auth: invalid auth management");
  EXPECT_EQ(Text(store_.DeleteRole("root")), "auth: invalid auth management");
  store_.Disable();
  EXPECT_EQ(store_.revision(), before + 1);
}

TEST_F(AuthStore, RaisesTheRevisionWithEachChangeAndNoRefusal) {
  EXPECT_EQ(store_.revision(), 1u);
  ASSERT_TRUE(AddUser("joe").ok());
  EXPECT_EQ(Text(AddUser("joe")), "auth: user already exists");
  EXPECT_EQ(Text(AddUser("")), "auth: user name is empty");
  EXPECT_EQ(Text(store_.GrantRole("joe", "r")), "auth: role not found");
  EXPECT_EQ(Text(store_.RevokeRole("joe", "r")), "auth: role is not granted to the user");
  EXPECT_EQ(Text(store_.RevokePermission("r", "k", "")), "auth: role not found");
  EXPECT_EQ(store_.revision(), 2u);
  ASSERT_TRUE(store_.AddRole("r").ok());
  ASSERT_TRUE(store_.GrantRole("joe", "r").ok());
  EXPECT_EQ(store_.revision(), 4u);
  ASSERT_TRUE(store_.GrantRole("joe", "r").ok());  // already granted
  EXPECT_EQ(store_.revision(), 4u);
  EXPECT_EQ(Text(store_.RevokePermission("r", "k", "")), "auth: permission is not granted to the role");
  EXPECT_EQ(Text(store_.GrantPermission("r", {.key = "b", .range_end = "a"})),
            "auth: invalid auth management");
  EXPECT_EQ(Text(store_.GrantPermission("r", {.key = "", .range_end = ""})), "auth: invalid auth management");
}

TEST_F(AuthStore, LetsUsersDoWhatTheirRolesSay) {
  MakeRoot();
  ASSERT_TRUE(AddUser("joe").ok());
  ASSERT_TRUE(store_.AddRole("half").ok());
  ASSERT_TRUE(store_.AddRole("other").ok());
  ASSERT_TRUE(store_.GrantPermission("half", {.type = Permission::kRead, .key = "a", .range_end = "m"}).ok());
  ASSERT_TRUE(
      store_.GrantPermission("other", {.type = Permission::kReadWrite, .key = "m", .range_end = "z"}).ok());
  ASSERT_TRUE(store_.GrantRole("joe", "half").ok());
  ASSERT_TRUE(store_.GrantRole("joe", "other").ok());
  EXPECT_TRUE(store_.CheckRange({}, Access::kWrite, "a", "").ok());  // off
  ASSERT_TRUE(store_.Enable().ok());

  EXPECT_TRUE(store_.CheckRange(Now("joe"), Access::kRead, "a", "z").ok());
  EXPECT_TRUE(store_.CheckRange(Now("joe"), Access::kWrite, "n", "").ok());
  EXPECT_EQ(Text(store_.CheckRange(Now("joe"), Access::kWrite, "a", "")), "auth: permission denied");
  EXPECT_EQ(Text(store_.CheckRange(Now("ann"), Access::kRead, "a", "")), "auth: permission denied");
  EXPECT_EQ(Text(store_.CheckRange({}, Access::kRead, "a", "")), "auth: user name is empty");
  EXPECT_TRUE(store_.CheckRange(Now("root"), Access::kWrite, "a", "").ok());
  EXPECT_TRUE(store_.CheckAdmin("root").ok());
  EXPECT_EQ(Text(store_.CheckAdmin("joe")), "auth: permission denied");

  const Caller earlier = Now("joe");
  ASSERT_TRUE(store_.RevokeRole("joe", "other").ok());
  EXPECT_EQ(Text(store_.CheckRange(earlier, Access::kRead, "a", "")), "auth: revision in header is old");
  EXPECT_EQ(Text(store_.CheckRange(Now("joe"), Access::kRead, "m", "")), "auth: permission denied");
}

TEST_F(AuthStore, TakesARoleFromItsUsersWithIt) {
  ASSERT_TRUE(AddUser("joe").ok());
  ASSERT_TRUE(store_.AddRole("b").ok());
  ASSERT_TRUE(store_.AddRole("a").ok());
  ASSERT_TRUE(store_.GrantRole("joe", "b").ok());
  ASSERT_TRUE(store_.GrantRole("joe", "a").ok());
  EXPECT_THAT(store_.FindUser("joe")->roles, ElementsAre("a", "b"));
  ASSERT_TRUE(store_.DeleteRole("a").ok());
  EXPECT_THAT(store_.FindUser("joe")->roles, ElementsAre("b"));
  EXPECT_THAT(store_.RoleNames(), ElementsAre("b"));
}

TEST_F(AuthStore, IsTheSameAfterARestart) {
  MakeRoot();
  ASSERT_TRUE(store_.AddRole("r").ok());
  ASSERT_TRUE(store_.GrantPermission("r", {.type = Permission::kWrite, .key = "k", .range_end = ""}).ok());
  ASSERT_TRUE(store_.Enable().ok());
  Store again(backend_.get(), &NullLogger());
  ASSERT_TRUE(again.Load().ok());
  EXPECT_TRUE(again.enabled());
  EXPECT_EQ(again.revision(), store_.revision());
  EXPECT_EQ(again.FindUser("root"), store_.FindUser("root"));
  EXPECT_EQ(*again.FindRole("r"), *store_.FindRole("r"));
}

TEST_F(AuthStore, LooksAtOneKeyOfASetForEachPermittedRange) {
  MakeRoot();
  ASSERT_TRUE(AddUser("joe").ok());
  ASSERT_TRUE(store_.AddRole("r").ok());
  ASSERT_TRUE(store_.GrantRole("joe", "r").ok());
  ASSERT_TRUE(store_.GrantPermission("r", {.type = Permission::kWrite, .key = "a", .range_end = "b"}).ok());
  ASSERT_TRUE(store_.GrantPermission("r", {.type = Permission::kWrite, .key = "c", .range_end = ""}).ok());
  ASSERT_TRUE(store_.Enable().ok());
  std::set<std::string, std::less<>> keys = {"c"};
  for (int i = 0; i < 1000; ++i) keys.insert("a" + std::to_string(i));
  int looks = 0;
  const auto allowed = [&](Access access) {
    const auto first_key = [&](std::string_view from) {
      ++looks;
      const auto key = keys.lower_bound(from);
      return key == keys.end() ? std::nullopt : std::optional(*key);
    };
    return store_.CheckKeys({.user = "joe", .revision = store_.revision()}, access, first_key).ok();
  };
  EXPECT_TRUE(allowed(Access::kWrite));
  EXPECT_EQ(looks, 3);
  EXPECT_FALSE(allowed(Access::kRead));
  for (const std::string& outside :
       {std::string("0"), std::string("b"), std::string("c\0", 2), std::string("d")}) {
    keys.insert(outside);
    EXPECT_FALSE(allowed(Access::kWrite)) << outside;
    keys.erase(outside);
  }
}

TEST_F(AuthStore, HashesClearPasswordsAlikeEverywhere) {
  const NewPassword clear{.clear = "secret"};
  ASSERT_TRUE(store_.AddUser("joe", clear, false).ok());
  const std::unique_ptr<backend::MemoryBackend> other_backend = backend::MemoryBackend::Create();
  Store other(other_backend.get(), &NullLogger());
  ASSERT_TRUE(other.Load().ok());
  ASSERT_TRUE(other.AddUser("joe", clear, false).ok());
  EXPECT_EQ(store_.FindUser("joe"), other.FindUser("joe"));
  EXPECT_TRUE(PasswordMatches("secret", store_.FindUser("joe")->password));
  EXPECT_FALSE(PasswordMatches("Secret", store_.FindUser("joe")->password));
  EXPECT_EQ(Text(store_.ChangePassword("joe", {.hash_base64 = "no base64!"})),
            "auth: authentication failed, password was given for no password user");
}

}  // namespace
}  // namespace kvorum::auth
