#include "node/member/unapplied_changes.h"

#include "base/wire.h"
#include "gtest/gtest.h"
#include "store/apply/request.h"

namespace kvorum::member {
namespace {

using apply::RequestKind;

class UnappliedChangesTest : public ::testing::Test {
 protected:
  void Note(RequestKind kind, uint32_t field = 1, uint64_t value = 7) {
    std::string request;
    wire::AppendUint(request, field, value);
    const Bytes data = apply::BuildEntry(kind, request, apply::RequestId(++last_), {});
    changes_.Note({.index = raft::Index(last_), .data = data});
  }

  uint64_t last_ = 0;
  std::atomic<uint64_t> applied_{0};
  UnappliedChanges changes_{&applied_};
};

TEST_F(UnappliedChangesTest, ALeaseIsAffectedUntilItsLastEntryIsApplied) {
  Note(RequestKind::kLeaseRevoke, 1, 7);
  Note(RequestKind::kLeaseGrant, 2, 7);
  applied_ = 1;
  Note(RequestKind::kLeaseRevoke, 1, 8);
  EXPECT_TRUE(changes_.AffectLease(LeaseId(7)));
  EXPECT_FALSE(changes_.AffectLease(LeaseId(9)));
  applied_ = 2;
  EXPECT_FALSE(changes_.AffectLease(LeaseId(7)));
  EXPECT_TRUE(changes_.AffectLease(LeaseId(8)));
}

TEST_F(UnappliedChangesTest, WritesAndLoginsAffectNothing) {
  for (const RequestKind kind : {RequestKind::kPut, RequestKind::kTxn, RequestKind::kAuthenticate})
    Note(kind);
  EXPECT_FALSE(changes_.AffectLease(LeaseId(7)));
  EXPECT_FALSE(changes_.AffectUsers());
}

TEST_F(UnappliedChangesTest, AChangeOfPermissionsAffectsUsers) {
  for (const RequestKind kind : {RequestKind::kAuthEnable, RequestKind::kAuthUserChangePassword,
                                 RequestKind::kAuthRoleRevokePermission}) {
    Note(kind);
    EXPECT_TRUE(changes_.AffectUsers());
    applied_ = last_;
    EXPECT_FALSE(changes_.AffectUsers());
  }
}

TEST_F(UnappliedChangesTest, ANewTermAffectsEveryLease) {
  changes_.Note({.index = raft::Index(1)});
  EXPECT_TRUE(changes_.AffectLease(LeaseId(7)));
}

}  // namespace
}  // namespace kvorum::member
