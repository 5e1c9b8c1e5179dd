#pragma once

#include "net/http/io/loop.h"
#include "options.h"

namespace kvorum::bench {

/// What API servers ask of their store, one on each of --connections: guarded writes of --corpus, a watcher
/// with previous values for each resource, and progress requests.
///
/// Writes the first --writes records at full speed, prints its figures and "ready", and waits for a line of
/// input. Then goes on until the input ends, and prints figures again: at --rate, or else at full speed with
/// lists and compactions. Any error, and any event or key that is missing, ends the process with status 1.
[[noreturn]] void LoadLikeKubernetes(http::Loop& loop, const Options& options);

}  // namespace kvorum::bench
