// Waits to become the leader, works, and resigns. Start several copies of this program.

#include <unistd.h>

#include <iostream>

#include "kvorum/lock.h"

int main(int argc, char** argv) {
  const auto client = kvorum::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:2379"}});
  if (!client.ok()) return 1;
  const std::string name = "process " + std::to_string(getpid());
  auto leadership = kvorum::Lock::Acquire(**client, "scheduler", std::chrono::seconds(10), name).Wait();
  if (!leadership.ok()) {
    std::cerr << leadership.status() << '\n';
    return 1;
  }
  leadership->OnLost([] { std::cerr << "somebody else may lead now: stop working\n"; });
  const auto leader = kvorum::LeaderOf(**client, "scheduler").Wait();
  if (!leader.ok()) return 1;
  std::cout << leader->value << " leads\n";
}
