#include "node/member/local_database.h"

#include "base/crc32c.h"
#include "base/status.h"
#include "node/member/errors.h"

namespace kvorum::member {
namespace {

using backend::Bucket;

bool IsSkipped(Bucket bucket, std::string_view key) {
  // etcd writes none of these, and earlier releases not all.
  if (bucket == Bucket::kCluster)
    return key.starts_with(apply::kTimesPrefix) || key == cluster::kVotersKey ||
           key == cluster::kHistoryKey || key == cluster::kSettingsKey;
  return bucket == Bucket::kMeta && (key == "term" || key == "consistent_index" || key == "storageVersion");
}

absl::StatusOr<uint32_t> HashBackend(backend::Backend& backend) {
  uint32_t crc = 0;
  const std::unique_ptr<backend::ReadView> view = backend.NewReadView();
  for (size_t i = 0; i < backend::kBucketCount; ++i) {
    const auto bucket = static_cast<Bucket>(i);
    crc = Crc32c(crc, BucketName(bucket));
    KVORUM_RETURN_IF_ERROR(view->Scan(bucket, {}, {}, [&](std::string_view key, std::string_view value) {
      if (!IsSkipped(bucket, key)) crc = Crc32c(Crc32c(crc, key), value);
      return true;
    }));
  }
  return crc;
}

}  // namespace

void LocalDatabase::SetQuota(int64_t bytes, bool stretches) {
  quota_.SetLimit(bytes);
  backend_.SetQuota(StoredBytes(quota_.enforced_bytes()));
  quota_.Stretch(stretches);
  metrics_.quota_bytes.Set(bytes);
}

void LocalDatabase::Defragment(absl::AnyInvocable<void(absl::Status)> done) {
  if (stopped_.load()) return done(StoppedError());
  ++defragmentations_;
  auto end = [this, done = std::move(done)](absl::Status status) mutable {
    --defragmentations_;
    done(std::move(status));
  };
  // Values that a running compaction is about to remove must not get into the new file.
  WaitCompacted(store_.compact_revision(), [this, end = std::move(end)](const absl::Status& status) mutable {
    status.ok() ? backend_.Defragment(std::move(end)) : end(status);
  });
}

void LocalDatabase::ContinueSurvey(SpaceSurvey survey, Measured done) {
  background_executor_.Post([this, survey = std::move(survey), done = std::move(done)]() mutable {
    if (stopped_.load()) return done(StoppedError());
    absl::StatusOr<std::optional<SpaceUse>> use = survey.Step();
    if (!use.ok()) return done(use.status());
    if (*use) return done(**std::move(use));
    ContinueSurvey(std::move(survey), std::move(done));
  });
}

void LocalDatabase::WaitCompacted(int64_t revision, absl::AnyInvocable<void(absl::Status)> done) {
  apply_executor_.Post(
      [this, revision, done = std::move(done)]() mutable { compactor_.Wait(revision, std::move(done)); });
}

void LocalDatabase::HashKv(int64_t revision,
                           absl::AnyInvocable<void(absl::StatusOr<mvcc::HashResult>)> done) {
  background_executor_.Post(
      [this, revision, done = std::move(done)]() mutable { done(store_.Hash(revision)); });
}

void LocalDatabase::Hash(absl::AnyInvocable<void(absl::StatusOr<uint32_t>)> done) {
  background_executor_.Post([this, done = std::move(done)]() mutable {
    const MonotonicTime start = background_executor_.clock().Now();
    absl::StatusOr<uint32_t> hash = HashBackend(backend_);
    metrics_.hash_duration.Observe(background_executor_.clock().Now() - start);
    done(std::move(hash));
  });
}

void LocalDatabase::Read(bool with_v2_keys, absl::AnyInvocable<void(absl::StatusOr<DatabaseView>)> done) {
  if (stopped_.load()) return done(StoppedError());
  backend_.Commit([this, with_v2_keys, done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return done(std::move(status));
    // On the apply thread no entry is half applied, so the view and the position belong together.
    apply_executor_.Post([this, with_v2_keys, done = std::move(done)]() mutable {
      if (stopped_.load()) return done(StoppedError());
      times_.Seal(store_.current_revision());
      DatabaseView database{.view = backend_.NewReadView(), .position = backend_.applied()};
      if (!with_v2_keys) return done(std::move(database));
      apply_loop_.CopyV2Keys([database = std::move(database), done = std::move(done)](Bytes tree) mutable {
        database.v2_tree = std::move(tree);
        done(std::move(database));
      });
    });
  });
}

}  // namespace kvorum::member
