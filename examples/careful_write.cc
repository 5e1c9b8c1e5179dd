// If the connection breaks during a write, the outcome is unknown. A condition makes the retry safe.

#include <iostream>

#include "kvorum/client.h"

/// Places the order at most once, however many attempts fail.
absl::Status PlaceOrder(kvorum::Client& client, const std::string& key, const std::string& order) {
  for (int attempt = 0; attempt < 10; ++attempt) {
    const auto placed = client
                            .Txn({.when = {kvorum::Version(key) == 0},  // there is no such order yet
                                  .then = {kvorum::Op::Put(key, order)},
                                  .otherwise = {kvorum::Op::Get(key)}})
                            .Wait();
    if (placed.ok()) return absl::OkStatus();  // now, or by an attempt whose answer was lost
    if (!kvorum::MayHaveHappened(placed.status())) return placed.status();
  }
  return absl::UnavailableError("the cluster does not answer");
}

int main(int argc, char** argv) {
  const auto client = kvorum::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:2379"}});
  if (!client.ok()) return 1;
  const absl::Status placed = PlaceOrder(**client, "orders/1", "three apples");
  std::cout << (placed.ok() ? "ordered" : "not ordered") << '\n';
}
