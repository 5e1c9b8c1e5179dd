// Uses a cluster by the client library until standard input says "end", while somebody breaks the members,
// and then checks what was promised. usage: client_under_faults ENDPOINT…
//
// - A write that was acknowledged is told by a watch once, in order; one that "did not happen", never.
// - A lease that is kept lives on, and its key with it.

#include <atomic>
#include <iostream>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "kvorum/client.h"

namespace {

enum class Fate : uint8_t { kDone, kNotDone, kUnknown };

/// What a watch of "w/" has told.
struct Seen {
  absl::Mutex mutex;
  std::map<std::string, int> times;
  int64_t last_revision = 0;
  std::string error;
  absl::Notification end;

  void Take(const absl::StatusOr<kvorum::WatchBatch>& batch) {
    const absl::MutexLock lock(&mutex);
    if (!batch.ok()) {
      error = "the watch ended: " + batch.status().ToString();
      return;
    }
    for (const kvorum::Event& event : batch->events) {
      if (event.pair.mod_revision <= last_revision) error = "events came twice, or out of order";
      last_revision = event.pair.mod_revision;
      ++times[event.pair.key];
      if (event.pair.key == "w/end") end.Notify();
    }
  }
};

int Fail(const std::string& text) {
  std::cout << text << '\n';
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
  kvorum::ClientOptions options;
  options.endpoints.assign(argv + 1, argv + argc);
  options.timeout = std::chrono::seconds(2);
  options.keepalive_time = std::chrono::seconds(1);  // a cut network is soon found out
  options.keepalive_timeout = std::chrono::seconds(1);
  const auto connected = kvorum::Client::Connect(options);
  if (!connected.ok()) return Fail(connected.status().ToString());
  kvorum::Client& client = **connected;

  Seen seen;
  const auto begin = client.Get("w/").Wait();
  if (!begin.ok()) return Fail(begin.status().ToString());
  const kvorum::Watch watch =
      client.StartWatch(kvorum::KeyRange::Prefix("w/"), [&](const auto& batch) { seen.Take(batch); },
                        {.start_revision = begin->revision + 1});
  auto lease = client.GrantLease(std::chrono::seconds(60)).Wait();
  if (!lease.ok()) return Fail(lease.status().ToString());
  if (!client.Put("alive", "", {.lease = lease->id()}).Wait().ok()) return Fail("no key with a lease");

  std::vector<Fate> fates;
  std::atomic<bool> over{false};
  std::thread writer([&] {
    while (!over) {
      const auto put = client.Put("w/" + std::to_string(fates.size()), "x").Wait();
      const bool unknown = !put.ok() && kvorum::MayHaveHappened(put.status());
      fates.push_back(put.ok() ? Fate::kDone : unknown ? Fate::kUnknown : Fate::kNotDone);
    }
  });
  std::cout << "ready" << std::endl;
  for (std::string line; std::getline(std::cin, line) && line != "end";) {
  }
  over = true;
  writer.join();
  while (!client.Put("w/end", "").Wait().ok()) {
  }
  seen.end.WaitForNotification();

  const absl::MutexLock lock(&seen.mutex);
  if (!seen.error.empty()) return Fail(seen.error);
  int done = 0;
  for (size_t i = 0; i < fates.size(); ++i) {
    const int times = seen.times["w/" + std::to_string(i)];
    if (fates[i] == Fate::kDone && times != 1) return Fail("an acknowledged write was not told once");
    if (fates[i] == Fate::kNotDone && times != 0) return Fail("a write happened that was said not to");
    if (fates[i] == Fate::kDone) ++done;
  }
  const auto alive = client.Get("alive").Wait();
  if (!lease->alive() || !alive.ok() || alive->first() == nullptr) return Fail("the lease ended");
  std::cout << done << " of " << fates.size() << " writes were acknowledged\n";
  return done > 0 ? 0 : 1;
}
