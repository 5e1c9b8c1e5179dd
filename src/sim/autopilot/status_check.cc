#include "sim/autopilot/status_check.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "node/health/summary.h"

namespace kvorum::sim {
namespace {

constexpr Instant kPollInterval = 10'000'000;
constexpr uint64_t kPollsPerQuery = 300;
constexpr Instant kQueryTimeout = 2'000'000'000;
/// A stopped member's last messages may be in flight this long, after a partition or on a slow thread.
constexpr Instant kCertainlyDownAfter = 3'000'000'000;

}  // namespace

void StatusCheck::Begin() { Poll(); }

void StatusCheck::NoteRunning() {
  for (Node* node : stage_.present()) {
    if (const std::optional<Instant> ran_at = node->ran_at()) ran_at_[node->id()] = *ran_at;
  }
}

void StatusCheck::Poll() {
  if (is_over_) return;
  NoteRunning();
  if (++polls_ % kPollsPerQuery == 0) Query([](const health::ClusterHealth&) {});
  stage_.scheduler().After(kPollInterval, [this] { Poll(); });
}

void StatusCheck::Query(Done done) {
  const auto views = std::make_shared<std::vector<health::ClusterHealth>>();
  for (Node* node : stage_.present()) {
    if (!node->published()) continue;
    node->member()->health().Refresh(
        [this, node, views, asked_at = stage_.scheduler().now()](health::ClusterHealth view) {
          Check(*node, views->emplace_back(std::move(view)), asked_at);
        });
  }
  stage_.scheduler().After(kQueryTimeout, [this, views, done = std::move(done)] {
    if (views->empty()) return;
    const health::ClusterHealth& first = views->at(stage_.scheduler().chance().Below(views->size()));
    done(health::IsSufficientView(first) ? first : *std::ranges::min_element(*views, &health::IsBetterView));
  });
}

void StatusCheck::Check(const Node& observer, const health::ClusterHealth& view, Instant asked_at) {
  NoteRunning();  // a paused node may have resumed and responded since the last check
  for (const health::MemberHealth& member : view.members) {
    const auto ran = ran_at_.find(member.id);
    if (is_over_ || !view.IsHealthy(member) || ran == ran_at_.end() ||
        ran->second + kCertainlyDownAfter > asked_at)
      continue;
    if (member.id != observer.id())
      stage_.violations().push_back(
          fmt::format("{} calls {} well, which is down", observer.name(), member.label()));
  }
}

}  // namespace kvorum::sim
