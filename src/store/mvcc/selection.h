#pragma once

#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "store/backend/backend.h"
#include "store/mvcc/key_history.h"
#include "store/mvcc/types.h"

namespace kvorum::mvcc {

/// Which keys of a range a read returns, and in which order. Keys that compare equal stay in key order.
struct Selection {
  enum class Order : uint8_t { kKey, kVersion, kCreate, kMod, kValue };
  /// Inclusive; 0 is no bound.
  struct Bounds {
    int64_t min = 0;
    int64_t max = 0;

    bool Contains(int64_t revision) const {
      return (min == 0 || revision >= min) && (max == 0 || revision <= max);
    }
    bool operator==(const Bounds&) const = default;
  };

  Order order = Order::kKey;
  bool is_descending = false;
  Bounds mod_revision{};
  Bounds create_revision{};

  /// All keys, in ascending order.
  bool is_plain() const { return *this == Selection(); }
  bool operator==(const Selection&) const = default;
};

/// Filters, sorts and limits keys using only the index. With a limit, memory use is bounded.
class Selector {
 public:
  /// The maximum memory for each selected key.
  static constexpr int64_t kBytesPerKey = 64;

  /// Accepts up to `keys` keys. A `limit` of 0 means none. SortByValue sorts and limits an order by value.
  Selector(const Selection& selection, size_t keys, size_t limit);

  /// REQUIRES: keys ascend; `revision` is the key's at the revision that is read
  void Add(Revision revision, absl::FunctionRef<KeyHistory::Life()> life_of);
  std::vector<Revision> Take();

 private:
  struct Candidate {
    int64_t rank = 0;
    Revision revision;
  };
  void KeepBest();

  const Selection selection_;
  const size_t limit_;
  int64_t added_ = 0;
  std::vector<Candidate> candidates_;
};

/// The memory that SortByValue takes besides Selector::kBytesPerKey.
inline constexpr size_t kValueSortBytes = 16 << 20;

/// Sorts `revisions` by the values of their records, and keeps the first `limit`, or all for 0. Returns false
/// if a record is missing. Errors: DataLoss.
absl::StatusOr<bool> SortByValue(backend::ReadView& view, bool is_descending, size_t limit,
                                 std::vector<Revision>* revisions);

}  // namespace kvorum::mvcc
