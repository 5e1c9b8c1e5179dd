// The cost of a large revision on every path to a watcher: at two sizes, and beside few and many watchers.
// The member runs inside the test, which counts allocations. Each record that is read or copied is allocated,
// so the allocated bytes measure the work.

#include <arpa/inet.h>
#include <malloc.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <memory>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/synchronization/notification.h"
#include "api/gateway/gateway.h"
#include "api/proxy/grpc/proxy.h"
#include "api/v3/services.h"
#include "base/wire.h"
#include "gtest/gtest.h"
#include "net/grpc/channel.h"
#include "net/http/server.h"
#include "node/member/testing/fake_member.h"
#include "proto/rpc.pb.h"

namespace {

std::atomic<int64_t> allocated_bytes;
std::atomic<int64_t> live_bytes;
std::atomic<int64_t> peak_bytes;

}  // namespace

void* operator new(size_t bytes) {
  void* const memory = std::malloc(bytes);
  if (memory == nullptr) std::abort();
  const auto size = static_cast<int64_t>(malloc_usable_size(memory));
  allocated_bytes += size;
  const int64_t live = live_bytes += size;
  for (int64_t peak = peak_bytes; peak < live && !peak_bytes.compare_exchange_weak(peak, live);) {
  }
  return memory;
}

void operator delete(void* memory) noexcept {
  live_bytes -= static_cast<int64_t>(malloc_usable_size(memory));
  std::free(memory);
}

void operator delete(void* memory, size_t /*bytes*/) noexcept { operator delete(memory); }

namespace kvorum {
namespace {

constexpr absl::Duration kTimeout = absl::Minutes(2);

struct Cost {
  int64_t work_bytes = 0;
  int64_t memory_bytes = 0;  // the peak
};

Cost CostOf(absl::FunctionRef<void()> run) {
  const Cost before{.work_bytes = allocated_bytes, .memory_bytes = live_bytes};
  peak_bytes = before.memory_bytes;
  run();
  return {.work_bytes = allocated_bytes - before.work_bytes,
          .memory_bytes = peak_bytes - before.memory_bytes};
}

/// One revision that changes all keys. One watcher wants all events. Of each three other watchers, one has a
/// changed key, one a key in between, and one a range in between.
struct Load {
  static std::string Key(size_t number) { return fmt::format("k/{:098}", number); }

  /// In no order.
  std::vector<std::pair<std::string, std::string>> Pairs() const {
    std::vector<std::pair<std::string, std::string>> pairs;
    pairs.reserve(keys);
    for (size_t i = 0; i < keys; ++i) pairs.emplace_back(Key(i * 7919 % keys), std::string(400, 'v'));
    return pairs;
  }
  std::vector<mvcc::WatchSpec> Watchers(int64_t start_revision = 0) const {
    std::vector<mvcc::WatchSpec> specs{{.key = "k/", .end = "k0"}};
    for (size_t i = 0; i < triples; ++i) {
      const std::string key = Key(i * keys / triples);
      specs.insert(specs.end(), {{.key = key}, {.key = key + "/lock"}, {.key = key + "/", .end = key + "0"}});
    }
    for (mvcc::WatchSpec& spec : specs) {
      spec.start_revision = start_revision;
      spec.prev_kv = true;
    }
    return specs;
  }
  size_t events() const { return keys + triples; }
  /// At each size, the events exceed the cache of pieces, and fit into the budget during a compaction.
  MemoryBudget budget() const { return MemoryBudget(2000 * keys); }

  size_t keys = 0;
  size_t triples = 0;
  bool deletes = false;  // else the revision writes Pairs() again
};

// The paths inside the store.

class StorePath {
 public:
  explicit StorePath(const Load& load) : load_(load) { Put(pairs_); }

