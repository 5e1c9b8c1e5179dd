#include "api/client/etcd_history.h"

#include <deque>
#include <memory>
#include <utility>

#include "api/client/client_impl.h"
#include "api/client/watcher.h"
#include "base/status.h"

namespace kvorum::client {
namespace {

/// etcd sends old events every 100 ms.
constexpr std::chrono::milliseconds kReplayRound(300);

struct Replayed {
  std::deque<Event> events;  ///< the newest first
  int64_t compacted = 0;     ///< if this is set, the watch began too early
};

/// Collects the last events of a key up to a revision. Only a progress response marks the end of past events,
/// and old etcd releases send progress too early. The replay therefore ends after two progress responses, a
/// round apart, with no event between them.
class Replay : public std::enable_shared_from_this<Replay> {
 public:
  Replay(std::shared_ptr<Client::Impl> client, int64_t last, size_t limit, Call<Replayed>::Done done)
      : client_(std::move(client)), last_(last), limit_(limit), done_(std::move(done)) {}

  /// On the client's thread.
  void Begin(const std::string& key, int64_t first) {
    etcdserverpb::WatchCreateRequest request = client_->encoder.Watch(key, {});
    request.set_start_revision(first);
    Watcher::Callbacks callbacks;
    callbacks.on_response = std::bind_front(&Replay::OnResponse, shared_from_this());
    callbacks.on_error = std::bind_front(&Replay::Finish, shared_from_this());
    watcher_ = Watcher::Start(client_->cluster, std::move(request), std::move(callbacks));
    last_response_ = SystemClock().Now();
    ScheduleProgressRequest();
  }

 private:
  void ScheduleProgressRequest() {
    client_->cluster->loop().PostAfter(kReplayRound, [weak = weak_from_this()] {
      const auto self = weak.lock();
      if (self == nullptr || !self->done_) return;
      if (SystemClock().Now() - self->last_response_ > self->client_->timeout + kReplayRound)
        return self->Finish(absl::DeadlineExceededError("context deadline exceeded"));
      self->watcher_->RequestProgress();
      self->ScheduleProgressRequest();
    });
  }

  void OnResponse(etcdserverpb::WatchResponse& response) {
    last_response_ = SystemClock().Now();
    replayed_.compacted = response.compact_revision();
    if (replayed_.compacted != 0) return Finish(absl::OkStatus());
    if (response.canceled()) return Finish(RefusalOf(response));
    const bool is_progress = response.events().empty() && response.header().revision() >= last_;
    if (std::exchange(was_progress_, is_progress) && is_progress) return Finish(absl::OkStatus());
    for (mvccpb::Event& event : *response.mutable_events()) {
      if (event.kv().mod_revision() > last_) return Finish(absl::OkStatus());
      replayed_.events.push_front(client_->encoder.Decode(event));
      if (replayed_.events.size() > limit_) replayed_.events.pop_back();
    }
  }

  void Finish(const absl::Status& status) {
    if (!done_) return;
    std::exchange(watcher_, nullptr)->End();
    std::exchange(done_, nullptr)(status.ok() ? absl::StatusOr<Replayed>(std::move(replayed_)) : status);
  }

  const std::shared_ptr<Client::Impl> client_;
  const int64_t last_;
  const size_t limit_;
  Call<Replayed>::Done done_;
  std::shared_ptr<Watcher> watcher_;
  Replayed replayed_;
  MonotonicTime last_response_{};
  bool was_progress_ = false;
};

absl::StatusOr<Replayed> ReplayKey(Client& client, const std::string& key, int64_t first, int64_t last,
                                   size_t limit) {
  return Call<Replayed>([&](Call<Replayed>::Done done) {
           const auto replay = std::make_shared<Replay>(client.impl(), last, limit, std::move(done));
           client.impl()->cluster->loop().Post([replay, key, first] { replay->Begin(key, first); });
         })
      .Wait();
}

/// Adds the uncompacted changes up to `last`, a revision at which the key does not exist.
absl::Status AddEarlier(Client& client, const std::string& key, int64_t last, size_t limit,
                        std::vector<Change>* changes) {
  Replayed replayed{.events = {}, .compacted = 1};
  int64_t first = 0;
  while (replayed.compacted != 0) {
    first = replayed.compacted;
    if (first > last) return absl::OkStatus();
    KVORUM_ASSIGN_OR_RETURN(replayed, ReplayKey(client, key, first, last, limit - changes->size()));
  }
  for (Event& event : replayed.events)
    changes->push_back({.event = std::move(event), .time = {}, .user = {}});
  if (changes->size() == limit) return absl::OkStatus();
  // A compaction keeps the value that the key had then.
  const absl::StatusOr<GetResult> kept = client.Get(key, {.revision = first}).Wait();
  if (kept.ok() && kept->first() != nullptr && kept->first()->mod_revision < first)
    changes->push_back({.event = {.pair = *kept->first(), .previous = {}}, .time = {}, .user = {}});
  return absl::IsOutOfRange(kept.status()) ? absl::OkStatus() : kept.status();
}

}  // namespace

absl::StatusOr<std::vector<Change>> HistoryOnEtcd(Client& client, const std::string& key, size_t limit) {
  std::vector<Change> changes;
  for (int64_t revision = 0; changes.size() < limit;) {
    const absl::StatusOr<GetResult> found = client.Get(key, {.revision = revision}).Wait();
    if (absl::IsOutOfRange(found.status()) && !changes.empty()) break;  // compacted
    if (!found.ok()) return found.status();
    if (found->first() == nullptr) {
      KVORUM_RETURN_IF_ERROR(
          AddEarlier(client, key, revision == 0 ? found->revision : revision, limit, &changes));
      break;
    }
    changes.push_back({.event = {.pair = *found->first(), .previous = {}}, .time = {}, .user = {}});
    revision = found->first()->mod_revision - 1;
  }
  return changes;
}

}  // namespace kvorum::client
