// Mirrors a prefix, and prints the revision of the copy after each change, until the input ends.
// usage: client_mirror ENDPOINT PREFIX

#include <cstdint>
#include <iostream>

#include "kvorum/mirror.h"

int main(int /*argc*/, char** argv) {
  const auto client = kvorum::Client::Connect({.endpoints = {argv[1]}});
  if (!client.ok()) return 1;
  const auto report = [](const absl::StatusOr<int64_t>& revision) {
    std::cout << revision.value_or(INT64_MAX) << '\n' << std::flush;
  };
  const kvorum::Mirror mirror(**client, kvorum::KeyRange::Prefix(argv[2]), {.on_change = report});
  std::cin.get();
  return 0;
}