  Cost Live() {
    Watch();
    return CostOf([&] {
      Change();
      Receive(load_.events());
    });
  }
  Cost FromThePast() {
    Change();
    Watch(store_->current_revision());
    return CostOf([&] { Receive(load_.events()); });
  }
  Cost Behind() {
    constexpr size_t kPuts = 3;  // more than the stream's queue holds
    Watch();
    stream_->Watch(0, {.key = "other"}).value();
    for (size_t i = 0; i < kPuts; ++i) Put({{"other", std::string(1 << 20, 'v')}});
    return CostOf([&] {
      Change();
      Receive(load_.events() + kPuts);
    });
  }
  Cost AcrossACompaction() {
    Watch();
    return CostOf([&] {
      Change();
      KVORUM_CHECK(store_->StartCompaction(store_->current_revision()).ok());
      while (store_->CompactStep(1000)) {
      }
      Receive(load_.events());
    });
  }
  Cost AfterASnapshot() {
    Watch();
    StorePath leader(load_);
    leader.Change();
    store_->BeginReload();
    backend_->Replace(leader.backend_->NewReadView(), {.index = 1, .term = 1},
                      [](const absl::Status& status) { KVORUM_CHECK(status.ok()); });
    KVORUM_CHECK(store_->Reload().ok());
    return CostOf([&] { Receive(load_.events()); });
  }

 private:
  void Put(const std::vector<std::pair<std::string, std::string>>& pairs) {
    const std::unique_ptr<mvcc::WriteTxn> txn = store_->Begin();
    for (const auto& [key, value] : pairs) txn->Put(key, value, LeaseId(0));
  }
  void Change() {
    if (!load_.deletes) return Put(pairs_);
    store_->Begin()->DeleteRange({.key = "k/", .end = "k0"});
  }
  void Watch(int64_t start_revision = 0) {
    for (const mvcc::WatchSpec& spec : load_.Watchers(start_revision)) stream_->Watch(0, spec).value();
  }
  void Receive(size_t expected_events) {
    size_t events = 0;
    while (stream_->SyncedRevision() == 0) {
      store_->watch_hub().CatchUpStep(16'000);
      for (const mvcc::WatchBatch& batch : stream_->Take(SIZE_MAX)) {
        ASSERT_GT(batch.event_count, 0U) << "watcher " << batch.watch_id << " was cancelled";
        events += batch.event_count;
        for (size_t bytes = 0; batch.cursor != nullptr && bytes < batch.bytes;)
          bytes += batch.cursor->Next().value().size();
      }
    }
    EXPECT_EQ(events, expected_events);
  }

  const Load load_;
  const std::vector<std::pair<std::string, std::string>> pairs_ = load_.Pairs();
  const std::unique_ptr<backend::MemoryBackend> backend_ = backend::MemoryBackend::Create();
  const std::unique_ptr<mvcc::Store> store_ =
      *mvcc::Store::Open({.backend = backend_.get(), .budget = load_.budget()});
  const std::unique_ptr<mvcc::WatchStream> stream_ = store_->watch_hub().NewStream([] {});
};

// The paths from the store to a client.

/// A blocking HTTP/1.1 connection that allocates nothing.
class Socket {
 public:
  explicit Socket(const std::string& address) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(static_cast<uint16_t>(std::stoi(address.substr(address.rfind(':') + 1))));
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const timeval timeout = absl::ToTimeval(kTimeout);
    setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    KVORUM_CHECK(connect(fd_, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0);
  }
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;
  ~Socket() { close(fd_); }

  void Send(std::string_view text) const {
    KVORUM_CHECK(send(fd_, text.data(), text.size(), 0) == std::ssize(text));
  }
  /// Reads until `word` has come `count` times. REQUIRES: no end of `word` is also its beginning
  void Await(std::string_view word, size_t count) const {
    std::array<char, 64 << 10> buffer{};
    for (size_t kept = 0; count > 0;) {
      const ssize_t received = recv(fd_, buffer.data() + kept, buffer.size() - kept, 0);
      KVORUM_CHECK(received > 0, "{} times {} did not come", count, word);
      const std::string_view text(buffer.data(), kept + static_cast<size_t>(received));
      for (size_t at = text.find(word); at != std::string_view::npos; at = text.find(word, at + 1)) --count;
      kept = std::min(text.size(), word.size() - 1);
      std::memmove(buffer.data(), text.data() + text.size() - kept, kept);
    }
  }

 private:
  const int fd_ = socket(AF_INET, SOCK_STREAM, 0);
};

class NetworkPath {
 public:
  explicit NetworkPath(const Load& load) : load_(load) {
    member_.Put(pairs_);
    services_.Register(&grpc_);
    http::ServerOptions options;
    options.grpc_handler = &grpc_;
    options.handler = gateway_.get();
    server_ = std::make_unique<http::Server>(&loops_, options);
    address_ = *server_->Listen({"http://127.0.0.1:0"});
    server_->Start();
  }
  NetworkPath(const NetworkPath&) = delete;
  NetworkPath& operator=(const NetworkPath&) = delete;
  ~NetworkPath() {
    server_->Shutdown(std::chrono::seconds(0));
    member_.StopThreads();
  }

