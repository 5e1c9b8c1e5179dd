#include "health/health_poller.h"

#include <algorithm>
#include <memory>
#include <set>

namespace kvorum::health {
namespace {

constexpr std::chrono::seconds kRegularPatience(3);

std::chrono::nanoseconds IntervalOf(const ClusterHealth& health) {
  // Members of etcd serve nobody until the version is decided.
  if (health.version.empty()) return std::chrono::milliseconds(250);
  // Writes of the v2 API may wait until every member's release is known.
  const auto is_known = [](const MemberHealth& member) { return member.is_kvorum || member.versions; };
  if (!std::ranges::all_of(health.members, is_known)) return std::chrono::milliseconds(500);
  return std::chrono::seconds(4);
}

}  // namespace

ClusterHealth HealthPoller::Current() const {
  ClusterHealth health = ports_.observe();
  absl::MutexLock lock(&mutex_);
  for (const auto& [topic, text] : activities_) {
    if (health.local.leading_for && !text.empty()) health.local.report.activities.push_back(text);
  }
  for (MemberHealth& member : health.members) {
    if (member.id == health.local.id) {
      if (member.report) member.report->activities = health.local.report.activities;
      continue;
    }
    const auto found = notes_.find(member.id);
    if (found == notes_.end()) {
      member.error = "not asked yet";
      continue;
    }
    const Note& note = found->second;
    member.answers = note.error.ok();
    member.asked_at_index = note.asked_at_index;
    if (note.was_kvorum == member.is_kvorum) member.versions = note.versions;
    if (note.report.ok()) member.report = *note.report;
    member.error = std::string((note.error.ok() ? note.report.status() : note.error).message());
  }
  return health;
}

void HealthPoller::Ask(std::chrono::nanoseconds patience, std::optional<MemberId> only, Wait wait,
                       absl::AnyInvocable<void()> done) {
  const ClusterHealth health = ports_.observe();
  uint64_t poll = 0;
  std::set<MemberId> not_awaited;
  {
    absl::MutexLock lock(&mutex_);
    poll = ++polls_;
    std::erase_if(notes_, [&health](const auto& note) { return health.Find(note.first) == nullptr; });
    for (const auto& [id, note] : notes_) {
      if (wait == Wait::kForThoseWhoAnswer && absl::IsDeadlineExceeded(note.error)) not_awaited.insert(id);
    }
  }
  struct Round {
    std::atomic<size_t> missing{1};  // the one is this call's
    absl::AnyInvocable<void()> done;
  };
  const auto round = std::make_shared<Round>();  // shared with the questions
  round->done = std::move(done);
  const auto count_down = [round, executor = ports_.executor] {
    if (--round->missing == 0) executor->Post(std::move(round->done));
  };
  const MonotonicTime deadline = ports_.executor->clock().Now() + patience;
  for (const MemberHealth& member : health.members) {
    if (member.id == health.local.id || member.id != only.value_or(member.id)) continue;
    const bool awaited = !not_awaited.contains(member.id);
    if (awaited) ++round->missing;
    ports_.ask(
        member, deadline,
        [this, member, poll, index = health.local.report.applied_index, awaited, count_down](Answer answer) {
          const bool is_back = answer.versions.ok();
          Record(member, poll, index, std::move(answer));
          if (awaited) return count_down();
          if (is_back) PollSoon();
        });
  }
  count_down();
}

void HealthPoller::Record(const MemberHealth& member, uint64_t poll, uint64_t asked_at_index, Answer answer) {
  absl::MutexLock lock(&mutex_);
  Note& note = notes_[member.id];
  if (poll < (answer.versions.ok() ? note.last_answered_poll : note.last_poll)) return;
  note.last_poll = std::max(note.last_poll, poll);
  if (answer.versions.ok()) note.last_answered_poll = poll;
  note.asked_at_index = asked_at_index;
  note.error = answer.versions.status();
  note.report = std::move(answer.report);
  if (answer.versions.ok()) {
    note.versions = *std::move(answer.versions);
    note.was_kvorum = member.is_kvorum;
  }
  answer_count_.fetch_add(1, std::memory_order_release);
}

void HealthPoller::SetActivity(Topic topic, std::string text) {
  absl::MutexLock lock(&mutex_);
  activities_[topic] = std::move(text);
}

void HealthPoller::Start() {
  running_.store(true);
  ports_.executor->Post([this] { PollRegularly(); });
}

void HealthPoller::PollSoon() {
  if (running_.load() && !wanted_soon_.exchange(true)) ports_.executor->Post([this] { PollRegularly(); });
}

void HealthPoller::PollRegularly() {
  if (!running_.load() || std::exchange(polling_, true)) return;
  ports_.executor->CancelTimer(timer_);
  wanted_soon_.store(false);
  Ask(kRegularPatience, std::nullopt, Wait::kForThoseWhoAnswer, [this] { OnRegularPollEnded(); });
}

void HealthPoller::OnRegularPollEnded() {
  polling_ = false;
  // Answers from before a change are no ground for a decision.
  if (wanted_soon_.load()) return PollRegularly();
  if (!running_.load()) return;
  timer_ = ports_.executor->PostAfter(IntervalOf(Current()), [this] { PollRegularly(); });
  if (listener_) listener_();
}

}  // namespace kvorum::health
