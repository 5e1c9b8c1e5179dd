#pragma once

#include <chrono>

namespace kvorum::http {

/// A silent TCP connection is probed at this interval. A machine that has lost power and rebooted resets the
/// connection at the next probe. Nothing else may end a wait for that machine, such as a leader's wait for
/// the response to a snapshot.
inline constexpr std::chrono::seconds kKeepaliveInterval(15);
/// After so many unanswered probes, and one more interval, the connection fails.
inline constexpr int kKeepaliveProbes = 3;

}  // namespace kvorum::http