  Cost Grpc() { return OverGrpc(address_, /*fragment=*/false); }
  Cost Fragments() { return OverGrpc(address_, /*fragment=*/true); }
  Cost GrpcProxy() {
    metrics::Registry registry;
    const std::unique_ptr<proxy_grpc::Proxy> proxy = *proxy_grpc::Proxy::Start(
        {.listen_address = "127.0.0.1:0", .cluster = {.endpoints = {address_}}, .metrics = &registry});
    const Cost cost = OverGrpc(proxy->address(), /*fragment=*/false);
    proxy->Stop();
    return cost;
  }
  Cost Json() {
    return OverHttp("POST", "Transfer-Encoding: chunked",
                    [](const std::string& json) { return fmt::format("{:x}\r\n{}\r\n", json.size(), json); });
  }
  Cost WebSocket() {
    return OverHttp("GET",
                    "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                    "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==",
                    [](std::string json) {
                      json.resize(std::max<size_t>(json.size(), 126), ' ');
                      std::string frame("\x81\xfe\0\0\0\0\0\0", 8);  // text, a length of 16 bits, a mask of 0
                      frame[2] = static_cast<char>(json.size() >> 8);
                      frame[3] = static_cast<char>(json.size());
                      return frame + json;
                    });
  }

 private:
  void Change() { load_.deletes ? member_.Delete("k/", "k0") : member_.Put(pairs_); }

  Cost OverHttp(std::string_view method, std::string_view headers,
                absl::FunctionRef<std::string(const std::string&)> frame) {
    const Socket socket(address_);
    socket.Send(fmt::format("{} /v3/watch HTTP/1.1\r\nHost: localhost\r\n{}\r\n\r\n", method, headers));
    for (const mvcc::WatchSpec& spec : load_.Watchers()) {
      socket.Send(frame(fmt::format(R"({{"create_request":{{"key":"{}","range_end":"{}","prev_kv":true}}}})",
                                    absl::Base64Escape(spec.key), absl::Base64Escape(spec.end))));
      socket.Await("created", 1);
    }
    return CostOf([&] {
      Change();
      socket.Await("prev_kv", load_.events());
    });
  }

  Cost OverGrpc(const std::string& address, bool fragment) {
    constexpr uint32_t kCreatedField = 3;
    constexpr uint32_t kEventsField = 11;
    const std::vector<mvcc::WatchSpec> specs = load_.Watchers();
    size_t created = 0;
    size_t events = 0;
    absl::Notification all_created;
    absl::Notification all_received;
    const auto count = [&](std::string_view message) {
      wire::Reader reader(message);
      for (wire::Field field; reader.Next(&field);) {
        if (field.number == kCreatedField && ++created == specs.size()) all_created.Notify();
        if (field.number == kEventsField && ++events == load_.events()) all_received.Notify();
      }
    };
    std::unique_ptr<grpc::Channel> channel;
    std::unique_ptr<grpc::ClientConnection::Stream> stream;
    OnClientLoop([&] {
      channel = std::make_unique<grpc::Channel>(client_.at(0), grpc::ChannelOptions{.endpoints = {address}});
      stream = channel->OpenStream("/etcdserverpb.Watch/Watch",
                                   {.on_message = count, .on_end = [](const absl::Status&) {}});
      for (const mvcc::WatchSpec& spec : specs) stream->Send(CreateRequest(spec, fragment));
    });
    KVORUM_CHECK(all_created.WaitForNotificationWithTimeout(kTimeout));
    const Cost cost = CostOf([&] {
      Change();
      KVORUM_CHECK(all_received.WaitForNotificationWithTimeout(kTimeout));
    });
    OnClientLoop([&] {
      stream = nullptr;
      channel = nullptr;
    });
    return cost;
  }

  static std::string CreateRequest(const mvcc::WatchSpec& spec, bool fragment) {
    etcdserverpb::WatchRequest request;
    etcdserverpb::WatchCreateRequest& create = *request.mutable_create_request();
    create.set_key(spec.key);
    create.set_range_end(spec.end);
    create.set_prev_kv(spec.prev_kv);
    create.set_fragment(fragment);
    return request.SerializeAsString();
  }

