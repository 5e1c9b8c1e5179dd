#include "store/reads/usage.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <iterator>
#include <string_view>

#include "base/check.h"
#include "base/record_room.h"

namespace kvorum::reads {
namespace {

constexpr ptrdiff_t kLargestChildren = 100;

/// The position of the slash that ends the child that `key` belongs to; npos if the key is the child.
size_t EndOfChild(const UsageQuery& query, std::string_view key) {
  if (query.depth == 0) return key.find('/', query.prefix.size());
  // As in `kvorumctl ls`, the first slash of "/registry/" ends no level.
  size_t slash = key.find('/', std::max<size_t>(query.prefix.size(), 1));
  for (int64_t level = 1; level < query.depth && slash != std::string_view::npos; ++level)
    slash = key.find('/', slash + 1);
  return slash;
}

void AddTo(Size& size, const UsageQuery& query, const mvcc::RevisionSize& record) {
  size.keys += record.is_live ? 1 : 0;
  (record.is_live ? size.bytes : size.history_bytes) += record.plain_bytes;
  (record.is_live ? size.stored_bytes : size.stored_history_bytes) +=
      RoomFor(query.hides_compression ? record.plain_bytes : record.stored_bytes);
}

}  // namespace

void Usage::Add(const UsageQuery& query, const mvcc::RevisionSize& record) {
  KVORUM_CHECK(query.depth >= 0 && record.key.starts_with(query.prefix));
  AddTo(all, query, record);
  const size_t slash = EndOfChild(query, record.key);
  const bool is_key = slash == std::string_view::npos;
  if (is_key && query.depth == 0) return;
  const std::string_view name = is_key ? record.key : record.key.substr(0, slash + 1);
  if (children.empty() || children.back().name != name)
    children.push_back({.name = std::string(name), .is_key = is_key});
  AddTo(children.back(), query, record);
}

void Usage::KeepLargest(UsageQuery::Order order) {
  if (std::ssize(children) <= kLargestChildren + 2) return;
  const auto amount = [order](const Size& size) {
    if (order == UsageQuery::Order::kBytes) return size.bytes + size.history_bytes;
    return order == UsageQuery::Order::kStoredBytes ? size.stored_bytes : size.stored_history_bytes;
  };
  const auto kept_end = children.begin() + 1 + kLargestChildren;
  std::ranges::nth_element(children.begin() + 1, kept_end, children.end() - 1, std::greater(), amount);
  children.erase(kept_end, children.end() - 1);
}

}  // namespace kvorum::reads
