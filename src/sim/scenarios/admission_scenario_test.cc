#include <set>

#include "fmt/format.h"
#include "gtest/gtest.h"
#include "net/admission/admission.h"
#include "sim/clients/wire.h"
#include "sim/scenarios/scene.h"

namespace kvorum::sim {
namespace {

/// Stores so many keys below `many/` that deleting them would cost the whole write window.
void StoreManyKeys(Scene& scene, Node& leader) {
  constexpr int kBatchKeys = 128;
  for (int64_t keys = 0; admission::WriteCost(keys, 0) < admission::Options().write_window;) {
    etcdserverpb::TxnRequest batch;
    for (int i = 0; i < kBatchKeys; ++i)
      batch.add_success()->mutable_request_put()->set_key(fmt::format("many/{}", keys++));
    ASSERT_TRUE(scene.Ask(leader, batch).ok());
  }
}

/// A put whose unused branch deletes the keys below `many/`.
etcdserverpb::TxnRequest ExpensiveWrite() {
  etcdserverpb::TxnRequest request;
  request.add_success()->mutable_request_put()->set_key("key");
  etcdserverpb::DeleteRangeRequest& deletion = *request.add_failure()->mutable_request_delete_range();
  deletion.set_key("many/");
  deletion.set_range_end("many0");
  return request;
}

TEST(AdmissionScenario, WritesThatWaitForTheirTurnAllComplete) {
  constexpr size_t kWrites = 30;
  constexpr Instant kLapse = admission::Turnstile::kLapse.count() * kSecond;
  std::set<int64_t> revisions;
  Scene scene({.serves_apis = true});
  Node& leader = scene.Leader();
  StoreManyKeys(scene, leader);
  scene.Let(10 * kSecond);  // the members have no entries of their own to propose after this
  const auto last_index = [&leader] { return leader.member()->condition().log.last_index; };
  const uint64_t before = last_index();

  scene.tap().SetFilter([](const raft::Message& message) { return message.entries.empty(); });
  for (size_t i = 0; i < kWrites; ++i) {
    leader.wire()->Call(leader, "root", "/etcdserverpb.KV/Txn", ExpensiveWrite(),
                        [&revisions](const absl::StatusOr<std::vector<std::string>>& messages) {
                          ASSERT_TRUE(messages.ok()) << messages.status();
                          etcdserverpb::TxnResponse response;
                          ASSERT_TRUE(response.ParseFromString(messages->at(0)));
                          revisions.insert(response.header().revision());
                        });
  }
  scene.Let(kLapse / 2);
  EXPECT_EQ(last_index(), before + 1) << "the first write fills the window";
  scene.Let(2 * kLapse);
  EXPECT_EQ(last_index(), before + 2) << "the charge of the first write has lapsed";

  scene.tap().SetFilter(nullptr);
  EXPECT_TRUE(scene.Until([&] { return revisions.size() == kWrites; }));
}

}  // namespace
}  // namespace kvorum::sim
