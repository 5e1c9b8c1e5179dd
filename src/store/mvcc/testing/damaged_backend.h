#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "store/backend/memory_backend.h"

namespace kvorum::mvcc::testing {

/// A backend in memory whose reads of some records fail.
class DamagedBackend final : public backend::Backend {
 public:
  /// From now on, a read of a record that contains `text` fails with `error`.
  void Damage(std::string text, absl::Status error = absl::DataLossError("checksum mismatch")) {
    text_ = std::move(text);
    error_ = std::move(error);
  }

  /// Called for each record that is read. May be null.
  std::function<void()> on_read;

  std::unique_ptr<backend::ReadView> NewReadView() override { return std::make_unique<View>(this); }

  using Done = absl::AnyInvocable<void(absl::Status)>;
  void BeginEntry() override { inner_->BeginEntry(); }
  void EndEntry(backend::AppliedPosition position) override { inner_->EndEntry(position); }
  void Put(backend::Bucket bucket, std::string_view key, Bytes value) override {
    inner_->Put(bucket, key, std::move(value));
  }
  void Delete(backend::Bucket bucket, std::string_view key) override { inner_->Delete(bucket, key); }
  void LogReaches(uint64_t index) override { inner_->LogReaches(index); }
  backend::AppliedPosition applied() const override { return inner_->applied(); }
  void Commit(Done done) override { inner_->Commit(std::move(done)); }
  backend::Sizes sizes() const override { return inner_->sizes(); }
  void Defragment(Done done) override { inner_->Defragment(std::move(done)); }
  void Replace(std::unique_ptr<backend::ReadView> content, backend::AppliedPosition position,
               Done done) override {
    inner_->Replace(std::move(content), position, std::move(done));
  }
  absl::Status Close() override { return inner_->Close(); }

 private:
  class View final : public backend::ReadView {
   public:
    explicit View(DamagedBackend* owner) : owner_(*owner), inner_(owner->inner_->NewReadView()) {}

    absl::StatusOr<std::optional<std::string_view>> Get(backend::Bucket bucket,
                                                        std::string_view key) override {
      absl::StatusOr<std::optional<std::string_view>> value = inner_->Get(bucket, key);
      if (value.ok() && !owner_.Check(value->value_or("")).ok()) return owner_.error_;
      return value;
    }
    absl::Status Scan(backend::Bucket bucket, std::string_view from, std::string_view to,
                      absl::FunctionRef<bool(std::string_view, std::string_view)> visit) override {
      absl::Status checked;
      const absl::Status scanned =
          inner_->Scan(bucket, from, to, [&](std::string_view key, std::string_view value) {
            checked = owner_.Check(value);
            return checked.ok() && visit(key, scanned_.assign(value));
          });
      return scanned.ok() ? checked : scanned;
    }

   private:
    const DamagedBackend& owner_;
    const std::unique_ptr<backend::ReadView> inner_;
    std::string scanned_;  ///< as with compression, a scanned value lasts until the next one
  };

  absl::Status Check(std::string_view record) const {
    if (on_read) on_read();
    return error_.ok() || !record.contains(text_) ? absl::OkStatus() : error_;
  }

  const std::unique_ptr<backend::MemoryBackend> inner_ = backend::MemoryBackend::Create();
  std::string text_;
  absl::Status error_;
};

}  // namespace kvorum::mvcc::testing
