#include "sim/mistakes/forks.h"

#include <algorithm>
#include <array>
#include <utility>

namespace kvorum::sim {
namespace {

constexpr Instant kForkTick = 200'000'000;
/// Enough for an election, and for a forced start's wait.
constexpr Instant kMinForkTime = 8'000'000'000;
constexpr Instant kRebootTime = kMinForkTime / 2;

}  // namespace

bool Forks::MayBegin() const {
  return !is_active() && admin_.settled() && std::ranges::all_of(stage_.present(), [this](Node* node) {
    const auto is_remembered = [node](const Node* other) {
      return other == node || node->SavedAckedIndexOf(other->id()) != 0;
    };
    return node->ready() && node->member()->history_id().is_committed() &&
           std::ranges::all_of(stage_.present(), is_remembered);
  });
}

uint64_t Forks::CountDisturbances() const {
  uint64_t count = 0;
  for (const Node* node : stage_.present()) {
    if (node != original_) count += 2 * node->starts() + (node->up() ? 0 : 1);
  }
  return count;
}

void Forks::Begin() {
  if (!MayBegin()) return;
  constexpr std::array kNames = {"a forced copy", "a leftover --force-new-cluster", "an empty start"};
  Scheduler& scheduler = stage_.scheduler();
  const auto mistake = static_cast<Mistake>(scheduler.chance().Below(kNames.size()));
  // Only the first member of a grown cluster gets the same cluster ID again.
  original_ = mistake == Mistake::kEmptyStart ? stage_.present().front() : &stage_.Any();
  stage_.Say("{} forks by {}", original_->name(), kNames.at(static_cast<size_t>(mistake)));
  const bool takes_address = mistake != Mistake::kForcedCopy;
  stage_.SetForced({});
  is_forced_in_place_ = mistake == Mistake::kLeftoverForce;
  cluster_ = original_->member()->cluster_id();
  must_not_serve_ = takes_address && stage_.present().size() >= 3 && stage_.plan().cut_every == 0;
  disturbances_ = CountDisturbances();
  ends_at_ = scheduler.now() + scheduler.Between(kMinForkTime, 3 * kMinForkTime / 2);
  was_refused_ = false;

  Node::Image image = original_->TakeImage();
  if (takes_address) {
    stage_.Shut(*original_, 2 * kMinForkTime);
    stage_.network().SetNames(original_->host(), {});
  }
  const std::string url = takes_address ? original_->peer_urls().front() : "http://spare:2380";
  const bool forces = mistake != Mistake::kEmptyStart;
  Node& fork = *machines_.emplace_back(
      std::make_unique<Node>(&stage_.network(), &tap_,
                             Node::Options{.name = original_->name(),
                                           .peer_url = url,
                                           .initial_cluster = {{original_->name(), {url}}},
                                           .joins_as = forces ? original_->id() : MemberId(0)}));
  if (forces) fork.PutImage(std::move(image));
  if (forces) fork.SetFlagSpent(false);
  fork.SetForceNewCluster(forces);
  Supervise();
}

void Forks::Supervise() {
  if (!is_active()) return;
  Node& fork = *machines_.back();
  if (fork.up() && fork.ended()) fork.Kill(false);
  if (was_refused_) return LeaveFlagAndCutPower();
  if (stage_.scheduler().now() >= ends_at_) {
    if (must_not_serve_ && disturbances_ == CountDisturbances() && fork.ready() &&
        fork.member()->cluster_id() == cluster_)
      stage_.violations().push_back(fmt::format("a fork of {} serves beside the quorum", fork.name()));
    return End();
  }
  if (!fork.up() && !fork.starting()) {
    fork.Start([this](const absl::Status& status) {
      stage_.Say("the fork starts: {}", status.ToString());
      if (!is_forced_in_place_) return;
      if (status.ok()) stage_.SetForced(original_->id());
      was_refused_ = absl::IsFailedPrecondition(status);
    });
  }
  fork.CommitDatabase();
  stage_.scheduler().After(kForkTick, [this] { Supervise(); });
}

void Forks::LeaveFlagAndCutPower() {
  Node& original = *original_;
  End();
  if (!admin_.settled() || stage_.present().size() < 3 || original.up()) return;
  stage_.Say("{} keeps the spent flag, and the power fails", original.name());
  original.SetFlagSpent(true);
  original.SetForceNewCluster(true);
  for (Node* node : stage_.present()) stage_.Shut(*node, node == &original ? 0 : kRebootTime);
}

void Forks::End() {
  if (!is_active()) return;
  Node& original = *std::exchange(original_, nullptr);
  stage_.Say("the fork of {} is given up", original.name());
  machines_.back()->Kill(false);
  machines_.back()->SetPeerUrls({});
  std::vector<std::string> urls = original.peer_urls();
  original.SetPeerUrls({});
  original.SetPeerUrls(std::move(urls));
  stage_.KeepDown(original, 0);
}

}  // namespace kvorum::sim
