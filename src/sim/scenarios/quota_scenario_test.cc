#include <array>
#include <memory>
#include <optional>
#include <string>

#include "base/prefix.h"
#include "fmt/format.h"
#include "gtest/gtest.h"
#include "node/member/inspect.h"
#include "proto/console.pb.h"
#include "sim/clients/wire.h"
#include "sim/scenarios/scene.h"

namespace kvorum::sim {
namespace {

constexpr std::string_view kLimitedPrefix = "/limited/a/";

/// Starts a call over gRPC. The result is set when the call ends, and is shared with the call.
std::shared_ptr<std::optional<absl::Status>> StartCall(Node& node, const std::string& method,
                                                       const google::protobuf::MessageLite& request) {
  auto result = std::make_shared<std::optional<absl::Status>>();
  node.wire()->Call(
      node, "root", method, request,
      [result](const absl::StatusOr<std::vector<std::string>>& messages) { *result = messages.status(); });
  return result;
}

void SetPrefixQuota(Scene& scene, const std::string& max_bytes, const std::string& max_keys) {
  kvorumpb::QuotasRequest request;
  request.set_pattern("/limited/*/");
  request.set_max_bytes(max_bytes);
  request.set_max_keys(max_keys);
  const auto result = StartCall(scene.Leader(), "/kvorumpb.Console/Quotas", request);
  ASSERT_TRUE(scene.Until([&] { return result->has_value(); }));
  ASSERT_EQ(*result, absl::OkStatus());
  scene.Settle();
}

/// Writers that each have one request in progress, and stay with one member.
class Flood {
 public:
  static constexpr size_t kWriters = 12;
  static constexpr int64_t kKeysPerWrite = 2;
  static constexpr int64_t kValueBytes = 100;
  static constexpr int64_t kMaxRecordBytes = kValueBytes + 40;

  /// Floods with different numbers write different keys.
  Flood(Scene* scene, int64_t number) : scene_(*scene), keys_(number * 1'000'000) {}

  /// Lets the writers work for `span`.
  void Run(Instant span) {
    scene_.Until([this] { return !Turn(/*may_start=*/true); }, span);
  }
  /// Whether all requests have ended.
  bool Finish() {
    return scene_.Until([this] { return !Turn(/*may_start=*/false); });
  }
  int64_t refused() const { return refused_; }
  /// The requests that have ended without a known outcome, and may still be applied.
  int64_t abandoned() const { return abandoned_; }

 private:
  bool Turn(bool may_start) {
    bool is_busy = may_start;
    for (size_t i = 0; i < kWriters; ++i) {
      if (calls_[i] != nullptr && calls_[i]->has_value()) {
        const absl::Status status = **std::exchange(calls_[i], nullptr);
        if (!status.ok()) ++(absl::IsResourceExhausted(status) ? refused_ : abandoned_);
      }
      if (calls_[i] == nullptr && may_start && scene_.scheduler().chance().OneIn(1, 10))
        calls_[i] = StartCall(scene_.node(i % scene_.nodes().size()), "/etcdserverpb.KV/Txn", NextWrite());
      is_busy = is_busy || calls_[i] != nullptr;
    }
    return is_busy;
  }

  etcdserverpb::TxnRequest NextWrite() {
    etcdserverpb::TxnRequest request;
    for (int64_t i = 0; i < kKeysPerWrite; ++i) {
      etcdserverpb::PutRequest& put = *request.add_success()->mutable_request_put();
      put.set_key(fmt::format("{}{}", kLimitedPrefix, ++keys_));
      put.set_value(std::string(kValueBytes, 'v'));
    }
    return request;
  }

