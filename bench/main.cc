#include <sys/prctl.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <thread>
#include <utility>

#include "kubernetes_load.h"
#include "load.h"
#include "net/http/io/system_loop.h"
#include "nothing_server.h"
#include "options.h"
#include "replicate.h"
#include "waiter_bench.h"
#include "watch_bench.h"

namespace kvorum::bench {
namespace {

/// Puts every key once.
void Fill(http::Loop& loop, Options options) {
  options.seconds = 0;
  uint64_t next = 0;
  PrintResult("fill", RunLoad(loop, options, [&]() -> Call {
                if (next == options.keys) return {};
                const uint64_t n = next++;
                return PutCall(KeyOf(options, n), ValueOf(options, n));
              }));
}

/// As mode run. Says "ready" when it begins, and goes on until its input ends.
void HoldLoad(http::Loop& loop, Options options) {
  options.seconds = 0;
  std::atomic<bool> ended = false;
  const std::jthread input([&ended] {
    while (std::getchar() != EOF) {
    }
    ended = true;
  });
  Random random(SystemEntropy());
  bool begun = false;
  PrintResult(options.workload, RunLoad(loop, options, [&]() -> Call {
                if (!std::exchange(begun, true)) {
                  std::printf("ready\n");
                  std::fflush(stdout);
                }
                return ended ? Call{} : NextCall(options, random);
              }));
}

int Main(int argc, char** argv) {
  const Options options = ParseOptions(argc, argv);
  if (options.mode == "replicate") {  // forks, so before there are threads
    Replicate(options);
    return 0;
  }
  http::SystemLoop loop("bench");
  // Requests at a given rate leave on time, not up to 50 µs late.
  RunOn(loop, [] { prctl(PR_SET_TIMERSLACK, 1); });
  if (options.mode == "fill") {
    Fill(loop, options);
  } else if (options.mode == "run") {
    Random random(SystemEntropy());
    PrintResult(options.workload, RunLoad(loop, options, [&] { return NextCall(options, random); }));
  } else if (options.mode == "hold-load") {
    HoldLoad(loop, options);
  } else if (options.mode == "kubernetes") {
    LoadLikeKubernetes(loop, options);
  } else if (options.mode == "watch-fanout") {
    WatchFanout(loop, options);
  } else if (options.mode == "watch-keys") {
    WatchKeys(loop, options);
  } else if (options.mode == "hold-watchers") {
    HoldWatchers(loop, options);
  } else if (options.mode == "hold-leases") {
    HoldLeases(loop, options);
  } else if (options.mode == "v2-wake") {
    WakeWaiters(options);
  } else if (options.mode == "v2-hold") {
    HoldWaiters(options);
  } else if (options.mode == "nothing") {
    ServeNothing(options);
  } else {
    std::fprintf(stderr, "kvorum-bench: unknown mode %s\n", options.mode.c_str());
    return 1;
  }
  std::fflush(stdout);
  // Connections may still be closing; nothing is left to be said about them.
  std::_Exit(0);
}

}  // namespace
}  // namespace kvorum::bench

int main(int argc, char** argv) { return kvorum::bench::Main(argc, argv); }
