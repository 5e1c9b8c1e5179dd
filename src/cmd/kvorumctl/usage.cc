#include "cmd/kvorumctl/usage.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "base/status.h"

namespace kvorum::ctl {
namespace {

using kvorumpb::PrefixUsage;
using kvorumpb::UsageRequest;

/// A page has no more than this many of its largest children, so a longer list could have gaps.
constexpr size_t kLargestChildren = 100;

/// `Part` is a PrefixUsage or a UsageResponse.
template <typename Part>
void AddTo(PrefixUsage& sum, const Part& part, int64_t sign = 1) {
  sum.set_keys(sum.keys() + (sign * part.keys()));
  sum.set_bytes(sum.bytes() + (sign * part.bytes()));
  sum.set_stored_bytes(sum.stored_bytes() + (sign * part.stored_bytes()));
  sum.set_history_bytes(sum.history_bytes() + (sign * part.history_bytes()));
  sum.set_stored_history_bytes(sum.stored_history_bytes() + (sign * part.stored_history_bytes()));
}

void KeepLargest(std::vector<PrefixUsage>& children, UsageRequest::Order order) {
  std::ranges::sort(children, [order](const PrefixUsage& a, const PrefixUsage& b) {
    const int64_t difference = AmountOf(a, order) - AmountOf(b, order);
    return difference != 0 ? difference > 0 : a.name() < b.name();
  });
  children.resize(std::min(children.size(), kLargestChildren));
}

}  // namespace

absl::StatusOr<Usage> MeasureUsage(cli::Connection& connection, UsageRequest request) {
  Usage usage;
  usage.total.set_name(request.prefix());
  std::optional<PrefixUsage> last;  // the next page may continue this child
  for (bool has_more = true; has_more;) {
    KVORUM_ASSIGN_OR_RETURN(const auto page, connection.CallRaw<kvorumpb::UsageResponse>(
                                                 "/kvorumpb.Console/Usage", request, client::Retry::kYes));
    AddTo(usage.total, page);
    for (const PrefixUsage& child : page.prefixes()) {
      if (last && last->name() == child.name()) {
        AddTo(*last, child);
        continue;
      }
      if (last) usage.largest.push_back(*std::move(last));
      last = child;
    }
    has_more = !page.next().empty();
    if (!has_more && last) usage.largest.push_back(*last);
    KeepLargest(usage.largest, request.order());
    request.set_from(page.next());
    request.set_from_revision(page.next_revision());
  }
  return usage;
}

int64_t AmountOf(const PrefixUsage& usage, UsageRequest::Order order) {
  if (order == UsageRequest::BYTES) return usage.bytes() + usage.history_bytes();
  return order == UsageRequest::STORED_BYTES ? usage.stored_bytes() : usage.stored_history_bytes();
}

PrefixUsage RestOf(const Usage& usage) {
  PrefixUsage rest = usage.total;
  for (const PrefixUsage& child : usage.largest) AddTo(rest, child, -1);
  return rest;
}

}  // namespace kvorum::ctl
