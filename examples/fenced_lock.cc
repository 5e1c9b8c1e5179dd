// A process may pause, lose its lock, and then write. Each write must therefore prove that the lock is still
// held: with a condition in the cluster, or with a fencing token in other systems.

#include <iostream>

#include "kvorum/lock.h"

int main(int argc, char** argv) {
  const auto client = kvorum::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:2379"}});
  if (!client.ok()) return 1;
  const auto lock = kvorum::Lock::Acquire(**client, "reports", std::chrono::seconds(10)).Wait();
  if (!lock.ok()) {
    std::cerr << lock.status() << '\n';
    return 1;
  }
  const auto written =
      (*client)
          ->Txn({.when = {lock->IsHeld()}, .then = {kvorum::Op::Put("report", "done")}, .otherwise = {}})
          .Wait();
  if (!written.ok()) return 1;
  std::cout << (written->succeeded ? "written" : "too late") << '\n';
  // An external system should reject any token below the highest one seen so far.
  std::cout << "token " << (lock->fencing_token() > 0 ? "given" : "missing") << '\n';
}
