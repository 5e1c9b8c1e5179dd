#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "api/v3/call.h"
#include "api/v3/core.h"
#include "api/v3/errors.h"
#include "api/v3/stream.h"
#include "api/v3/watch_response.h"
#include "api/v3/watch_sender.h"
#include "base/alive.h"
#include "base/foreign_revision.h"
#include "base/random.h"
#include "base/status.h"
#include "node/member/errors.h"
#include "proto/console.pb.h"
#include "proto/rpc.pb.h"

namespace kvorum::api_v3 {
namespace {

constexpr std::chrono::milliseconds kProgressRetry(500);
constexpr int64_t kNoWatchId = -1;
constexpr size_t kMaxResponseBytes = INT32_MAX - 1024;  // of events
constexpr size_t kOverheadBytes = 512 << 10;  // docs/internals/etcd/v3-api.md, "Limits and keep-alive"

/// The loop's histograms of what one turn of a stream took (docs/internals/etcd/metrics.md, "Debugging").
struct WatchMetrics {
  explicit WatchMetrics(metrics::Registry* registry)
      : watch(Make(registry, "watch_stream_duration_seconds",
                   "The total duration in seconds of running through the send loop watch stream response "
                   "of one turn.")),
        per_event(Make(registry, "watch_stream_duration_per_event_seconds",
                       "The average duration in seconds of running through the send loop watch stream "
                       "response of one turn, per event.")),
        control(Make(registry, "control_stream_duration_seconds",
                     "The total duration in seconds of running through the send loop control stream "
                     "response.")),
        progress(Make(registry, "progress_duration_seconds",
                      "The total duration in seconds of running the progress loop control stream "
                      "response.")) {}

  static metrics::Histogram& Make(metrics::Registry* registry, std::string_view name, std::string_view help) {
    return registry->NewHistogram(fmt::format("etcd_debugging_server_watch_send_loop_{}", name), help, 0.001,
                                  2, 14);
  }

  metrics::Histogram& watch;
  metrics::Histogram& per_event;
  metrics::Histogram& control;
  metrics::Histogram& progress;
};

class WatchHandler;

/// The streams that are open, for those who ask who watches. Each loop has a list that it alone touches.
class WatchDirectory : public std::enable_shared_from_this<WatchDirectory> {
 public:
  void Add(http::Loop& loop, WatchHandler* stream) { ListOf(loop).insert(stream); }
  void Remove(http::Loop& loop, WatchHandler* stream) { ListOf(loop).erase(stream); }

  /// Answers with what the streams of all loops say.
  void Describe(Call call);
  /// Ends all streams, so that their clients turn to another member.
  void EndAll(const absl::Status& status);

 private:
  using List = absl::flat_hash_set<WatchHandler*>;
  List& ListOf(http::Loop& loop) {
    absl::MutexLock lock(&mutex_);
    return lists_[&loop];
  }

  absl::Mutex mutex_;
  std::map<http::Loop*, List> lists_ ABSL_GUARDED_BY(mutex_);  // the lists themselves are their loops'
};

/// One Watch stream (docs/internals/etcd/v3-api.md, "Watch"). The hub says that there is something; it is
/// taken only while the connection has room for it, so that a client that does not read costs no more than a
/// position.
class WatchHandler final : public grpc::StreamHandler {
 public:
  WatchHandler(Core* core, MethodStats* stats, WatchMetrics* metrics, WatchDirectory* directory,
               grpc::StreamWriter& writer)
      : core_(core),
        writer_(writer),
        metrics_(metrics),
        directory_(directory),
        counter_(core, stats),
        fragment_bytes_(core->member().options().max_request_bytes + kOverheadBytes),
        guard_(core, &writer, [this] { End(NoLeaderError()); }) {
    http::Loop& loop = writer.loop();
    stream_ = core->member().reads().NewWatchStream(
        [core, &writer] { return core->gate().Identify(writer.info()); },
        [this, &loop, alive = alive_.handle()] {
          loop.Post([this, alive] {
            if (alive) Pump();
          });
        });
    directory_->Add(loop, this);
  }

