// Writes many keys as fast as the cluster accepts them, with a bounded number of requests in flight.

#include <atomic>
#include <iostream>
#include <semaphore>

#include "kvorum/client.h"

int main(int argc, char** argv) {
  constexpr int kKeys = 10'000;
  constexpr int kMaxInFlight = 64;
  const auto client = kvorum::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:2379"}});
  if (!client.ok()) return 1;
  std::counting_semaphore<kMaxInFlight> slots(kMaxInFlight);
  std::atomic<int> failed{0};
  for (int i = 0; i < kKeys; ++i) {
    slots.acquire();
    (*client)
        ->Put("load/" + std::to_string(i), "value")
        .Then([&](const absl::StatusOr<kvorum::PutResult>& put) {
          if (!put.ok()) ++failed;
          slots.release();
        });
  }
  for (int i = 0; i < kMaxInFlight; ++i) slots.acquire();  // waits for the last requests
  std::cout << kKeys - failed << " keys written\n";
}
