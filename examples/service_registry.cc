// Registers an instance of a service. The key has a lease, which ends with the process.

#include <unistd.h>

#include <iostream>

#include "kvorum/client.h"

int main(int argc, char** argv) {
  const auto client = kvorum::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:2379"}});
  if (!client.ok()) return 1;
  auto lease = (*client)->GrantLease(std::chrono::seconds(10)).Wait();
  if (!lease.ok()) {
    std::cerr << lease.status() << '\n';
    return 1;
  }
  const std::string key = "services/web/" + std::to_string(getpid());
  const auto put = (*client)->Put(key, "10.0.0.1:8080", {.lease = lease->id()}).Wait();
  if (!put.ok()) return 1;

  const auto instances = (*client)->Get(kvorum::KeyRange::Prefix("services/web/")).Wait();
  if (!instances.ok()) return 1;
  for (const kvorum::KeyValue& instance : instances->pairs)
    std::cout << "instance at " << instance.value << '\n';
}