  ~WatchHandler() override {
    directory_->Remove(writer_.loop(), this);
    if (ticking_) writer_.loop().CancelTimer(ticker_);
    if (progress_timer_) writer_.loop().CancelTimer(*progress_timer_);
  }

  void OnMessage(std::string_view message) override {
    counter_.Received(message.size());
    etcdserverpb::WatchRequest request;
    if (!request.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
      core_->metrics().stream_failures().With({"receive", "watch"}).Add();
      return End(MalformedRequestError());
    }
    const MonotonicTime begin = core_->Now();
    switch (request.request_union_case()) {
      case etcdserverpb::WatchRequest::kCreateRequest:
        Create(request.create_request());
        break;
      case etcdserverpb::WatchRequest::kCancelRequest:
        Cancel(request.cancel_request().watch_id());
        break;
      case etcdserverpb::WatchRequest::kProgressRequest:
        progress_requested_ = true;
        Pump();  // what comes before the answer goes before it
        break;
      case etcdserverpb::WatchRequest::REQUEST_UNION_NOT_SET:
        return;
    }
    metrics_->control.Observe(core_->Now() - begin);
    if (!ended_) KeepWatchers(stream_->watcher_count());
    if (!ended_ && LacksMemoryForUnread(writer_, sender_.waiting_bytes())) {
      core_->metrics().stream_failures().With({"send", "watch"}).Add();
      End(StreamOverloadError());
    }
  }

  void OnHalfClose() override {}  // the stream goes on
  void OnCancel() override { ended_ = true; }
  void OnWritable() override { Pump(); }

  void Describe(kvorumpb::WatchStream* told) const {
    constexpr int kMostRanges = 100;
    const grpc::CallInfo& info = writer_.info();
    if (info.request != nullptr) told->set_address(std::string(info.request->remote));
    told->set_user(std::string(stream_->user()));
    int64_t watchers = 0;
    stream_->VisitRanges([&](const mvcc::KeyRange& range) {
      if (++watchers > kMostRanges) return;
      kvorumpb::KeyRange& keys = *told->add_ranges();
      keys.set_key(std::string(range.key));
      keys.set_range_end(std::string(range.end));
    });
    told->set_watchers(watchers);
  }

  void EndIfOpen(const absl::Status& status) {
    if (!ended_) End(status);
  }

 private:
  /// What a watcher wants besides its events.
  struct WatchOptions {
    bool progress_notify = false;
    bool fragment = false;
    bool quiet = false;  ///< no events since the last tick
  };

  void Create(const etcdserverpb::WatchCreateRequest& request) {
    const int64_t current = core_->member().current_revision();
    if (!AdmitWatcher(request)) return Refuse(current, RpcErrorText(admission::OverloadError()));
    mvcc::WatchSpec spec;
    spec.key = request.key();
    spec.end = request.range_end();
    // From the revision that the created response names, so that nothing falls between.
    spec.start_revision = request.start_revision() == 0 ? current + 1 : request.start_revision();
    spec.prev_kv = request.prev_kv();
    for (const int filter : request.filters()) {
      spec.no_put = spec.no_put || filter == etcdserverpb::WatchCreateRequest::NOPUT;
      spec.no_delete = spec.no_delete || filter == etcdserverpb::WatchCreateRequest::NODELETE;
    }
    const absl::StatusOr<int64_t> id = stream_->Watch(request.watch_id(), std::move(spec));
    if (core_->options().audit != nullptr) {
      etcdserverpb::WatchRequest asked;
      *asked.mutable_create_request() = request;
      core_->auditor().Record(writer_.info(), asked.SerializeAsString(), ToClientError(id.status()));
    }
    if (!id.ok()) return Refuse(current, ReasonOf(id.status()));
    if (request.progress_notify() || request.fragment()) {
      options_[*id] = {
          .progress_notify = request.progress_notify(), .fragment = request.fragment(), .quiet = true};
    }
    if (request.progress_notify()) Tick();
    Send({.revision = current, .watch_id = *id, .created = true});
    // An earlier watcher with this ID may have been cancelled by the server.
    foreign_.erase(*id);
    confirming_.erase(*id);
    if (IsForeignRevision(request.start_revision(), current)) {
      foreign_[*id] = request.start_revision();
      ConfirmForeign();
    }
  }

