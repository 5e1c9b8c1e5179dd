#include "node/recovery/etcd_check.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "fmt/format.h"

namespace kvorum::recovery {
namespace {

using health::EtcdCheck;
using health::MemberHealth;
using Kind = EtcdEvidence::Kind;
using Offset = EtcdEvidence::Offset;

/// A single scrape can pair the index with the revision of another moment.
constexpr int kScrapesForEquality = 2;
constexpr int kScrapesForDoubt = 3;

std::string Describe(std::string_view counter, const Offset& offset) {
  const bool is_higher = offset.min > 0;
  return fmt::format("the {} is {}{} {} than here", counter, offset.min == offset.max ? "" : "at least ",
                     is_higher ? offset.min : -offset.max, is_higher ? "higher" : "lower");
}

/// etcd read the counters of `scrape` after it had applied the index of `previous`, and before it could apply
/// an entry that the following linearizable read lacks. Both counters only grow.
EtcdEvidence Bracket(const Scrape& previous, const Scrape& scrape) {
  const auto offset = [&](int64_t health::Position::* counter) {
    Offset bounds{.min = scrape.etcd.*counter - scrape.own_afterwards.*counter};
    // A restart of etcd between the scrapes can lower the index.
    if (previous.own && previous.etcd.index <= scrape.etcd.index)
      bounds.max = scrape.etcd.*counter - (*previous.own).*counter;
    return bounds;
  };
  EtcdEvidence evidence{.revision = offset(&health::Position::revision),
                        .auth_revision = offset(&health::Position::auth_revision)};
  if (evidence.revision.may_be_zero() && evidence.auth_revision.may_be_zero()) return evidence;
  evidence.kind = Kind::kDifferent;
  evidence.detail = evidence.auth_revision.may_be_zero() ? Describe("revision", evidence.revision)
                                                         : Describe("auth revision", evidence.auth_revision);
  return evidence;
}

bool Agree(const EtcdEvidence& a, const EtcdEvidence& b) {
  const bool hashes_differ = a.hash && b.hash && a.hash->revision == b.hash->revision &&
                             a.hash->compact_revision == b.hash->compact_revision &&
                             a.hash->value != b.hash->value;
  return a.kind == Kind::kDifferent && b.kind == Kind::kDifferent && !hashes_differ &&
         a.revision.Overlaps(b.revision) && a.auth_revision.Overlaps(b.auth_revision);
}

struct Witness {
  const MemberHealth* member;
  EtcdEvidence evidence;

