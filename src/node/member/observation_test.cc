#include "node/member/observation.h"

#include <optional>

#include "gtest/gtest.h"
#include "node/member/testing/fake_calls.h"

namespace kvorum::member {
namespace {

class ReportsOfMemberTwo final : public FakeCalls {
 public:
  void Report(Urls /*urls*/, MonotonicTime /*deadline*/, Done<health::Report> done) override {
    health::Report report;
    report.id = MemberId(2);
    done(report);
  }
};

// A peer would otherwise be expected to have the other member's log entries, and would repair itself.
TEST(AskPeerTest, AcceptsOnlyThePeersOwnReport) {
  ReportsOfMemberTwo calls;
  calls.version = "3.7.0";
  for (const MemberId id : {MemberId(1), MemberId(2)}) {
    cluster::Member peer;
    peer.id = id;
    peer.peer_urls = {"http://peer:2380"};
    std::optional<bool> has_report;
    AskPeer(&calls, peer, {}, MonotonicTime::max(),
            [&](const health::HealthPoller::Answer& answer) { has_report = answer.report.ok(); });
    EXPECT_EQ(has_report, id == MemberId(2));
  }
}

}  // namespace
}  // namespace kvorum::member