  /// Tells the watchers of revisions that this cluster never had to read again, as after a compaction. A
  /// linearizable read first rules out that only this member is behind.
  void ConfirmForeign() {
    if (foreign_.empty() || ended_ || std::exchange(is_confirming_, true)) return;
    // Watchers that come during the read need a later one.
    confirming_ = std::exchange(foreign_, {});
    core_->member().reads().ConfirmOn(writer_.loop(), MonotonicTime::max(),
                                      [this, alive = alive_.handle()](const absl::Status& status) {
                                        if (!alive || ended_) return;
                                        status.ok() ? CancelForeign() : foreign_.merge(confirming_);
                                        writer_.loop().PostAfter(kProgressRetry, [this, alive] {
                                          if (!alive) return;
                                          is_confirming_ = false;
                                          ConfirmForeign();
                                        });
                                      });
  }

  void CancelForeign() {
    const int64_t current = core_->member().current_revision();
    for (const auto& [id, start] : std::exchange(confirming_, {})) {
      if (!IsForeignRevision(start, current) || !stream_->Cancel(id)) continue;
      options_.erase(id);
      Send({.revision = current, .watch_id = id, .canceled = true, .compact_revision = current});
    }
    AnswerProgressRequest();
  }

  bool AdmitWatcher(const etcdserverpb::WatchCreateRequest& request) {
    if (client_ == nullptr) return true;
    prefix_ = std::string(admission::PrefixOf(request.key()));
    client_->Count({.requests = 1, .cost = admission::kRequestCost}, core_->Now(),
                   [this] { return std::string_view(prefix_); });
    const size_t watchers = stream_->watcher_count() + 1;
    const size_t key_bytes = request.key().size() + request.range_end().size();
    mean_key_bytes_ = (mean_key_bytes_ * static_cast<double>(watchers - 1) + static_cast<double>(key_bytes)) /
                      static_cast<double>(watchers);
    // A stream is no single request, which could exceed the share.
    if (writer_.info().client()->Fits(key_bytes) && KeepWatchers(watchers)) return true;
    client_->CountRefusal();
    return false;
  }

  /// Accounts for the memory of so many watchers. The first few are a part of the stream's fixed cost.
  bool KeepWatchers(size_t watchers) {
    constexpr size_t kWatcherBytes = 300;
    constexpr size_t kFreeBytes = 2 << 10;
    const size_t bytes = watchers * (kWatcherBytes + static_cast<size_t>(mean_key_bytes_));
    const auto counted = static_cast<ptrdiff_t>(bytes - std::min(bytes, kFreeBytes));
    if (!writer_.Keep(counted - kept_bytes_)) return false;
    kept_bytes_ = counted;
    return true;
  }

  /// Whether the client has room for so many bytes of events. If not, ends the stream.
  bool Admit(absl::FunctionRef<size_t()> own_bytes) {
    constexpr size_t kSmallBytes = 128 << 10;
    if (client_ == nullptr || !client_->admission().tight()) return true;
    if (const size_t bytes = own_bytes(); bytes <= kSmallBytes || writer_.info().client()->Fits(bytes))
      return true;
    client_->CountRefusal();
    End(StreamOverloadError());
    return false;
  }

  static size_t OwnBytes(const std::vector<mvcc::WatchBatch>& batches) {
    size_t bytes = 0;
    for (const mvcc::WatchBatch& batch : batches) {
      for (const Bytes& event : batch.events) bytes += event.share();
    }
    return bytes;
  }

