// Keeps a copy of all keys under "config/", and prints the changes. The program reads once and then watches
// from the next revision, so no change is missed. If that revision is compacted, the program starts over.

#include <iostream>
#include <map>

#include "absl/synchronization/notification.h"
#include "kvorum/client.h"

int main(int argc, char** argv) {
  const auto client = kvorum::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:2379"}});
  if (!client.ok()) return 1;
  const kvorum::KeyRange keys = kvorum::KeyRange::Prefix("config/");

  for (bool stopped = false; !stopped;) {
    const auto all = (*client)->Get(keys).Wait();
    if (!all.ok()) {
      std::cerr << all.status() << '\n';
      return 1;
    }
    std::map<std::string, std::string> config;
    for (const kvorum::KeyValue& pair : all->pairs) config[pair.key] = pair.value;
    std::cout << config.size() << " keys" << std::endl;

    absl::Notification ended;
    const auto on_change = [&](absl::StatusOr<kvorum::WatchBatch> batch) {
      if (!batch.ok()) {  // the last call: the revision was compacted, or we may not read any more
        stopped = !absl::IsOutOfRange(batch.status());
        return ended.Notify();
      }
      for (const kvorum::Event& event : batch->events) {
        if (event.type == kvorum::Event::Type::kPut) {
          config[event.pair.key] = event.pair.value;
        } else {
          config.erase(event.pair.key);
        }
        std::cout << event.pair.key << " = " << event.pair.value << std::endl;
        if (event.pair.key == "config/stop") {
          stopped = true;
          if (!ended.HasBeenNotified()) ended.Notify();
        }
      }
    };
    const kvorum::Watch watch = (*client)->StartWatch(keys, on_change, {.start_revision = all->revision + 1});
    ended.WaitForNotification();
  }
}
