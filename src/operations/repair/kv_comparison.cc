#include "operations/repair/kv_comparison.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "fmt/format.h"
#include "node/health/query_members.h"

namespace kvorum::repair {

KvComparison::KvComparison(const Options& options, const Parts& parts)
    : parts_(parts), member_(*parts.member) {
  const std::function<void()> make_due =
      parts.scheduler->Add(maintenance::Lane::kHashes, std::bind_front(&KvComparison::RunOnLeader, this));
  parts.scheduler->Every(options.corrupt_check_time, make_due);
  parts.scheduler->Every(options.compact_hash_check_time,
                         [this, make_due, last = member_.database().compact_revision()]() mutable {
                           const int64_t compacted = member_.database().compact_revision();
                           if (std::exchange(last, compacted) != compacted) make_due();
                         });
}

void KvComparison::BeforeServing(absl::AnyInvocable<void(absl::Status)> done) {
  member_.health().Poll(
      member_.options().election_timeout, std::nullopt, [this, done = std::move(done)]() mutable {
        Compare([this, done = std::move(done)](const recovery::KvVerdict& verdict) mutable {
          if (recovery::MayServe(member_.health().Current(), member_.id(), verdict))
            return done(absl::OkStatus());
          done(Tagged(
              StatusTag::kMismatch,
              absl::FailedPreconditionError(fmt::format(
                  "{:x} found data inconsistency with peers: this member's keys differ from another "
                  "member's. "
                  "Compare with `kvorumctl endpoint hashkv --cluster`, and replace the member that is wrong",
                  member_.id().value()))));
        });
      });
}

void KvComparison::RunOnLeader(maintenance::Scheduler::Done done) {
  if (!member_.status().is_leader) return done();
  Compare([this, done = std::move(done)](const recovery::KvVerdict& verdict) mutable {
    const health::ClusterHealth health = member_.health().Current();
    if (verdict.is_undecided) parts_.RaiseCorruptAlarm(MemberId(0));
    for (const MemberId id : verdict.outvoted) {
      if (!recovery::RepairsItself(health, id)) parts_.RaiseCorruptAlarm(id);
    }
    done();
  });
}

void KvComparison::Compare(Done done) {
  const auto is_needed = [](const health::MemberHealth& member) {
    return member.answers && !recovery::TakesPartInComparison(member) && member.profile().is_data_trusted();
  };
  if (parts_.calls == nullptr || std::ranges::none_of(member_.health().Current().members, is_needed))
    return done({});
  member_.database().HashKv(0, [this, done = std::move(done)](absl::StatusOr<mvcc::HashResult> own) mutable {
    parts_.executor->Post([this, own = std::move(own), done = std::move(done)]() mutable {
      own.ok() ? QueryMembers(*own, std::move(done)) : done({});
    });
  });
}

void KvComparison::QueryMembers(const mvcc::HashResult& own, Done done) {
  std::vector<cluster::Member> others = member_.cluster().members();
  std::erase_if(others, [this](const cluster::Member& member) { return member.id == member_.id(); });
  health::QueryMembers<mvcc::HashResult>(
      others, parts_.executor,
      [&](const cluster::Member& peer, auto answered) {
        parts_.calls->HashKv(peer.peer_urls, member_.cluster_id(), own.revision,
                             parts_.executor->clock().Now() + member_.options().request_timeout(),
                             std::move(answered));
      },
      [this, own, done = std::move(done)](const health::Answers<mvcc::HashResult>& answers) mutable {
        std::map<MemberId, uint32_t> hashes = {{member_.id(), own.hash}};
        for (const auto& [id, theirs] : answers) {
          // The hash covers the history since the last compaction.
          if (!theirs.ok() || theirs->compact_revision != own.compact_revision) continue;
          hashes[id] = theirs->hash;
          if (theirs->hash == own.hash) continue;
          KVORUM_LOG(*parts_.logger, kError, "found different hash values from remote peer",
                     {"local-member-revision", own.revision}, {"local-member-hash", uint64_t{own.hash}},
                     LogField::Id("remote-peer-id", id.value()),
                     {"remote-peer-hash", uint64_t{theirs->hash}});
        }
        KVORUM_LOG(*parts_.logger, kInfo, "finished peer corruption check",
                   {"number-of-peers-checked", uint64_t{hashes.size() - 1}});
        done(recovery::JudgeKvHashes(member_.health().Current(), hashes));
      });
}

}  // namespace kvorum::repair
