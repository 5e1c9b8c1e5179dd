#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace kvorum::bench {

/// The command line: a mode, then `--name=value` each.
struct Options {
  std::string mode;
  std::vector<std::string> targets = {"127.0.0.1:2379"};  ///< connections are spread over them
  std::string workload = "get";  ///< of mode run: get, get-linearizable, put, mix, txn, list, page
  uint64_t connections = 16;
  uint64_t streams = 8;  ///< requests under way on each connection
  double seconds = 5;
  uint64_t keys = 10'000;
  uint64_t key_bytes = 32;
  uint64_t value_bytes = 256;
  uint64_t watchers = 10'000;
  uint64_t watch_streams = 100;
  uint64_t events = 100;
  uint64_t leases = 100'000;
  uint64_t rate = 0;     ///< requests a second over all connections; 0: as fast as answers come
  uint64_t writes = 0;   ///< of mode kubernetes: how many records come first; 0: all
  uint64_t lists = 0;    ///< of mode kubernetes: 1 only lists after these
  uint64_t prev_kv = 1;  ///< of mode kubernetes: whether watchers ask for previous values
  std::string corpus;    ///< of mode kubernetes: the file that kubernetes_corpus.py makes
  std::string cacert;    ///< the authority of servers that speak TLS; empty: no TLS
  std::string token;     ///< of a login, sent with each call of mode run; empty: none
  std::string
      log;  ///< of modes nothing and replicate: where writes go before they are answered; empty: nowhere
};

/// Errors end the process with a line that names the option.
Options ParseOptions(int argc, char** argv);

}  // namespace kvorum::bench
