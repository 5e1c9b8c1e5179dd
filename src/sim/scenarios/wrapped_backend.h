#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "store/backend/memory_backend.h"

namespace kvorum::sim {

/// Forwards every call. Scenarios override single methods.
class WrappedBackend : public backend::Backend {
 public:
  explicit WrappedBackend(backend::MemoryBackend* database) : database_(database) {}

  void BeginEntry() override { database_->BeginEntry(); }
  void EndEntry(backend::AppliedPosition position) override { database_->EndEntry(position); }
  void Put(backend::Bucket bucket, std::string_view key, Bytes value) override {
    database_->Put(bucket, key, std::move(value));
  }
  void Delete(backend::Bucket bucket, std::string_view key) override { database_->Delete(bucket, key); }
  std::unique_ptr<backend::ReadView> NewReadView() override { return database_->NewReadView(); }
  void LogReaches(uint64_t index) override { database_->LogReaches(index); }
  backend::AppliedPosition applied() const override { return database_->applied(); }
  void Commit(absl::AnyInvocable<void(absl::Status)> done) override { database_->Commit(std::move(done)); }
  backend::Sizes sizes() const override { return database_->sizes(); }
  void Defragment(absl::AnyInvocable<void(absl::Status)> done) override {
    database_->Defragment(std::move(done));
  }
  void Replace(std::unique_ptr<backend::ReadView> content, backend::AppliedPosition position,
               absl::AnyInvocable<void(absl::Status)> done) override {
    database_->Replace(std::move(content), position, std::move(done));
  }
  absl::Status Close() override { return database_->Close(); }

 protected:
  backend::MemoryBackend* database() { return database_; }

 private:
  backend::MemoryBackend* const database_;
};

/// Calls `on_record` for each record in a scan of `bucket`, so that a scenario can interleave other work.
class ObservedBackend final : public WrappedBackend {
 public:
  ObservedBackend(backend::MemoryBackend* database, backend::Bucket bucket, std::function<void()> on_record)
      : WrappedBackend(database), bucket_(bucket), on_record_(std::move(on_record)) {}

  std::unique_ptr<backend::ReadView> NewReadView() override {
    return std::make_unique<View>(this, database()->NewReadView());
  }

 private:
  class View final : public backend::ReadView {
   public:
    View(ObservedBackend* backend, std::unique_ptr<backend::ReadView> view)
        : backend_(*backend), view_(std::move(view)) {}
    absl::StatusOr<std::optional<std::string_view>> Get(backend::Bucket bucket,
                                                        std::string_view key) override {
      return view_->Get(bucket, key);
    }
    absl::Status Scan(backend::Bucket bucket, std::string_view from, std::string_view to,
                      absl::FunctionRef<bool(std::string_view, std::string_view)> visit) override {
      return view_->Scan(bucket, from, to, [&](std::string_view key, std::string_view value) {
        if (bucket == backend_.bucket_) backend_.on_record_();
        return visit(key, value);
      });
    }

   private:
    ObservedBackend& backend_;
    const std::unique_ptr<backend::ReadView> view_;
  };

  const backend::Bucket bucket_;
  const std::function<void()> on_record_;
};

}  // namespace kvorum::sim