  /// The watch's own errors are told as they are, others as a call's.
  static std::string ReasonOf(const absl::Status& refused) {
    if (mvcc::IsCompacted(refused)) return std::string(ToClientError(refused).message());
    const std::string_view text = MessageView(refused);
    return text.starts_with("mvcc: ") ? std::string(text) : RpcErrorText(ToClientError(refused));
  }

  void Refuse(int64_t revision, std::string_view reason) {
    Send({.revision = revision,
          .watch_id = kNoWatchId,
          .created = true,
          .canceled = true,
          .cancel_reason = reason});
  }

  void Cancel(int64_t id) {
    foreign_.erase(id);
    if (!stream_->Cancel(id)) return;
    options_.erase(id);
    Send({.revision = core_->member().current_revision(), .watch_id = id, .canceled = true});
    AnswerProgressRequest();  // it may have waited for this watcher
  }

  /// One response for all watchers, as soon as every one of them is caught up. Requests that wait share it.
  void AnswerProgressRequest() {
    if (!progress_requested_ || ended_ || is_held_) return;
    const int64_t revision = stream_->SyncedRevision();
    progress_requested_ = revision == 0 && stream_->watcher_count() > 0;
    if (revision != 0) Send({.revision = revision, .watch_id = kNoWatchId});
    // Nothing wakes the stream when the store reaches the start of a watch whose keys do not change.
    if (!progress_requested_ || progress_timer_) return;
    progress_timer_ = writer_.loop().PostAfter(kProgressRetry, [this] {
      progress_timer_.reset();
      Pump();
    });
  }

  /// Arms the ticker: the interval and up to a tenth more, so that streams do not all tick together.
  void Tick() {
    if (ticking_) return;
    ticking_ = true;
    if (tick_interval_.count() == 0) {
      const auto interval = core_->options().watch_progress_interval;
      tick_interval_ =
          interval + std::chrono::nanoseconds(
                         Random(SystemEntropy()).Below(std::max<int64_t>(interval.count() / 10, 1)));
    }
    ticker_ = writer_.loop().PostAfter(tick_interval_, [this] { NotifyProgress(); });
  }

  void NotifyProgress() {
    const MonotonicTime begin = core_->Now();
    ticking_ = false;
    Pump();
    if (ended_) return;
    bool any = false;
    for (auto& [id, options] : options_) {
      if (!options.progress_notify) continue;
      any = true;
      const int64_t revision = options.quiet ? stream_->SyncedRevision(id) : 0;
      options.quiet = true;
      if (revision != 0) Send({.revision = revision, .watch_id = id});
    }
    if (any) Tick();
    metrics_->progress.Observe(core_->Now() - begin);
  }

  /// Sends what is there, as long as the client takes it.
  void Pump() {
    if (ended_) return;
    if (!hold_.is_open()) return PumpAfterHold();
    size_t events = 0;
    MonotonicTime begin;
    size_t bytes = 0;
    for (size_t room = writer_.Room(); room > 0; room = writer_.Room()) {
      if (sender_.is_busy()) {
        if (!SendPiece()) return;
        continue;
      }
      reads::WatchStream::Taken taken = stream_->Take(room, /*hold=*/true);
      for (const int64_t id : taken.forbidden) {
        options_.erase(id);
        Send({.revision = core_->member().current_revision(),
              .watch_id = id,
              .canceled = true,
              .cancel_reason = ReasonOf(taken.why)});
      }
      if (taken.batches.empty() && taken.forbidden.empty()) break;
      if (!Admit([&] { return OwnBytes(taken.batches); })) return;
      if (events == 0) begin = core_->Now();
      const uint64_t term = core_->member().status().term;
      for (mvcc::WatchBatch& batch : taken.batches) {
        events += std::max<size_t>(batch.event_count, 1);
        bytes += batch.bytes;
        SendBatch(term, std::move(batch));
      }
    }
    AnswerProgressRequest();
    if (events == 0) return;
    const std::chrono::nanoseconds elapsed = core_->Now() - begin;
    metrics_->watch.Observe(elapsed);
    metrics_->per_event.Observe(elapsed / static_cast<int64_t>(events));
    if (client_ == nullptr) return;
    client_->Count({.cost = admission::kRequestCost + admission::TransferCost(bytes),
                    .sent_bytes = static_cast<int64_t>(bytes)},
                   begin, [this] { return std::string_view(prefix_); });
  }

