#include "kubernetes_load.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <list>
#include <utility>

#include "absl/synchronization/notification.h"
#include "base/wire.h"
#include "corpus.h"
#include "fmt/format.h"
#include "load.h"

namespace kvorum::bench {
namespace {

using Connections = std::vector<std::unique_ptr<grpc::ClientConnection>>;
using Time = std::chrono::steady_clock::time_point;

constexpr std::array<std::string_view, 6> kResources = {"/registry/pods/",        "/registry/minions/",
                                                        "/registry/leases/",      "/registry/events/",
                                                        "/registry/example.com/", "/registry/secrets/"};
constexpr std::string_view kPods = kResources[0];
constexpr uint64_t kPodsInPage = 500;
constexpr std::chrono::milliseconds kProgressInterval{100};
constexpr std::chrono::seconds kListInterval{1};
constexpr std::chrono::milliseconds kLoneListInterval{250};
constexpr std::chrono::seconds kCompactionInterval{5};
constexpr std::chrono::seconds kPatience{60};

Time Now() { return std::chrono::steady_clock::now(); }

void Require(bool condition, std::string_view problem) {
  if (condition) return;
  std::fprintf(stderr, "kvorum-bench: %.*s\n", static_cast<int>(problem.size()), problem.data());
  std::_Exit(1);
}

void RequireOk(const absl::Status& status, std::string_view what) {
  if (!status.ok()) Require(false, fmt::format("{}: {}", what, status.ToString()));
}

/// An empty field if the message has none of this number.
wire::Field FieldOf(std::string_view message, uint32_t number) {
  wire::Reader reader(message);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == number) return field;
  }
  return {};
}

uint64_t RevisionOf(std::string_view response) { return FieldOf(FieldOf(response, 1).bytes, 3).varint; }

std::string Wrapped(uint32_t field, std::string_view bytes) {
  std::string message;
  wire::AppendBytes(message, field, bytes);
  return message;
}

/// The fields `key` and `range_end` of a request: from `first` to the end of `prefix`.
std::string KeysFrom(std::string_view first, std::string_view prefix) {
  std::string end(prefix);
  ++end.back();
  return Wrapped(1, first) + Wrapped(2, end);
}

/// Writes if the key was last changed at `revision` (0: it does not exist); else reads it.
std::string GuardedRequest(const Corpus::Write& write, uint64_t revision) {
  std::string compare;
  wire::AppendUint(compare, 2, 2);  // target: MOD
  wire::AppendBytes(compare, 3, write.key);
  wire::AppendUint(compare, 6, revision);
  const std::string key = Wrapped(1, write.key);
  std::string txn = Wrapped(1, compare);
  wire::AppendBytes(txn, 2,
                    write.value.empty() ? Wrapped(3, key) : Wrapped(2, key + Wrapped(2, write.value)));
  if (revision != 0) wire::AppendBytes(txn, 3, Wrapped(1, key));
  return txn;
}

/// For each connection and resource, a stream with one watcher. On the loop only.
class ResourceWatchers {
 public:
  /// REQUIRES: nothing was written to the store yet.
  ResourceWatchers(const Connections& connections, bool prev_kv) : prev_kv_(prev_kv) {
    for (const auto& connection : connections) {
      for (const std::string_view prefix : kResources) Open(*connection, prefix);
    }
  }

  uint64_t events() const { return events_; }

  /// All watchers have had the events up to this one.
  uint64_t revision() const {
    uint64_t least = UINT64_MAX;
    for (const Watcher& watcher : watchers_) least = std::min(least, watcher.revision);
    return least;
  }

  void RequestProgress() {
    for (const Watcher& watcher : watchers_) watcher.stream->Send(Wrapped(3, ""));
  }

 private:
  struct Watcher {
    std::unique_ptr<grpc::ClientConnection::Stream> stream;
    uint64_t revision = 0;
  };

  void Open(grpc::ClientConnection& connection, std::string_view prefix) {
    Watcher& watcher = watchers_.emplace_back();
    watcher.stream = connection.OpenStream(
        "/etcdserverpb.Watch/Watch",
        {.on_message = [this, &watcher](std::string_view response) { Read(watcher, response); },
         .on_end =
             [](const absl::Status& status) { Require(false, "a watch ended: " + status.ToString()); }});
    std::string create = KeysFrom(prefix, prefix);
    wire::AppendUint(create, 3, 2);  // start_revision: that of the first write
    wire::AppendUint(create, 4, 1);  // progress_notify
    wire::AppendUint(create, 6, prev_kv_ ? 1 : 0);
    watcher.stream->Send(Wrapped(1, create));
  }

