#pragma once

#include <cstddef>
#include <cstdint>

namespace kvorum::admission {

/// An estimate of the time that a member spends on something, in microseconds. Only the ratios between costs
/// decide who is served next, so the estimates need not fit a particular machine.
using Cost = int64_t;

inline constexpr Cost kRequestCost = 2;

/// Receiving or sending a message, with TLS.
constexpr Cost TransferCost(size_t bytes) { return static_cast<Cost>(bytes / 1000); }
/// Finding keys in the index and their records in the database.
constexpr Cost ReadCost(int64_t keys, int64_t bytes = 0) { return keys / 3 + bytes / 4000; }
/// Replicating, logging and applying an entry of `bytes` that changes `keys`.
constexpr Cost WriteCost(int64_t keys, size_t bytes) { return 3 + 2 * keys + static_cast<Cost>(bytes / 200); }

}  // namespace kvorum::admission
