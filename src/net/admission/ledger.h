#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "net/admission/cost.h"

namespace kvorum::admission {

struct Usage {
  int64_t requests = 0;
  Cost cost = 0;
  int64_t written_bytes = 0;  ///< to the Raft log
  int64_t sent_bytes = 0;
  int64_t delayed = 0;  ///< requests that waited for their turn
  int64_t refused = 0;  ///< for lack of memory or time, or by a quota

  Usage& operator+=(const Usage& other);
};

/// The group of keys that `key` is counted in: its first two path segments, as in "/registry/pods/". A key
/// without a separator is cut before its trailing digits.
std::string_view PrefixOf(std::string_view key);

/// Recent usage by name. When there are more than kMaxRows names, the lighter half is forgotten. Not
/// thread-safe.
class Ledger {
 public:
  static constexpr size_t kMaxRows = 512;
  /// A report covers between one and two of these.
  static constexpr std::chrono::seconds kPeriod{10};

  struct Row {
    std::string name;
    Usage recent;
    int64_t total_written_bytes = 0;
    std::string prefix;  ///< the prefix that causes most of the cost, if any does
    std::string remote;  ///< the last address
  };
  struct Report {
    std::chrono::nanoseconds span{0};  ///< of Row::recent
    std::vector<Row> rows;             ///< the highest recent cost first
  };

  explicit Ledger(MonotonicTime now) : begin_(now), period_begin_(now) {}

  void Add(std::string_view name, const Usage& usage, std::string_view prefix, std::string_view remote,
           MonotonicTime now);
  Report Read(MonotonicTime now);

 private:
  struct Entry {
    Usage current;
    Usage previous;
    int64_t total_written_bytes = 0;
    std::string prefix;
    Cost prefix_lead = 0;  // in a majority vote, weighted by cost
    std::string remote;

    Cost Weight() const;
  };

  void Advance(MonotonicTime now);
  void ForgetLighterHalf();

  MonotonicTime begin_;  // of the previous period
  MonotonicTime period_begin_;
  std::map<std::string, Entry, std::less<>> entries_;
};

}  // namespace kvorum::admission
