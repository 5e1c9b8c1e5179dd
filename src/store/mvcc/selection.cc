#include "store/mvcc/selection.h"

#include <algorithm>
#include <string>

#include "base/status.h"
#include "store/mvcc/record_format.h"

namespace kvorum::mvcc {
namespace {

/// Candidates beyond the limit that may collect between two sorts.
constexpr size_t kSpareCandidates = 64;

/// The user's value in a record. If the record is compressed, the value is in `buffer`. Errors: NotFound.
absl::StatusOr<std::string_view> ValueAt(backend::ReadView& view, Revision revision, std::string& buffer) {
  const RevisionKey key(revision);
  KVORUM_ASSIGN_OR_RETURN(const auto located, view.Locate(backend::Bucket::kKey, key.view()));
  if (!located) return absl::NotFoundError("the record is missing");
  std::string_view record = located->value;
  if (!located->checked) {
    KVORUM_RETURN_IF_ERROR(view.Check(backend::Bucket::kKey, key.view(), record));
    KVORUM_ASSIGN_OR_RETURN(record, view.Decompress(backend::Bucket::kKey, key.view(), record, buffer));
  }
  return ParseRecord(record).value_or(Record()).value;
}

/// Keeps only the beginnings of compressed values, and reads two values again if their beginnings are equal.
class ValueOrder {
 public:
  struct Item {
    std::string_view beginning;
    uint32_t position;
    bool is_whole;
  };

  ValueOrder(backend::ReadView* view, const std::vector<Revision>* revisions)
      : view_(*view), revisions_(*revisions) {}

  /// The item may be valid only until the next call, unless it is passed to Keep.
  Item ItemAt(uint32_t position) {
    current_.clear();
    return {.beginning = Read(position, current_), .position = position, .is_whole = true};
  }

  /// REQUIRES: `item` is the last result of ItemAt
  Item Keep(const Item& item) {
    if (current_.empty()) return item;
    const std::string_view beginning = item.beginning.substr(0, kValueSortBytes / revisions_.size());
    return {.beginning = view_.Keep(std::string(beginning)),
            .position = item.position,
            .is_whole = beginning.size() == item.beginning.size()};
  }

  int Compare(const Item& a, const Item& b) {
    if (a.is_whole && b.is_whole) return a.beginning.compare(b.beginning);
    const size_t common = std::min(a.beginning.size(), b.beginning.size());
    const int order = a.beginning.substr(0, common).compare(b.beginning.substr(0, common));
    return order != 0 ? order : Read(a.position, left_).compare(Read(b.position, right_));
  }

  const absl::Status& status() const { return status_; }

 private:
  std::string_view Read(uint32_t position, std::string& buffer) {
    const absl::StatusOr<std::string_view> value = ValueAt(view_, revisions_[position], buffer);
    status_.Update(value.status());
    return value.value_or("");
  }

  backend::ReadView& view_;
  const std::vector<Revision>& revisions_;
  std::string current_;
  std::string left_;
  std::string right_;
  absl::Status status_;
};

}  // namespace

Selector::Selector(const Selection& selection, size_t keys, size_t limit)
    : selection_(selection),
      limit_(limit == 0 || selection.order == Selection::Order::kValue ? keys : std::min(limit, keys)) {
  candidates_.reserve(std::min(keys, limit_ + limit_ / 2 + kSpareCandidates));
}

void Selector::Add(Revision revision, absl::FunctionRef<KeyHistory::Life()> life_of) {
  using Order = Selection::Order;
  if (!selection_.mod_revision.Contains(revision.main)) return;
  const Order order = selection_.order;
  int64_t rank = 0;
  if (order == Order::kKey) rank = added_++;
  if (order == Order::kMod) rank = revision.main;
  if (order == Order::kVersion || order == Order::kCreate ||
      selection_.create_revision != Selection::Bounds()) {
    const KeyHistory::Life life = life_of();
    if (!selection_.create_revision.Contains(life.created)) return;
    if (order == Order::kVersion) rank = life.version;
    if (order == Order::kCreate) rank = life.created;
  }
  if (candidates_.size() == candidates_.capacity()) KeepBest();
  candidates_.push_back({.rank = selection_.is_descending ? -rank : rank, .revision = revision});
}

void Selector::KeepBest() {
  if (!std::ranges::is_sorted(candidates_, {}, &Candidate::rank))
    std::ranges::stable_sort(candidates_, {}, &Candidate::rank);
  candidates_.resize(std::min(candidates_.size(), limit_));
}

std::vector<Revision> Selector::Take() {
  KeepBest();
  std::vector<Revision> revisions(candidates_.size());
  std::ranges::transform(candidates_, revisions.begin(), &Candidate::revision);
  return revisions;
}

absl::StatusOr<bool> SortByValue(backend::ReadView& view, bool is_descending, size_t limit,
                                 std::vector<Revision>* revisions) {
  ValueOrder values(&view, revisions);
  const auto precedes = [&](const ValueOrder::Item& a, const ValueOrder::Item& b) {
    const int order = values.status().ok() ? values.Compare(a, b) : 0;
    return order == 0 ? a.position < b.position : (order < 0) != is_descending;
  };
  // A heap stays within its range even if a failed read changes the order.
  const size_t kept = limit == 0 ? revisions->size() : std::min(limit, revisions->size());
  std::vector<ValueOrder::Item> items;
  items.reserve(kept);
  for (uint32_t i = 0; i < revisions->size() && values.status().ok(); ++i) {
    const ValueOrder::Item item = values.ItemAt(i);
    if (items.size() == kept) {
      if (!precedes(item, items.front())) continue;
      std::ranges::pop_heap(items, precedes);
      items.pop_back();
    }
    items.push_back(values.Keep(item));
    std::ranges::push_heap(items, precedes);
  }
  std::ranges::sort_heap(items, precedes);
  if (absl::IsNotFound(values.status())) return false;
  KVORUM_RETURN_IF_ERROR(values.status());
  std::vector<Revision> sorted(kept);
  for (size_t i = 0; i < kept; ++i) sorted[i] = (*revisions)[items[i].position];
  *revisions = std::move(sorted);
  return true;
}

}  // namespace kvorum::mvcc
