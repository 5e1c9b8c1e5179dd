#include "api/v3/reserved_source.h"

#include <algorithm>
#include <utility>

namespace kvorum::api_v3 {
namespace {

class StringSource final : public grpc::MessageSource {
 public:
  StringSource(std::string head, std::string body) : head_(std::move(head)), body_(std::move(body)) {}

  size_t size() const override { return head_.size() + body_.size(); }
  absl::Status Fill(char* out, size_t bytes) override {
    const size_t head = head_.copy(out, bytes, std::min(sent_, head_.size()));
    if (head < bytes) body_.copy(out + head, bytes - head, sent_ + head - head_.size());
    sent_ += bytes;
    return absl::OkStatus();
  }

 private:
  const std::string head_;
  const std::string body_;
  size_t sent_ = 0;
};

class DeletionSource final : public grpc::MessageSource {
 public:
  explicit DeletionSource(reads::DeletionBody body) : body_(std::move(body)) {}

  size_t size() const override { return body_.size(); }
  absl::Status Fill(char* out, size_t bytes) override { return Explain(body_.Read(out, bytes)); }
  absl::Status Pause() override { return Explain(body_.Pause()); }

 private:
  static absl::Status Explain(const absl::Status& read) {
    if (read.ok()) return read;
    return absl::InternalError("etcdserver: the request was applied, but a previous value is corrupt");
  }

  reads::DeletionBody body_;
};

class ReservedSource final : public grpc::MessageSource {
 public:
  ReservedSource(std::unique_ptr<grpc::MessageSource> source, admission::Reservation reservation,
                 admission::Client& client, const Clock& clock)
      : reservation_(std::move(reservation)), source_(std::move(source)), client_(client), clock_(clock) {}

  size_t size() const override { return source_->size(); }
  bool is_repeatable() const override { return source_->is_repeatable(); }
  size_t held_bytes() const override { return source_->held_bytes(); }
  absl::Status Fill(char* out, size_t bytes) override {
    sent_at_ = clock_.Now();
    return source_->Fill(out, bytes);
  }
  absl::Status Pause() override {
    const std::chrono::seconds timeout(client_.admission().responses().waiting() > 0 ? 20 : 300);
    if (clock_.Now() - sent_at_ < timeout) return source_->Pause();
    client_.CountStall();
    // No client takes this code to mean that a write had no effect.
    return absl::InternalError("etcdserver: the client has stopped reading the response");
  }

 private:
  const admission::Reservation reservation_;
  const std::unique_ptr<grpc::MessageSource> source_;
  admission::Client& client_;
  const Clock& clock_;
  MonotonicTime sent_at_ = clock_.Now();
};

}  // namespace

std::unique_ptr<grpc::MessageSource> SourceOf(std::string head, std::string body) {
  return std::make_unique<StringSource>(std::move(head), std::move(body));
}

std::unique_ptr<grpc::MessageSource> SourceOf(reads::DeletionBody body) {
  return std::make_unique<DeletionSource>(std::move(body));
}

std::unique_ptr<grpc::MessageSource> WithReservation(std::unique_ptr<grpc::MessageSource> source,
                                                     admission::Reservation reservation,
                                                     admission::Client& client, const Clock& clock) {
  return std::make_unique<ReservedSource>(std::move(source), std::move(reservation), client, clock);
}

}  // namespace kvorum::api_v3
