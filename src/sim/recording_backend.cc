#include "sim/recording_backend.h"

#include <algorithm>
#include <utility>

namespace kvorum::sim {

class RecordingBackend::View final : public backend::ReadView {
 public:
  explicit View(RecordingBackend* backend)
      : backend_(*backend), alive_(backend->alive_.handle()), view_(backend->inner_.NewReadView()) {}

  absl::StatusOr<std::optional<std::string_view>> Get(backend::Bucket bucket, std::string_view key) override {
    if (MeetsDamage(bucket, key)) return Damaged();
    return view_->Get(bucket, key);
  }
  absl::StatusOr<std::optional<backend::Located>> Locate(backend::Bucket bucket,
                                                         std::string_view key) override {
    if (MeetsDamage(bucket, key)) return Damaged();
    return view_->Locate(bucket, key);
  }
  absl::StatusOr<std::string_view> Decompress(backend::Bucket bucket, std::string_view key,
                                              std::string_view value, std::string& buffer) override {
    return view_->Decompress(bucket, key, value, buffer);
  }
  size_t PlainSize(std::string_view value) const override { return view_->PlainSize(value); }
  absl::Status Scan(backend::Bucket bucket, std::string_view from, std::string_view to,
                    absl::FunctionRef<bool(std::string_view, std::string_view)> visit) override {
    // A view for a slow client outlives the process.
    if (!alive_ || backend_.rotten_.empty()) return view_->Scan(bucket, from, to, visit);
    bool met = false;
    const absl::Status status =
        view_->Scan(bucket, from, to, [&](std::string_view key, std::string_view value) {
          met = IsRotten(bucket, key);
          return !met && visit(key, value);
        });
    return met ? Damaged() : status;
  }
  absl::Status ScanStored(backend::Bucket bucket, std::string_view from,
                          absl::FunctionRef<bool(std::string_view, std::string_view)> visit) override {
    if (!alive_ || backend_.rotten_.empty()) return view_->ScanStored(bucket, from, visit);
    return Scan(bucket, from, "", visit);
  }
  compression::SharedDictionary dictionary(size_t number) const override { return view_->dictionary(number); }

 private:
  bool MeetsDamage(backend::Bucket bucket, std::string_view key) {
    return (bucket == backend::Bucket::kKey && backend_.in_entry_ &&
            std::exchange(backend_.damage_next_, false)) ||
           IsRotten(bucket, key);
  }
  bool IsRotten(backend::Bucket bucket, std::string_view key) const {
    return bucket == backend::Bucket::kKey && key == backend_.rotten_;
  }
  absl::Status Damaged() const {
    absl::Status damage = absl::DataLossError("the checksum of a record does not fit");
    backend_.ReportCorruption(damage);
    return damage;
  }

  RecordingBackend& backend_;
  const Alive::Handle alive_;
  const std::unique_ptr<backend::ReadView> view_;
};

std::unique_ptr<backend::ReadView> RecordingBackend::NewReadView() { return std::make_unique<View>(this); }

void RecordingBackend::EndEntry(backend::AppliedPosition position) {
  in_entry_ = false;
  const uint64_t before = inner_.applied().index;
  inner_.EndEntry(position);
  // What a snapshot brought besides its database is written at the snapshot's own position.
  if (recording_ && position.index != before)
    recorder_.Applied(member_, position.index, position.term, hash_);
}

void RecordingBackend::Put(backend::Bucket bucket, std::string_view key, Bytes value) {
  Hash(static_cast<uint64_t>(bucket));
  Hash(key);
  Hash(value.view());
  inner_.Put(bucket, key, std::move(value));
}

void RecordingBackend::Delete(backend::Bucket bucket, std::string_view key) {
  Hash(static_cast<uint64_t>(bucket));
  Hash(key);
  if (bucket == backend::Bucket::kKey && key == rotten_) rotten_.clear();
  inner_.Delete(bucket, key);
}

void RecordingBackend::Commit(absl::AnyInvocable<void(absl::Status)> done) {
  inner_.Commit([this, index = inner_.applied().index, done = std::move(done)](absl::Status status) mutable {
    if (status.ok() && recording_) durable_ = std::max(durable_, index);
    done(std::move(status));
  });
}

void RecordingBackend::Replace(std::unique_ptr<backend::ReadView> content, backend::AppliedPosition position,
                               absl::AnyInvocable<void(absl::Status)> done) {
  inner_.Replace(std::move(content), position,
                 [this, position, done = std::move(done)](absl::Status status) mutable {
                   if (status.ok()) {
                     recorder_.Installed(member_, position.index, position.term);
                     durable_ = position.index;
                     rotten_.clear();
                   }
                   done(std::move(status));
                 });
}

}  // namespace kvorum::sim
