#pragma once

#include <bit>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/alive.h"
#include "sim/recorder.h"
#include "store/backend/backend.h"

namespace kvorum::sim {

/// A member's database, with a note of every entry that is applied to it.
class RecordingBackend final : public backend::Backend {
 public:
  /// All borrowed. `durable` is kept at the position up to which the database has everything on its disk.
  /// `rotten` is the key of a record whose checksum does not fit, until it is deleted or replaced.
  RecordingBackend(backend::Backend* inner, Recorder* recorder, MemberId member, uint64_t* durable,
                   std::string* rotten, std::function<void(const absl::Status&)> on_corruption)
      : inner_(*inner),
        recorder_(*recorder),
        member_(member),
        durable_(*durable),
        rotten_(*rotten),
        on_corruption_(std::move(on_corruption)) {}

  /// What is written before this is part of the start, and no entry.
  void BeginRecording() {
    recording_ = true;
    durable_ = inner_.applied().index;
  }

  /// Whether the next value of a key that is read while an entry is applied has a wrong checksum.
  void DamageNextValue(bool damage) { damage_next_ = damage; }
  bool damages_next_value() const { return damage_next_; }

  void BeginEntry() override {
    hash_ = kNothing;
    in_entry_ = true;
    inner_.BeginEntry();
  }
  void EndEntry(backend::AppliedPosition position) override;
  void Put(backend::Bucket bucket, std::string_view key, Bytes value) override;
  void Delete(backend::Bucket bucket, std::string_view key) override;
  void Commit(absl::AnyInvocable<void(absl::Status)> done) override;
  void Replace(std::unique_ptr<backend::ReadView> content, backend::AppliedPosition position,
               absl::AnyInvocable<void(absl::Status)> done) override;

  void ReportCorruption(const absl::Status& damage) override { on_corruption_(damage); }
  bool HasRoom() const override { return inner_.HasRoom(); }
  std::unique_ptr<backend::ReadView> NewReadView() override;
  void LogReaches(uint64_t index) override { inner_.LogReaches(index); }
  backend::AppliedPosition applied() const override { return inner_.applied(); }
  backend::Sizes sizes() const override { return inner_.sizes(); }
  void Defragment(absl::AnyInvocable<void(absl::Status)> done) override {
    inner_.Defragment(std::move(done));
  }
  backend::RecordCompression& compression() const override { return inner_.compression(); }
  absl::Status Close() override { return inner_.Close(); }

 private:
  class View;

  static constexpr uint64_t kNothing = 0xcbf29ce484222325;
  /// What it is compared with was made by the same run.
  void Hash(uint64_t fact) { hash_ = (std::rotl(hash_, 23) ^ fact) * 0xbf58476d1ce4e5b9; }
  void Hash(std::string_view bytes) { Hash(std::hash<std::string_view>()(bytes)); }

  backend::Backend& inner_;
  Recorder& recorder_;
  const MemberId member_;
  uint64_t& durable_;
  std::string& rotten_;
  const std::function<void(const absl::Status&)> on_corruption_;
  uint64_t hash_ = kNothing;  // of what the entry that is being applied wrote
  bool recording_ = false;
  bool in_entry_ = false;
  bool damage_next_ = false;
  Alive alive_;
};

}  // namespace kvorum::sim
