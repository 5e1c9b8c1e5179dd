#include "operations/repair/etcd_survey.h"

#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "node/recovery/learner_hashes.h"

namespace kvorum::repair {
namespace {

using recovery::EtcdEvidence;
using Kind = EtcdEvidence::Kind;

constexpr std::chrono::milliseconds kMetricsTimeout(2500);
constexpr std::chrono::seconds kHashTimeout(60);
constexpr size_t kMaxScrapes = 8;
/// Equality takes two scrapes, and a difference three. After those, etcd gets time to catch up.
constexpr size_t kScrapesWithoutPause = 3;
constexpr std::chrono::milliseconds kScrapePause(30);

EtcdEvidence Unknown(std::string_view what, const absl::Status& why) {
  return {.detail = fmt::format("{} ({})", what, why)};
}

recovery::KvHash ToKvHash(const mvcc::HashResult& result) {
  return {result.hash, result.revision, {result.current_revision, result.compact_revision}};
}

}  // namespace

void EtcdSurvey::ReadMetrics(cluster::Member peer, uint64_t min_index, Done done) {
  Scrape({.peer = std::move(peer),
          .min_index = min_index,
          .deadline = now() + kMetricsTimeout,
          .done = std::move(done)});
}

void EtcdSurvey::Scrape(Reading reading) {
  const auto on_metrics = [this, reading](const absl::StatusOr<std::string>& metrics) {
    if (!metrics.ok()) return reading.done(Unknown("the metrics could not be read", metrics.status()));
    const std::optional<health::Position> etcd = health::ReadEtcdPosition(*metrics);
    if (!etcd) return reading.done({.detail = "the metrics do not include both revisions"});
    AfterRead(reading.deadline, reading.done, [this, reading, etcd] { OnScrape(reading, *etcd); });
  };
  parts_.calls->EtcdMetrics(
      std::move(reading.peer.client_urls), reading.peer.id, reading.deadline,
      [this, on_metrics](absl::StatusOr<std::string> metrics) {
        parts_.executor->Post([on_metrics, metrics = std::move(metrics)] { on_metrics(metrics); });
      });
}

void EtcdSurvey::OnScrape(Reading reading, const health::Position& etcd) {
  reading.scrapes.push_back(
      {.etcd = etcd,
       .own = member_.beside_etcd().trace.At(etcd.index),
       .own_afterwards = {.revision = member_.current_revision(),
                          .auth_revision = static_cast<int64_t>(member_.auth().revision())}});
  EtcdEvidence evidence = recovery::JudgeScrapes(reading.scrapes, reading.min_index);
  const size_t count = reading.scrapes.size();
  const auto pause = kScrapePause * (count - std::min(count, kScrapesWithoutPause - 1));
  if (evidence.kind == Kind::kEqual || evidence.kind == Kind::kDifferent || count == kMaxScrapes ||
      now() + 2 * pause >= reading.deadline)
    return reading.done(std::move(evidence));
  parts_.executor->PostAfter(pause, [this, reading = std::move(reading)] { Scrape(reading); });
}

void EtcdSurvey::CompareHashes(const cluster::Member& peer, int64_t revision, const Done& done) {
  const auto on_hash = [this, peer, revision, done](const absl::StatusOr<mvcc::HashResult>& theirs) {
    if (revision != 0 &&
        (theirs.status() == mvcc::FutureRevisionError() || mvcc::IsCompacted(theirs.status())))
      return CompareHashes(peer, 0, done);
    if (!theirs.ok()) return done(Unknown("the hash could not be read", theirs.status()));
    AfterRead(MonotonicTime::max(), done, [this, theirs, done] { HashOwn(*theirs, done); });
  };
  parts_.calls->HashKv(peer.peer_urls, member_.cluster_id(), revision, now() + kHashTimeout,
                       [this, on_hash](absl::StatusOr<mvcc::HashResult> theirs) {
                         parts_.executor->Post([on_hash, theirs = std::move(theirs)] { on_hash(theirs); });
                       });
}

void EtcdSurvey::HashOwn(const mvcc::HashResult& theirs, const Done& done) {
  const recovery::Revisions confirmed{member_.current_revision(), member_.database().compact_revision()};
  const bool had_keys = member_.condition().key_count > 0;
  const auto judge = [this, theirs, confirmed, had_keys,
                      done](const absl::StatusOr<mvcc::HashResult>& result) {
    if (!result.ok()) return done(Unknown("this member's hash failed", result.status()));
    recovery::KvHash own = ToKvHash(*result);
    own.has_live_keys = had_keys && member_.condition().key_count > 0;
    const recovery::HashVerdict verdict = recovery::JudgeVoterHash(own, ToKvHash(theirs), confirmed);
    if (verdict.kind == recovery::HashVerdict::Kind::kSkipped) return done({.detail = verdict.detail});
    const bool is_equal = verdict.kind == recovery::HashVerdict::Kind::kEqual;
    done({.kind = is_equal ? Kind::kEqualKeys : Kind::kDifferent,
          .detail = is_equal ? "the keys are the same as here, but the auth revision is unknown"
                             : fmt::format("the keys at revision {} differ from those here", theirs.revision),
          .hash = EtcdEvidence::Hash{theirs.revision, theirs.compact_revision, theirs.hash}});
  };
  // Like etcd, the store has no hash for the compacted revision, unless that is the current one.
  const int64_t revision = theirs.revision >= confirmed.current ? 0 : theirs.revision;
  member_.database().HashKv(revision, [this, judge](absl::StatusOr<mvcc::HashResult> result) {
    parts_.executor->Post([judge, result = std::move(result)] { judge(result); });
  });
}

void EtcdSurvey::AfterRead(MonotonicTime deadline, const Done& done, std::function<void()> then) {
  member_.reads().ConfirmUnheld(deadline, [this, done, then = std::move(then)](const absl::Status& read) {
    parts_.executor->Post([done, then, read] {
      read.ok() ? then() : done(Unknown("the comparison lacks a linearizable read", read));
    });
  });
}

}  // namespace kvorum::repair
