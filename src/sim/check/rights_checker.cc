#include "sim/check/rights_checker.h"

#include <algorithm>
#include <limits>
#include <string_view>

#include "sim/check/describe.h"
#include "sim/check/kv_execute.h"
#include "sim/check/reports.h"

namespace kvorum::sim {
namespace {

using etcdserverpb::TxnRequest;
using Outcome = Operation::Outcome;

/// A permission that a request needs.
struct Need {
  bool write = false;
  std::string_view key;
  std::string_view range_end;
};
using Needs = std::vector<Need>;

void Add(const etcdserverpb::RangeRequest& range, Needs* needs) {
  needs->push_back({.write = false, .key = range.key(), .range_end = range.range_end()});
}
void Add(const etcdserverpb::PutRequest& put, Needs* needs) {
  needs->push_back({.write = true, .key = put.key(), .range_end = {}});
  if (put.prev_kv()) needs->push_back({.write = false, .key = put.key(), .range_end = {}});
}
void Add(const etcdserverpb::DeleteRangeRequest& remove, Needs* needs) {
  needs->push_back({.write = true, .key = remove.key(), .range_end = remove.range_end()});
  if (remove.prev_kv()) {
    needs->push_back({.write = false, .key = remove.key(), .range_end = remove.range_end()});
  }
}
void Add(const etcdserverpb::CompactionRequest&, Needs*) {}
void Add(const TxnRequest& txn, Needs* needs) {
  for (const etcdserverpb::Compare& compare : txn.compare()) {
    needs->push_back({.write = false, .key = compare.key(), .range_end = compare.range_end()});
  }
  for (const auto* ops : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *ops) {
      if (op.has_request_range()) Add(op.request_range(), needs);
      if (op.has_request_put()) Add(op.request_put(), needs);
      if (op.has_request_delete_range()) Add(op.request_delete_range(), needs);
      if (op.has_request_txn()) Add(op.request_txn(), needs);
    }
  }
}

int64_t RevisionOf(const Operation::Response& response) {
  return std::visit([](const auto& message) { return message.header().revision(); }, response);
}

/// A range of keys. With `open`, the range has no end.
struct Span {
  std::string begin;
  std::string end;  // exclusive
  bool open = false;
};
Span SpanOf(std::string_view key, std::string_view range_end) {
  if (range_end.empty()) return {.begin = std::string(key), .end = std::string(key) + '\0'};
  if (range_end == std::string_view("\0", 1)) return {.begin = std::string(key), .end = {}, .open = true};
  return {.begin = std::string(key), .end = std::string(range_end)};
}

/// Whether the union of the grants covers the range.
bool Covers(const std::vector<RightsAt::Grant>& grants, const Need& need) {
  const Span wanted = SpanOf(need.key, need.range_end);
  std::string at = wanted.begin;
  for (;;) {
    if (!wanted.open && at >= wanted.end) return true;
    std::string furthest = at;
    for (const RightsAt::Grant& grant : grants) {
      if (!(need.write ? grant.write : grant.read)) continue;
      const Span span = SpanOf(grant.key, grant.range_end);
      if (span.begin > at) continue;
      if (span.open) return true;
      furthest = std::max(furthest, span.end);
    }
    if (furthest == at) return false;
    at = std::move(furthest);
  }
}

bool Allows(const RightsAt& rights, const std::string& user, const Needs& needs) {
  if (!rights.enabled || needs.empty() || rights.roots.contains(user)) return true;
  const auto found = rights.users.find(user);
  if (found == rights.users.end()) return false;
  return std::ranges::all_of(needs, [&](const Need& need) { return Covers(found->second, need); });
}

class Checker {
 public:
  explicit Checker(const History& history) : history_(history) {}

  Violations Run() {
    for (size_t i = 0; i < history_.operations.size(); ++i) {
      const Operation& op = history_.operations[i];
      if (op.user.empty()) continue;
      Needs needs;
      std::visit([&needs](const auto& request) { Add(request, &needs); }, op.request);
      if (op.outcome == Outcome::kAnswered) CheckAnswer(i, needs);
      if (op.outcome == Outcome::kRefused && op.error == "auth: permission denied") CheckDenial(i, needs);
    }
    for (const Sighting& sighting : history_.sightings) CheckSighting(sighting);
    return reports_.Take();
  }

 private:
  /// The last revision of the store that was made under these rights, and perhaps under the next ones.
  int64_t LastRevision(size_t at) const {
    return at + 1 < history_.rights.size() ? history_.rights[at + 1].revision
                                           : std::numeric_limits<int64_t>::max();
  }

  void CheckAnswer(size_t i, const Needs& needs) {
    const Operation& op = history_.operations[i];
    const int64_t revision = RevisionOf(op.response);
    // A write creates a revision, so the permissions that allowed the write began at an earlier revision.
    const bool wrote = Wrote(op.response);
    for (size_t at = 0; at < history_.rights.size(); ++at) {
      const RightsAt& rights = history_.rights[at];
      const bool begun = wrote ? rights.revision < revision : rights.revision <= revision;
      if (begun && revision <= LastRevision(at) && Allows(rights, op.user, needs)) return;
    }
    reports_.Add("{} was answered to {}, who had no right to it at revision {}", Describe(history_, i),
                 op.user, revision);
  }

  void CheckDenial(size_t i, const Needs& needs) {
    const Operation& op = history_.operations[i];
    const bool ever = std::ranges::any_of(
        history_.rights, [&](const RightsAt& rights) { return !Allows(rights, op.user, needs); });
    if (!ever) reports_.Add("{} was denied to {}, who always might do it", Describe(history_, i), op.user);
  }

  void CheckSighting(const Sighting& sighting) {
    const Needs needs = {{.write = false, .key = sighting.key, .range_end = {}}};
    for (size_t at = history_.rights.size(); at-- > 0;) {
      if (LastRevision(at) < sighting.revision) break;
      if (Allows(history_.rights[at], sighting.user, needs)) return;
    }
    reports_.Add("a watch of {} at {:x} was sent {} of revision {}, when he might not read it any more",
                 sighting.user, sighting.member.value(), sighting.key, sighting.revision);
  }

  const History& history_;
  Reports reports_;
};

}  // namespace

Violations CheckRights(const History& history) {
  // Runs without users record no permissions.
  return history.rights.empty() ? Violations() : Checker(history).Run();
}

}  // namespace kvorum::sim
