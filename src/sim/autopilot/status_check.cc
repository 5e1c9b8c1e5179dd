#include "sim/autopilot/status_check.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "health/summary.h"

namespace kvorum::sim {
namespace {

constexpr Instant kLookInterval = 10'000'000;
constexpr uint64_t kLooksPerQuestion = 300;
constexpr Instant kLongestLook = 2'000'000'000;
/// A stopped member's last messages may be in flight this long, after a partition or on a slow thread.
constexpr Instant kPlainlyDown = 3'000'000'000;

}  // namespace

void StatusCheck::Begin() { Look(); }

void StatusCheck::NoteRunning() {
  for (Node* node : stage_.present()) {
    if (const std::optional<Instant> ran_at = node->ran_at()) ran_at_[node->id()] = *ran_at;
  }
}

void StatusCheck::Look() {
  if (is_over_) return;
  NoteRunning();
  if (++looks_ % kLooksPerQuestion == 0) Ask([](const health::ClusterHealth&) {});
  stage_.scheduler().After(kLookInterval, [this] { Look(); });
}

void StatusCheck::Ask(Done done) {
  const auto views = std::make_shared<std::vector<health::ClusterHealth>>();
  for (Node* node : stage_.present()) {
    if (!node->published()) continue;
    node->member()->health().Look(
        [this, node, views, asked_at = stage_.scheduler().now()](health::ClusterHealth view) {
          Check(*node, views->emplace_back(std::move(view)), asked_at);
        });
  }
  stage_.scheduler().After(kLongestLook, [this, views, done = std::move(done)] {
    if (views->empty()) return;
    const health::ClusterHealth& first = views->at(stage_.scheduler().chance().Below(views->size()));
    const bool will_do = first.service() == health::ClusterHealth::Service::kWorks;
    done(will_do ? first : *std::ranges::min_element(*views, &health::IsBetterView));
  });
}

void StatusCheck::Check(const Node& observer, const health::ClusterHealth& view, Instant asked_at) {
  NoteRunning();  // a paused node may have resumed and responded since the last check
  for (const health::MemberHealth& one : view.members) {
    const auto ran = ran_at_.find(one.id);
    if (is_over_ || !view.IsWell(one) || ran == ran_at_.end() || ran->second + kPlainlyDown > asked_at)
      continue;
    if (one.id != observer.id())
      stage_.violations().push_back(
          fmt::format("{} calls {} well, which is down", observer.name(), one.label()));
  }
}

}  // namespace kvorum::sim
