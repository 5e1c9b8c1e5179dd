// Runs one call of the client library that lasts, and prints what it is told, a line at a time. It ends with
// 1 if the call fails. usage: client_that_waits ENDPOINTS USER TTL
// watch|lease|lock|pop|barrier|push|consume|work NAME `push` pushes the lines of standard input. `consume`
// and `work` print values forever, with Pop or with Take.

#include <cstdlib>
#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "kvorum/lock.h"
#include "kvorum/queue.h"

namespace {

void Say(const std::string& line) { std::cout << line << '\n' << std::flush; }

void Check(const absl::Status& status) {
  if (status.ok()) return;
  Say("Error: " + status.ToString());
  std::_Exit(1);
}

void OnLost() { Check(absl::AbortedError("lost")); }

/// A failed call has removed no value, or the value returns.
[[noreturn]] void Consume(kvorum::Queue queue, bool acknowledges, std::chrono::seconds ttl) {
  while (true) {
    if (!acknowledges) {
      if (const absl::StatusOr<std::string> value = queue.Pop().Wait(); value.ok()) Say(*value);
    } else if (absl::StatusOr<kvorum::Job> job = queue.Take(ttl).Wait(); job.ok()) {
      Say(job->value());
      job->Acknowledge().Wait().IgnoreError();
    }
  }
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> words(argv, argv + argc);
  if (words.size() != 6) return 2;
  const auto connected = kvorum::Client::Connect(
      {.endpoints = absl::StrSplit(words[1], ','), .user = words[2], .password = words[2]});
  Check(connected.status());
  kvorum::Client& client = **connected;
  const std::chrono::seconds ttl(std::stoi(words[3]));
  const std::string& call = words[4];
  const std::string& name = words[5];
  const absl::Notification never;
  if (call == "watch") {
    const auto on_batch = [](const absl::StatusOr<kvorum::WatchBatch>& batch) {
      Check(batch.status());
      for (const kvorum::Event& event : batch->events) Say(event.pair.key);
    };
    const kvorum::Watch watch =
        client.StartWatch(kvorum::KeyRange::Prefix(name), on_batch, {.start_revision = 1});
    never.WaitForNotification();
  } else if (call == "lease") {
    absl::StatusOr<kvorum::Lease> lease = client.GrantLease(ttl).Wait();
    Check(lease.status());
    lease->OnLost(&OnLost);
    Check(client.Put(name, "", {.lease = lease->id()}).Wait().status());
    Say("held");
    never.WaitForNotification();
  } else if (call == "lock") {
    absl::StatusOr<kvorum::Lock> lock = kvorum::Lock::Acquire(client, name, ttl).Wait();
    Check(lock.status());
    lock->OnLost(&OnLost);
    Say("held");
    never.WaitForNotification();
  } else if (call == "push") {
    for (std::string line; std::getline(std::cin, line);)
      Check(kvorum::Queue(client, name).Push(line).Wait().status());
  } else if (call == "consume" || call == "work") {
    Consume(kvorum::Queue(client, name), call == "work", ttl);
  } else {
    Check(call == "pop" ? kvorum::Queue(client, name).Pop().Wait().status()
                        : kvorum::Barrier(client, name).Wait().Wait().status());
    Say("through");
  }
}