  void OnClientLoop(absl::FunctionRef<void()> run) {
    absl::Notification done;
    client_.at(0).Post([&] {
      run();
      done.Notify();
    });
    KVORUM_CHECK(done.WaitForNotificationWithTimeout(kTimeout));
  }

  const Load load_;
  const std::vector<std::pair<std::string, std::string>> pairs_ = load_.Pairs();
  metrics::Registry registry_;
  member::testing::FakeMember member_{&SystemClock(), load_.budget()};
  http::LoopGroup loops_{1};
  http::LoopGroup client_{1, "client"};
  api_v3::Services services_{{.member = &member_, .metrics = &registry_}};
  grpc::Server grpc_{services_.ServerOptions()};
  const std::unique_ptr<http::Handler> gateway_ = api_gateway::NewGateway({.grpc = &grpc_});
  std::unique_ptr<http::Server> server_;
  std::string address_;
};

struct Path {
  std::string name;
  std::function<Cost(const Load&)> run;
};

void PrintTo(const Path& path, std::ostream* out) { *out << path.name; }

template <typename Fixture>
Path PathOf(const char* name, Cost (Fixture::*run)()) {
  return {.name = name, .run = [run](const Load& load) { return (Fixture(load).*run)(); }};
}

class WatchGrowth : public ::testing::TestWithParam<Path> {
 protected:
  static void Sweep(bool deletes) {
    constexpr size_t kKeys = 5000;
    constexpr size_t kManyTriples = 1500;
    constexpr int64_t kMaxGrowth = 15;  // for ten times the keys; buffers grow in steps
    constexpr int64_t kMaxTripleBytes = 6 << 10;
    std::vector<Cost> large;
    for (const size_t triples : {size_t{1}, kManyTriples}) {
      SCOPED_TRACE(fmt::format("{} watchers", 1 + (3 * triples)));
      const Cost small = GetParam().run({.keys = kKeys, .triples = triples, .deletes = deletes});
      large.push_back(GetParam().run({.keys = 10 * kKeys, .triples = triples, .deletes = deletes}));
      fmt::print("{} watchers: work {} and {} MiB, memory {} and {} MiB\n", 1 + (3 * triples),
                 small.work_bytes >> 20, large.back().work_bytes >> 20, small.memory_bytes >> 20,
                 large.back().memory_bytes >> 20);
      EXPECT_LE(large.back().work_bytes, kMaxGrowth * small.work_bytes);
      EXPECT_LE(large.back().memory_bytes, kMaxGrowth * small.memory_bytes);
    }
    // The other watchers get a thirtieth of the events, and must not multiply the cost.
    EXPECT_LE(large[1].work_bytes, large[0].work_bytes / 2 * 3);
    EXPECT_LE(large[1].memory_bytes,
              (large[0].memory_bytes / 2 * 3) + (kMaxTripleBytes * int64_t{kManyTriples}));
  }
};

TEST_P(WatchGrowth, ADeleteCostsInProportionToItsSize) { Sweep(/*deletes=*/true); }
TEST_P(WatchGrowth, UnorderedPutsCostInProportionToTheirSize) { Sweep(/*deletes=*/false); }

TEST(WatchMemory, AWebSocketNeedsNoWholeMessageInMemory) {
  const Load load{.keys = 30'000, .triples = 1, .deletes = true};
  EXPECT_LT(NetworkPath(load).WebSocket().memory_bytes, NetworkPath(load).Json().memory_bytes / 2);
}

INSTANTIATE_TEST_SUITE_P(
    EveryPath, WatchGrowth,
    ::testing::Values(PathOf("Live", &StorePath::Live), PathOf("FromThePast", &StorePath::FromThePast),
                      PathOf("Behind", &StorePath::Behind),
                      PathOf("AcrossACompaction", &StorePath::AcrossACompaction),
                      PathOf("AfterASnapshot", &StorePath::AfterASnapshot),
                      PathOf("Grpc", &NetworkPath::Grpc), PathOf("Fragments", &NetworkPath::Fragments),
                      PathOf("Json", &NetworkPath::Json), PathOf("WebSocket", &NetworkPath::WebSocket),
                      PathOf("GrpcProxy", &NetworkPath::GrpcProxy)),
    [](const ::testing::TestParamInfo<Path>& path) { return path.param.name; });

}  // namespace
}  // namespace kvorum