  void PumpAfterHold() {
    if (std::exchange(is_held_, true)) return;
    hold_.Wait([this, &loop = writer_.loop(), alive = alive_.handle()](const absl::Status& status) {
      loop.Post([this, alive, status] {
        if (!alive) return;
        is_held_ = false;
        status.ok() ? Pump() : EndIfOpen(status);
      });
    });
  }

  /// Goes on with a large revision. Returns false if the stream has ended; its client then resumes the
  /// watches.
  bool SendPiece() {
    absl::StatusOr<Bytes> piece = sender_.ReadPiece();
    if (!piece.ok()) {
      End(absl::UnavailableError(ToClientError(piece.status()).message()));
      return false;
    }
    if (!Admit([&] { return piece->share(); })) return false;
    sender_.SendPiece(*std::move(piece));
    return true;
  }

  void SendBatch(uint64_t term, mvcc::WatchBatch batch) {
    if (batch.compact_revision != 0) {
      options_.erase(batch.watch_id);
      return Send({.watch_id = batch.watch_id, .canceled = true, .compact_revision = batch.compact_revision});
    }
    size_t fragment_bytes = SIZE_MAX;
    if (const auto found = options_.empty() ? options_.end() : options_.find(batch.watch_id);
        found != options_.end()) {
      found->second.quiet = false;
      if (found->second.fragment) fragment_bytes = fragment_bytes_;
    }
    if (batch.bytes > kMaxResponseBytes && fragment_bytes == SIZE_MAX) {
      stream_->Cancel(batch.watch_id);
      batch.failure = absl::ResourceExhaustedError(fmt::format(
          "etcdserver: the events of revision {} exceed the 2 GiB of a gRPC message: watch with fragments",
          batch.revision));
    }
    if (!batch.failure.ok()) {
      options_.erase(batch.watch_id);
      return Send({.revision = core_->member().current_revision(),
                   .watch_id = batch.watch_id,
                   .canceled = true,
                   .cancel_reason = RpcErrorText(batch.failure)});
    }
    if (batch.cursor != nullptr) {
      return sender_.Begin(EncodeWatchHead(core_->header(), term, batch.revision, batch.watch_id),
                           std::move(batch.cursor), batch.bytes, fragment_bytes);
    }
    if (fragment_bytes != SIZE_MAX) return SendFragments(term, std::move(batch));
    sender_.Send(EncodeWatchBatch(core_->header(), term, std::move(batch)));
  }

  void SendFragments(uint64_t term, mvcc::WatchBatch batch) {
    for (grpc::Payload& piece :
         EncodeWatchFragments(core_->header(), term, std::move(batch), fragment_bytes_)) {
      sender_.Send(std::move(piece));
    }
  }

  void Send(const WatchNotice& notice) {
    grpc::Payload payload;
    payload.head = EncodeWatchNotice(core_->header(), core_->member().status().term, notice);
    sender_.Send(std::move(payload));
  }

  /// REQUIRES: the caller touches nothing of this afterwards.
  void End(const absl::Status& status) {
    ended_ = true;
    writer_.Finish(status);
  }

  Core* const core_;
  grpc::StreamWriter& writer_;
  WatchMetrics* const metrics_;
  WatchDirectory* const directory_;
  StreamCounter counter_;
  const size_t fragment_bytes_;
  member::ClientHold& hold_ = core_->member().beside_etcd().hold;
  bool is_held_ = false;

  admission::Client* const client_ = core_->admission().ClientOf(writer_.info());
  std::string prefix_;  // of the newest watcher; the stream's usage is counted there
  double mean_key_bytes_ = 0;
  ptrdiff_t kept_bytes_ = 0;

