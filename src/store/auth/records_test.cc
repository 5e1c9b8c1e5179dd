#include "store/auth/records.h"

#include "gtest/gtest.h"
#include "proto/auth.pb.h"

namespace kvorum::auth {
namespace {

TEST(AuthRecords, AreWhatGeneratedCodeWrites) {
  authpb::User user;
  user.set_name("joe");
  user.set_password("$2a$10$x");
  user.add_roles("a");
  user.add_roles("b");
  user.mutable_options();
  const User ours{.name = "joe", .password = "$2a$10$x", .roles = {"a", "b"}, .no_password = false};
  EXPECT_EQ(Encode(ours).view(), user.SerializeAsString());
  EXPECT_EQ(DecodeUser(user.SerializeAsString()), ours);

  authpb::Role role;
  role.set_name("reader");
  authpb::Permission* permission = role.add_keypermission();
  permission->set_permtype(authpb::Permission::READWRITE);
  permission->set_key("k");
  permission->set_range_end("l");
  role.add_keypermission()->set_key("z");
  const Role our_role{.name = "reader",
                      .permissions = {{.type = Permission::kReadWrite, .key = "k", .range_end = "l"},
                                      {.type = Permission::kRead, .key = "z", .range_end = ""}}};
  EXPECT_EQ(Encode(our_role).view(), role.SerializeAsString());
  EXPECT_EQ(DecodeRole(role.SerializeAsString()), our_role);
}

TEST(AuthRecords, KeepWhetherThereWereOptions) {
  const User old{.name = "old", .password = "", .roles = {}, .no_password = std::nullopt};
  EXPECT_EQ(DecodeUser(Encode(old).view()), old);
  const User certified{.name = "cn", .password = "", .roles = {}, .no_password = true};
  EXPECT_EQ(DecodeUser(Encode(certified).view()), certified);
}

TEST(AuthRecords, AreRefusedWhereMalformed) {
  EXPECT_FALSE(DecodeUser("\x08\x01"));  // a number for a name
  EXPECT_FALSE(DecodeUser("\x0a\x05joe"));
  EXPECT_FALSE(DecodeRole("\x12\x02\x08"));
}

}  // namespace
}  // namespace kvorum::auth
