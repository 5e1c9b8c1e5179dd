// Increments a shared counter with compare-and-swap: if another client wrote first, reads again.

#include <iostream>

#include "kvorum/client.h"

int main(int argc, char** argv) {
  const auto client = kvorum::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:2379"}});
  if (!client.ok()) return 1;
  while (true) {
    const auto read = (*client)->Get("visitors").Wait();
    if (!read.ok()) return 1;
    const kvorum::KeyValue* pair = read->first();
    const int64_t revision = pair == nullptr ? 0 : pair->mod_revision;  // 0: there is none
    const std::string next = std::to_string(pair == nullptr ? 1 : std::stol(pair->value) + 1);
    const auto written = (*client)
                             ->Txn({.when = {kvorum::ModRevision("visitors") == revision},
                                    .then = {kvorum::Op::Put("visitors", next)},
                                    .otherwise = {}})
                             .Wait();
    if (!written.ok()) {
      std::cerr << written.status() << '\n';
      return 1;
    }
    if (written->succeeded) {
      std::cout << "visitor " << next << '\n';
      return 0;
    }
  }
}