  bool ended_ = false;
  absl::flat_hash_map<int64_t, WatchOptions> options_;  // of those that have any
  bool progress_requested_ = false;                     // and not answered yet
  std::map<int64_t, int64_t> foreign_;                  // the starts of watchers that seem foreign, by ID
  std::map<int64_t, int64_t> confirming_;               // those that wait for the running read
  bool is_confirming_ = false;
  std::optional<Executor::TimerId> progress_timer_;
  bool ticking_ = false;
  Executor::TimerId ticker_ = 0;
  std::chrono::nanoseconds tick_interval_{0};

  Alive alive_;
  std::unique_ptr<reads::WatchStream> stream_;
  WatchSender sender_{&writer_, &counter_};
  LeaderGuard guard_;
};

void WatchDirectory::EndAll(const absl::Status& status) {
  absl::MutexLock lock(&mutex_);
  for (const auto& [loop, list] : lists_) {
    loop->Post([self = shared_from_this(), list = &list, status] {
      // Ending a stream may remove that stream and others from the list.
      for (WatchHandler* const stream : List(*list)) {
        if (list->contains(stream)) stream->EndIfOpen(status);
      }
    });
  }
}

void WatchDirectory::Describe(Call call) {
  struct Gathering {
    explicit Gathering(Call call) : call(std::move(call)) {}
    Call call;
    absl::Mutex mutex;
    kvorumpb::WatchersResponse response ABSL_GUARDED_BY(mutex);
    size_t waiting ABSL_GUARDED_BY(mutex) = 0;
  };
  constexpr int kMostStreams = 1000;
  std::vector<std::pair<http::Loop*, const List*>> lists;
  {
    absl::MutexLock lock(&mutex_);
    for (const auto& [loop, list] : lists_) lists.emplace_back(loop, &list);
  }
  if (lists.empty()) return call.Reply(call.member().current_revision(), call.member().status().term, "");
  const auto gathering = std::make_shared<Gathering>(std::move(call));  // with the loops
  {
    absl::MutexLock lock(&gathering->mutex);
    gathering->waiting = lists.size();
  }
  for (const auto& [loop, list] : lists) {
    loop->Post([gathering, list = list] {
      std::string body;
      {
        absl::MutexLock lock(&gathering->mutex);
        kvorumpb::WatchersResponse& response = gathering->response;
        for (const WatchHandler* stream : *list) {
          kvorumpb::WatchStream told;
          stream->Describe(&told);
          response.set_all_streams(response.all_streams() + 1);
          response.set_all_watchers(response.all_watchers() + told.watchers());
          if (response.streams_size() < kMostStreams) *response.add_streams() = std::move(told);
        }
        if (--gathering->waiting > 0) return;
        body = response.SerializeAsString();
      }
      gathering->call.loop().Post([gathering, body = std::move(body)] {
        member::Member& member = gathering->call.member();
        gathering->call.Reply(member.current_revision(), member.status().term, body);
      });
    });
  }
}

}  // namespace

void RegisterWatch(Core* core, grpc::Server* server) {
  auto metrics = std::make_shared<WatchMetrics>(core->options().metrics);
  auto directory = std::make_shared<WatchDirectory>();  // with the two methods
  core->member().beside_etcd().hold.OnRefusal([weak = std::weak_ptr(directory)] {
    if (const std::shared_ptr<WatchDirectory> streams = weak.lock()) streams->EndAll(member::OutvotedError());
  });
  AddUnary(core, server, "/kvorumpb.Console/Watchers",
           [directory](Call call) { directory->Describe(std::move(call)); });
  AddStream(core, server, "/etcdserverpb.Watch/Watch", grpc::MethodKind::kBidiStream,
            [metrics, directory](Core* core, MethodStats* stats, grpc::StreamWriter& writer) {
              return std::make_unique<WatchHandler>(core, stats, metrics.get(), directory.get(), writer);
            });
}

}  // namespace kvorum::api_v3