  void Read(Watcher& watcher, std::string_view response) {
    Require(FieldOf(response, 4).varint == 0, "a watch was canceled");
    wire::Reader reader(response);
    for (wire::Field event; reader.Next(&event);) {
      if (event.number != 11) continue;
      const std::string_view pair = FieldOf(event.bytes, 2).bytes;
      const uint64_t revision = FieldOf(pair, 3).varint;
      Require(revision > watcher.revision, "events are out of order");
      const bool is_created = FieldOf(pair, 2).varint == revision;
      Require(FieldOf(event.bytes, 3).bytes.empty() == (is_created || !prev_kv_),
              "an event's previous value is not as asked");
      watcher.revision = revision;
      ++events_;
    }
  }

  const bool prev_kv_;
  std::list<Watcher> watchers_;
  uint64_t events_ = 0;
};

/// Lists all pods, in pages and as a stream in turns. On the loop only.
class PodLister {
 public:
  bool busy() const { return busy_; }
  const Histogram& paged() const { return paged_; }
  const Histogram& streamed() const { return streamed_; }

  /// REQUIRES: !busy()
  void Begin(const Connections& connections) {
    busy_ = true;
    began_ = Now();
    pods_ = expected_pods_ = 0;
    grpc::ClientConnection& connection = *connections[streamed_.count() % connections.size()];
    if (paged_.count() == streamed_.count()) return AskForPage(connection, std::string(kPods), 0);
    stream_ = connection.OpenStream(
        "/etcdserverpb.KV/RangeStream",
        {.on_message = [this](std::string_view response) { Count(FieldOf(response, 1).bytes); },
         .on_end =
             [this](const absl::Status& status) {
               RequireOk(status, "a streamed list");
               End(streamed_);
             }});
    stream_->Send(KeysFrom(kPods, kPods));
    stream_->HalfClose();
  }

 private:
  void AskForPage(grpc::ClientConnection& connection, const std::string& first, uint64_t revision) {
    std::string request = KeysFrom(first, kPods);
    wire::AppendUint(request, 3, kPodsInPage);
    wire::AppendUint(request, 4, revision);
    connection.Unary("/etcdserverpb.KV/Range", request,
                     [this, &connection, revision](const absl::Status& status, std::string_view response) {
                       RequireOk(status, "a paged list");
                       const std::string last(Count(response));
                       if (FieldOf(response, 3).varint == 0) return End(paged_);
                       AskForPage(connection, last + '\0', revision != 0 ? revision : RevisionOf(response));
                     });
  }

  /// Returns the last key of this RangeResponse.
  std::string_view Count(std::string_view response) {
    std::string_view last;
    wire::Reader reader(response);
    for (wire::Field field; reader.Next(&field);) {
      if (field.number == 4) expected_pods_ = std::max(expected_pods_, field.varint);
      if (field.number != 2) continue;
      last = field.bytes;
      ++pods_;
    }
    return FieldOf(last, 1).bytes;
  }

  void End(Histogram& times) {
    Require(pods_ == expected_pods_, "a list has not as many keys as its count says");
    times.Add((Now() - began_).count());
    busy_ = false;
  }

  std::unique_ptr<grpc::ClientConnection::Stream> stream_;
  bool busy_ = false;
  Time began_;
  uint64_t pods_ = 0;
  uint64_t expected_pods_ = 0;
  Histogram paged_;
  Histogram streamed_;
};

/// On the loop only. Its timers never end, so it has to live as long as the process.
class ApiServers {
 public:
  ApiServers(http::Loop& loop, const Options& options, Corpus& corpus, Connections connections)
      : loop_(loop),
        options_(options),
        corpus_(corpus),
        connections_(std::move(connections)),
        watchers_(connections_, options.prev_kv != 0),
        objects_(corpus.objects()) {
    Every(kProgressInterval, [this] { watchers_.RequestProgress(); });
  }

  /// Begins so many writes at full speed.
  void Fill(uint64_t writes) {
    Reset(writes, 0);
    KeepBusy();
  }

