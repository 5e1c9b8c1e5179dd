#include "net/admission/response_memory.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "net/admission/admission.h"

namespace kvorum::admission {

struct ResponseMemory::Waiter {
  void Answer(absl::StatusOr<Reservation> reserved) {
    if (done != nullptr) std::exchange(done, nullptr)(std::move(reserved));
  }

  FairQueue::Request request;  // its cost is the size
  LaneName lane = kSmall;
  Executor* home = nullptr;
  MonotonicTime began;
  MemoryWait::Done done;  // on `home` only; null once called or left
};

int64_t ResponseMemory::ShareOf(LaneName name) const {
  constexpr std::array<int64_t, 4> kEighths = {1, 3, 4, 0};
  return share_bytes_.signed_value() / 8 * kEighths[name];
}

ResponseMemory::LaneName ResponseMemory::LaneOf(int64_t bytes) const {
  if (bytes <= std::min<int64_t>(ShareOf(kSmall), 64 << 10)) return kSmall;
  if (bytes <= std::min<int64_t>(ShareOf(kMedium), 2 << 20)) return kMedium;
  return bytes <= ShareOf(kLarge) ? kLarge : kHuge;
}

absl::StatusOr<Reservation> ResponseMemory::TryReserve(int64_t bytes) {
  const LaneName name = LaneOf(bytes);
  const absl::MutexLock lock(&mutex_);
  if (lanes_[name].first != nullptr || !lanes_[name].queue.empty()) return nullptr;
  return Reserve(name, bytes);
}

absl::StatusOr<Reservation> ResponseMemory::Reserve(LaneName name, int64_t bytes) {
  int64_t& own_bytes = lanes_[name].reserved_bytes;
  // An empty lane takes any request, because the share can have shrunk while the request waited.
  const bool fits_lane = own_bytes == 0 || own_bytes + bytes <= ShareOf(name);
  if (fits_lane && (name != kHuge || gauge_ == nullptr)) return Take(own_bytes, bytes);
  // Smaller requests may use what the other lanes leave, because those still get their own part at any time.
  const int64_t shared_bytes =
      lanes_[kSmall].reserved_bytes + lanes_[kMedium].reserved_bytes + lanes_[kLarge].reserved_bytes;
  if (name < kLarge && shared_bytes + bytes <= share_bytes_.signed_value()) return Take(own_bytes, bytes);
  if (gauge_ == nullptr) return nullptr;
  const Lane& huge = lanes_[kHuge];
  // Otherwise the spare memory that a huge request is waiting for would be taken again and again.
  if (name != kHuge && huge.first != nullptr && huge.reserved_bytes == 0 && !huge.too_large_since)
    return nullptr;
  // Reserved memory may not be allocated yet.
  const int64_t measured_bytes = gauge_->used_bytes();
  const int64_t used_bytes = measured_bytes + spare_bytes_ + huge.reserved_bytes;
  // A slow reader's response is both reserved and allocated, and must not block the others for that reason.
  const int64_t plentiful_bytes = plentiful_bytes_.signed_value();
  if (used_bytes + bytes <= plentiful_bytes + std::min(huge.reserved_bytes, plentiful_bytes / 2))
    return Take(spare_bytes_, bytes);
  if (name != kHuge || !fits_lane) return nullptr;
  const int64_t usable_bytes = gauge_->limit_bytes() / 16 * 15;
  if (used_bytes + bytes <= usable_bytes) return Take(own_bytes, bytes);
  const int64_t free_bytes =
      std::max<int64_t>(usable_bytes - std::max<int64_t>(measured_bytes - spare_bytes_, 0), 0);
  if (bytes <= free_bytes) return nullptr;  // once the spare reservations have ended
  return absl::ResourceExhaustedError(
      fmt::format("etcdserver: the request needs {} MiB of memory, but the member has {} MiB left: split the "
                  "request into smaller key ranges, compact the history, or raise the memory limit",
                  bytes >> 20, free_bytes >> 20));
}

Reservation ResponseMemory::Take(int64_t& counter, int64_t bytes) {
  counter += bytes;
  return {static_cast<const void*>(this), [self = shared_from_this(), &counter, bytes](const void*) {
            const absl::MutexLock lock(&self->mutex_);
            counter -= bytes;
          }};
}

int64_t ResponseMemory::reserved_bytes() const {
  const absl::MutexLock lock(&mutex_);
  int64_t bytes = spare_bytes_;
  for (const Lane& lane : lanes_) bytes += lane.reserved_bytes;
  return bytes;
}

void ResponseMemory::Enqueue(const std::shared_ptr<Waiter>& waiter) {
  {
    const absl::MutexLock lock(&mutex_);
    waiter->request.id = ++last_id_;
    Lane& lane = lanes_[waiter->lane];
    lane.queue.Push(waiter->request);
    lane.queued.emplace(waiter->request.id, waiter);
  }
  Serve(waiter->lane, *waiter->home, /*is_poll=*/false);
}

void ResponseMemory::Remove(const Waiter& waiter) {
  const absl::MutexLock lock(&mutex_);
  Lane& lane = lanes_[waiter.lane];
  if (lane.first.get() == &waiter) lane.first = nullptr;
  if (lane.queued.erase(waiter.request.id) > 0) lane.queue.Remove(waiter.request);
}

void ResponseMemory::Serve(LaneName name, Executor& executor, bool is_poll) {
  // Nothing tells when the allocator returns memory.
  constexpr std::chrono::milliseconds kPollInterval(10);
  // The allocator returns most freed memory within this time, and etcdctl waits a second longer.
  constexpr std::chrono::seconds kReleaseTime(4);
  const MonotonicTime now = executor.clock().Now();
  std::vector<std::pair<std::shared_ptr<Waiter>, absl::StatusOr<Reservation>>> answers;
  bool needs_poll = false;
  {
    const absl::MutexLock lock(&mutex_);
    Lane& lane = lanes_[name];
    while (lane.first != nullptr || !lane.queue.empty()) {
      if (lane.first == nullptr) lane.first = std::move(lane.queued.extract(lane.queue.Pop().id).mapped());
      absl::StatusOr<Reservation> reserved = Reserve(name, lane.first->request.cost);
      lane.too_large_since = reserved.ok() ? std::nullopt : std::optional(lane.too_large_since.value_or(now));
      if (reserved.ok() ? *reserved == nullptr
                        : now - std::max(*lane.too_large_since, lane.first->began) < kReleaseTime)
        break;
      answers.emplace_back(std::exchange(lane.first, nullptr), std::move(reserved));
    }
    if (is_poll) lane.is_polled = false;
    needs_poll = lane.first != nullptr && !std::exchange(lane.is_polled, true);
  }
  for (auto& answer : answers) {
    Executor& home = *answer.first->home;
    home.Post([answer = std::move(answer)]() mutable { answer.first->Answer(std::move(answer.second)); });
  }
  if (!needs_poll) return;
  executor.PostAfter(kPollInterval, [weak = weak_from_this(), name, &executor] {
    if (const std::shared_ptr<ResponseMemory> self = weak.lock())
      self->Serve(name, executor, /*is_poll=*/true);
  });
}

MemoryWait::MemoryWait(ResponseMemory& memory, Turnstile::Owner owner, int64_t bytes, Executor& home,
                       Done done)
    : memory_(memory.shared_from_this()),
      waiter_(new ResponseMemory::Waiter{
          .request = {.account = owner.account, .connection = owner.connection, .cost = bytes},
          .lane = memory.LaneOf(bytes),
          .home = &home,
          .began = home.clock().Now(),
          .done = std::move(done)}) {
  ++memory_->waiting_;
  timer_ = home.PostAfter(kMaxWait, [this] {
    timer_ = 0;
    memory_->Remove(*waiter_);
    std::shared_ptr(waiter_)->Answer(OverloadError());
  });
  memory_->Enqueue(waiter_);
}

MemoryWait::~MemoryWait() {
  if (timer_ != 0) waiter_->home->CancelTimer(timer_);
  memory_->Remove(*waiter_);
  waiter_->done = nullptr;
  --memory_->waiting_;
}

}  // namespace kvorum::admission
