#include "maintenance/self_check.h"

#include <algorithm>
#include <utility>

#include "maintenance/policies.h"

namespace kvorum::maintenance {

SelfCheck::SelfCheck(Ports ports)
    : ports_(std::move(ports)),
      disputed_(ports_.metrics->NewGauge("kvorum_server_hash_disputed",
                                         "Whether another member had other data at the last comparison.")) {}

std::vector<cluster::Member> SelfCheck::Others() const {
  std::vector<cluster::Member> others = ports_.member->cluster().members();
  std::erase_if(
      others, [this](const cluster::Member& one) { return one.id == ports_.member->id() || !one.is_kvorum; });
  return others;
}

void SelfCheck::Run(Done done) {
  ports_.executor->Post([this, done = std::move(done)]() mutable { Begin(std::move(done)); });
}

void SelfCheck::Begin(Done done) {
  member::Member& member = *ports_.member;
  if (Others().empty()) return done();
  // The hash of a compaction costs nothing, because every member has it already.
  const std::vector<Hash> kept = member.database().compaction_hashes();
  const auto newest = std::ranges::max_element(kept, {}, &Hash::revision);
  if (newest != kept.end() && std::exchange(last_compaction_, newest->revision) != newest->revision) {
    return Compare(*newest, {}, std::move(done));
  }
  if (member.current_revision() == agreed_revision_) return done();
  const MonotonicTime start = ports_.executor->clock().Now();
  member.database().HashKv(0, [this, start, done = std::move(done)](absl::StatusOr<Hash> own) mutable {
    const auto took = ports_.executor->clock().Now() - start;
    // The others need a moment to get to this revision.
    ports_.executor->PostAfter(ports_.member->options().heartbeat_interval,
                               [this, took, own = std::move(own), done = std::move(done)]() mutable {
                                 own.ok() ? Compare(*own, took, std::move(done)) : done();
                               });
  });
}

void SelfCheck::Compare(const Hash& own, std::chrono::nanoseconds took, Done done) {
  constexpr int kPatienceFactor = 5;
  const MonotonicTime deadline =
      ports_.executor->clock().Now() + ports_.member->options().request_timeout() + kPatienceFactor * took;
  health::AskOthers<Hash>(
      Others(), ports_.executor,
      [&](const cluster::Member& peer, member::PeerCalls::Done<Hash> answered) {
        ports_.calls->HashKv(peer.peer_urls, ports_.member->cluster_id(), own.revision, deadline,
                             std::move(answered));
      },
      [this, own, done = std::move(done)](const health::Answers<Hash>& answers) mutable {
        Judge(own, answers);
        if (!was_outvoted_) return done();
        ports_.executor->PostAfter(ports_.member->options().election_timeout,
                                   [this, done = std::move(done)]() mutable { Begin(std::move(done)); });
      });
}

void SelfCheck::Judge(const Hash& own, const health::Answers<Hash>& answers) {
  std::map<MemberId, uint32_t> others;
  for (const auto& [id, answer] : answers) {
    if (answer.ok() && answer->compact_revision == own.compact_revision) others[id] = answer->hash;
  }
  const HashVerdict verdict = JudgeOwnHash(ports_.member->health().Current(), own.hash, others);
  // A revision can have another hash once it is compacted, so one verdict may have compared the two.
  const bool is_second = std::exchange(was_outvoted_, verdict == HashVerdict::kOutvoted && !was_outvoted_);
  if (verdict == HashVerdict::kUnknown || was_outvoted_) return;
  disputed_.Set(verdict == HashVerdict::kAgreed ? 0 : 1);
  if (verdict == HashVerdict::kAgreed && others.size() == answers.size()) agreed_revision_ = own.revision;
  if (verdict == HashVerdict::kOutvoted && is_second) {
    return ports_.on_outvoted(absl::DataLossError(
        fmt::format("a majority of the members has other data at revision {}", own.revision)));
  }
  for (const auto& [id, hash] : others) {
    if (hash == own.hash) continue;
    KVORUM_LOG(*ports_.logger, kError, "another member has other data", {"revision", own.revision},
               LogField::Id("remote-member-id", id.value()), {"local-member-hash", uint64_t{own.hash}},
               {"remote-member-hash", uint64_t{hash}});
  }
}

}  // namespace kvorum::maintenance