  /// Until `Stop`: only lists, only writes at a rate, or else writes at full speed with lists and
  /// compactions.
  void GoOn() {
    Reset(options_.lists != 0 ? 0 : UINT64_MAX, options_.rate);
    if (options_.lists != 0) {
      return Every(kLoneListInterval, [this] {
        if (!lister_.busy()) lister_.Begin(connections_);
      });
    }
    if (rate_ != 0) return Every(std::chrono::nanoseconds(1'000'000'000 / rate_), [this] { TakeWrite(); });
    compact_next_ = watchers_.revision();
    Every(kCompactionInterval, [this] { Compact(); });
    Every(kListInterval, [this] {
      if (writes_left_ == 0 || lister_.busy()) return;
      listed_ = watchers_.revision();
      lister_.Begin(connections_);
    });
    KeepBusy();
  }

  void Stop() { writes_left_ = 0; }

  /// Once all writes are answered and the watchers have had them: prints the figures and notifies `done`.
  void Report(absl::Notification& done) {
    if (writes_left_ > 0 || under_way_ > 0 || watchers_.events() < all_writes_ * connections_.size()) {
      Require(Now() - last_sent_ < kPatience, "an answer or an event is missing");
      loop_.PostAt(Now() + std::chrono::milliseconds(2), [this, &done] { Report(done); });
      return;
    }
    const auto micros = [](const Histogram& times, double quantile) {
      return times.Quantile(quantile) / 1000;
    };
    fmt::print(R"({{"requests":{},"seconds":{},"value_bytes":{},"p50_us":{},"p99_us":{},)"
               R"("paged_list_us":{},"streamed_list_us":{},"lists":{},"compactions":{}}})"
               "\n",
               latency_.count(), std::chrono::duration<double>(Now() - began_).count(), value_bytes_,
               micros(latency_, 0.5), micros(latency_, 0.99), micros(lister_.paged(), 0.5),
               micros(lister_.streamed(), 0.5), lister_.paged().count() + lister_.streamed().count(),
               compactions_);
    done.Notify();
  }

 private:
  struct Object {
    uint64_t revision = 0;             // of its last put; 0 while it does not exist
    std::list<Corpus::Write> waiting;  // the first is under way
  };

  void Reset(uint64_t writes, uint64_t rate) {
    writes_left_ = writes;
    rate_ = rate;
    began_ = Now();
    latency_ = {};
    value_bytes_ = 0;
  }

  void Every(std::chrono::nanoseconds interval, const std::function<void()>& task, Time last = Now()) {
    loop_.PostAt(last + interval, [this, interval, task, last] {
      task();
      Every(interval, task, last + interval);
    });
  }

  void KeepBusy() {
    while (rate_ == 0 && writes_left_ > 0 && under_way_ < options_.connections * options_.streams)
      TakeWrite();
  }

  void TakeWrite() {
    if (writes_left_ == 0) return;
    --writes_left_;
    ++under_way_;
    Corpus::Write write = corpus_.Next();
    Object& object = objects_[write.object];
    object.waiting.push_back(std::move(write));
    if (object.waiting.size() == 1) Send(object);
  }

  void Send(Object& object) {
    last_sent_ = Now();
    connections_[all_writes_++ % connections_.size()]->Unary(
        "/etcdserverpb.KV/Txn", GuardedRequest(object.waiting.front(), object.revision),
        [this, &object, sent = last_sent_](const absl::Status& status, std::string_view response) {
          RequireOk(status, "a write");
          Require(FieldOf(response, 2).varint != 0, "a key is not at the revision of its last write");
          latency_.Add((Now() - sent).count());
          const size_t size = object.waiting.front().value.size();
          value_bytes_ += size;
          object.revision = size == 0 ? 0 : RevisionOf(response);
          object.waiting.pop_front();
          --under_way_;
          if (!object.waiting.empty()) Send(object);
          KeepBusy();
        });
  }

  /// Up to where the watchers were the last time, unless the list under way is older.
  void Compact() {
    const uint64_t previous = std::exchange(compact_next_, watchers_.revision());
    const uint64_t revision = lister_.busy() ? std::min(previous, listed_) : previous;
    if (writes_left_ == 0 || revision <= compacted_) return;
    compacted_ = revision;
    std::string request;
    wire::AppendUint(request, 1, revision);
    connections_[0]->Unary("/etcdserverpb.KV/Compact", request,
                           [this](const absl::Status& status, std::string_view) {
                             RequireOk(status, "a compaction");
                             ++compactions_;
                           });
  }

  http::Loop& loop_;
  const Options& options_;
  Corpus& corpus_;
  const Connections connections_;
  ResourceWatchers watchers_;
  PodLister lister_;
  std::vector<Object> objects_;
  uint64_t all_writes_ = 0;
  uint64_t under_way_ = 0;
  Time last_sent_;
  uint64_t listed_ = 0;  // the last list's revision is no lower
  uint64_t compact_next_ = 0;
  uint64_t compacted_ = 0;
  uint64_t compactions_ = 0;
  // Of the present phase:
  uint64_t writes_left_ = 0;
  uint64_t rate_ = 0;
  Time began_;
  Histogram latency_;
  uint64_t value_bytes_ = 0;
};

}  // namespace

void LoadLikeKubernetes(http::Loop& loop, const Options& options) {
  Corpus corpus(options.corpus);
  Connections connections = ConnectAll(loop, options, options.connections);
  std::unique_ptr<ApiServers> servers;
  const auto report = [&] {
    absl::Notification done;
    loop.Post([&] { servers->Report(done); });
    done.WaitForNotification();
  };
  RunOn(loop, [&] {
    servers = std::make_unique<ApiServers>(loop, options, corpus, std::move(connections));
    servers->Fill(options.writes != 0 ? options.writes : corpus.size());
  });
  report();
  std::printf("ready\n");
  std::fflush(stdout);
  if (std::getchar() != EOF) {
    RunOn(loop, [&] { servers->GoOn(); });
    while (std::getchar() != EOF) {
    }
    RunOn(loop, [&] { servers->Stop(); });
    report();
  }
  std::fflush(stdout);
  std::_Exit(0);
}

}  // namespace kvorum::bench