  Scene& scene_;
  std::array<std::shared_ptr<std::optional<absl::Status>>, kWriters> calls_;  // see StartCall
  int64_t keys_;
  int64_t refused_ = 0;
  int64_t abandoned_ = 0;
};

/// Reads the records, and so does not rely on the sizes in the index.
mvcc::Usage StoredUsage(Node& node) {
  const std::string end = PrefixEnd(std::string(kLimitedPrefix));
  const auto found =
      *member::Inspect::Store(*node.member()).Range({.range = {.key = kLimitedPrefix, .end = end}});
  mvcc::Usage usage{.keys = found.count};
  for (const std::string_view record : found.records) usage.bytes += std::ssize(record);
  return usage;
}

/// Runs the flood while one member lags, is cut off or restarts.
void FloodWithAFault(Scene& scene, Flood& flood) {
  Random& chance = scene.scheduler().chance();
  flood.Run(scene.scheduler().Between(0, 100 * kMillisecond));
  Node& victim = scene.node(chance.Below(scene.nodes().size()));
  switch (chance.Below(4)) {
    case 0:
      scene.tap().SetFilter([to = victim.id().value()](const raft::Message& message) {
        return message.to.value() != to || message.entries.empty();
      });
      break;
    case 1:
      for (Node* other : scene.nodes()) {
        scene.network().Cut(victim.host(), other->host());
        scene.network().Cut(other->host(), victim.host());
      }
      break;
    case 2:
      // After a power cut, a client without keep-alive would wait forever.
      scene.Restart(victim, /*power_cut=*/false);
      break;
    default:
      break;
  }
  flood.Run(scene.scheduler().Between(0, 2 * kSecond));
  scene.tap().SetFilter(nullptr);
  scene.network().HealAll();
}

/// docs/guide/space.md, "Accuracy"
TEST(QuotaScenario, OnlyWritesInProgressOvershootALimit) {
  Scene scene({.serves_apis = true});
  int overshoots = 0;
  for (int round = 0; round < 24; ++round) {
    SCOPED_TRACE(round);
    const bool limits_bytes = round % 2 == 0;
    const int64_t unit = limits_bytes ? Flood::kMaxRecordBytes : 1;
    const int64_t limit =
        StoredUsage(scene.Leader()).*(limits_bytes ? &mvcc::Usage::bytes : &mvcc::Usage::keys) + (150 * unit);
    SetPrefixQuota(scene, limits_bytes ? fmt::to_string(limit) : "unlimited",
                   limits_bytes ? "unlimited" : fmt::to_string(limit));
    Flood flood(&scene, round);
    FloodWithAFault(scene, flood);
    for (int i = 0; i < 300 && flood.refused() == 0; ++i) flood.Run(100 * kMillisecond);
    ASSERT_TRUE(flood.Finish());
    scene.Settle();

    const mvcc::Usage usage = StoredUsage(scene.Leader());
    const int64_t overshoot = (limits_bytes ? usage.bytes : usage.keys) - limit;
    const int64_t write = Flood::kKeysPerWrite * unit;
    EXPECT_LE(overshoot, (int64_t{Flood::kWriters} + flood.abandoned()) * write);
    EXPECT_GT(overshoot, -write) << "a write was refused although the prefix had room";
    EXPECT_TRUE(scene.Leader().member()->alarms().empty());
    overshoots += overshoot > 0 ? 1 : 0;
  }
  EXPECT_GT(overshoots, 0) << "the writes never raced";
}

TEST(QuotaScenario, ALaggingMemberDoesNotTakeAnUpdateForANewKey) {
  Scene scene({.serves_apis = true});
  SetPrefixQuota(scene, "", "1");
  Node& leader = scene.Leader();
  Node& follower = scene.Other(leader);
  scene.Put(leader, fmt::format("{}old", kLimitedPrefix), "v");
  scene.Settle();
  scene.tap().SetFilter([to = follower.id().value()](const raft::Message& message) {
    return message.to.value() != to || message.entries.empty();
  });
  etcdserverpb::PutRequest update;
  update.set_key(fmt::format("{}new", kLimitedPrefix));
  scene.Delete(leader, fmt::format("{}old", kLimitedPrefix));
  scene.Put(leader, update.key(), "v");

  const auto result = StartCall(follower, "/etcdserverpb.KV/Put", update);
  scene.Let(500 * kMillisecond);
  scene.tap().SetFilter(nullptr);
  ASSERT_TRUE(scene.Until([&] { return result->has_value(); }));
  EXPECT_EQ(*result, absl::OkStatus());
}

}  // namespace
}  // namespace kvorum::sim