  std::string Describe() const {
    return fmt::format("on the etcd member {}, {}", member->label(),
                       evidence.detail.empty() ? "no comparison has ended yet" : evidence.detail);
  }
};

/// `differing` is one of the witnesses.
EtcdVerdict JudgeDifference(const health::ClusterHealth& health, const std::vector<Witness>& witnesses,
                            const Witness& differing) {
  for (const Witness& witness : witnesses) {
    std::vector<MemberId> agreeing;
    for (const Witness& other : witnesses) {
      if (other.member->votes() && Agree(witness.evidence, other.evidence))
        agreeing.push_back(other.member->id);
    }
    if (agreeing.size() >= health.quorum() && health.local.report.profile.affects_cluster())
      return {.check = EtcdCheck::kOutvoted, .detail = witness.Describe(), .majority = std::move(agreeing)};
  }
  return {.check = EtcdCheck::kDisputed, .detail = differing.Describe()};
}

}  // namespace

EtcdEvidence JudgeScrapes(std::span<const Scrape> scrapes, uint64_t min_index) {
  // While etcd loads a snapshot, it briefly shows the revision 1. So a difference must show twice.
  if (const size_t count = scrapes.size(); count >= 3) {
    EtcdEvidence last = Bracket(scrapes[count - 2], scrapes[count - 1]);
    if (Agree(Bracket(scrapes[count - 3], scrapes[count - 2]), last)) return last;
  }
  std::map<std::pair<int64_t, int64_t>, int> votes;  // by the offsets of the two counters
  for (const Scrape& scrape : scrapes) {
    if (!scrape.own || scrape.etcd.index < min_index) continue;
    ++votes[{scrape.etcd.revision - scrape.own->revision,
             scrape.etcd.auth_revision - scrape.own->auth_revision}];
  }
  const int for_equality = std::exchange(votes[{0, 0}], 0);
  const int for_difference =
      std::ranges::max_element(votes, {}, [](const auto& vote) { return vote.second; })->second;
  if (for_equality >= for_difference + kScrapesForEquality) return {.kind = Kind::kEqual};
  if (for_difference >= for_equality + kScrapesForDoubt)
    return {.kind = Kind::kDoubtful, .detail = "the metrics suggest another revision than here"};
  return {.detail = "the metrics were inconclusive"};
}

EtcdEvidence EvidenceOfLead(uint64_t lead) {
  const Offset offset{.min = static_cast<int64_t>(std::min<uint64_t>(lead, INT64_MAX))};
  return {.kind = Kind::kDifferent, .detail = Describe("auth revision", offset), .auth_revision = offset};
}

void Update(EtcdEvidence& known, EtcdEvidence fresh) {
  const bool keeps_known = [&] {
    if (known.kind == Kind::kEqual && fresh.kind == Kind::kUnknown)
      return !std::exchange(known.is_stale, true);
    if (known.kind != Kind::kDifferent) return fresh.kind == Kind::kUnknown && known.kind != Kind::kUnknown;
    if (fresh.kind == Kind::kDifferent) return false;
    // Only the kind of evidence that has proven a difference can refute the difference.
    return fresh.kind != (known.hash ? Kind::kEqualKeys : Kind::kEqual);
  }();
  if (!keeps_known) known = std::move(fresh);
}

EtcdVerdict JudgeEtcd(const health::ClusterHealth& health, const EvidenceByMember& evidence,
                      Suspicion suspicion) {
  std::vector<Witness> witnesses;
  for (const MemberHealth& member : health.members) {
    if (member.id == health.local.id || !member.runs_etcd()) continue;
    const auto found = evidence.find(member.id);
    witnesses.push_back({&member, found == evidence.end() ? EtcdEvidence() : found->second});
  }
  if (witnesses.empty()) return {};
  const auto kind_of = [](const Witness& witness) { return witness.evidence.kind; };
  const auto differing = std::ranges::find(witnesses, Kind::kDifferent, kind_of);
  const bool has_difference = differing != witnesses.end();
  // Another auth revision makes one side drop writes, which a later hash shows.
  const bool suspects_users = suspicion == Suspicion::kUsers || has_difference;
  const auto is_suspect = [&](const Witness& witness) {
    const Kind kind = kind_of(witness);
    return kind == Kind::kDoubtful || (kind == Kind::kEqualKeys && suspects_users) ||
           (kind == Kind::kUnknown && (suspects_users || suspicion == Suspicion::kKeys));
  };

  EtcdVerdict verdict{.check = EtcdCheck::kPassed};
  const bool has_equal = std::ranges::contains(witnesses, Kind::kEqual, kind_of);
  for (const Witness& witness : witnesses) {
    // A member that is down serves no other data.
    if (kind_of(witness) == Kind::kEqual || (has_equal && !witness.member->answers)) continue;
    const EtcdCheck check = is_suspect(witness) ? EtcdCheck::kSuspect : EtcdCheck::kUnconfirmed;
    if (check > verdict.check) verdict = {.check = check, .detail = witness.Describe()};
  }
  if (has_difference) verdict = JudgeDifference(health, witnesses, *differing);
  if (verdict.check == EtcdCheck::kOutvoted) return verdict;
  for (const Witness& witness : witnesses) {
    if (is_suspect(witness) && witness.member->answers) verdict.worth_hashing.push_back(witness.member->id);
  }
  return verdict;
}

}  // namespace kvorum::recovery
