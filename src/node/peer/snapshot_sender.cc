#include "node/peer/snapshot_sender.h"

#include <atomic>

#include "base/status.h"
#include "node/peer/stream_codec.h"
#include "store/backend/record_stream.h"
#include "store/bbolt/bbolt.h"
#include "store/cluster/cluster.h"

namespace kvorum::peer {

namespace {

constexpr size_t kPieceBytes = 512 << 10;
constexpr size_t kAnswerBytes = 1 << 10;

/// The peer may hold us back while its disk is busy.
constexpr auto kWriteTimeout = std::chrono::minutes(1);
/// Until the peer has it durably, once all is sent: what etcd gives the whole upload.
constexpr auto kResponseTimeout = std::chrono::minutes(5);
/// Of the rest of the answer.
constexpr auto kReadTimeout = std::chrono::seconds(5);

constexpr int kNoContent = 204;

std::string_view ContentType(DatabaseForm form) {
  if (form == DatabaseForm::kFile) return "application/octet-stream";
  return form == DatabaseForm::kRecords ? kRecordsType : kCompressedRecordsType;
}

}  // namespace

/// The body: the message's frame, then the database as `next` gives it. Made on the executor.
class SnapshotSender::Source final : public http::BodySource, public std::enable_shared_from_this<Source> {
 public:
  using Next = absl::AnyInvocable<absl::StatusOr<Bytes>(size_t bytes)>;

  Source(Executor* executor, std::string frame, Next next)
      : executor_(executor), frame_(std::move(frame)), next_(std::move(next)) {}
  ~Source() override {
    // It ends a read transaction.
    executor_->Post([next = std::move(next_)] {});
  }

  void Pull(Piece piece) override {
    executor_->Post([self = shared_from_this(), piece = std::move(piece)]() mutable {
      if (std::string frame = std::exchange(self->frame_, {}); !frame.empty())
        return piece(Bytes::Copy(frame));
      absl::StatusOr<Bytes> next = self->next_(kPieceBytes);
      if (next.ok() && next->empty()) self->has_ended_.store(true);
      piece(std::move(next));
    });
  }
  bool has_ended() const { return has_ended_.load(); }

 private:
  Executor* const executor_;
  std::string frame_;  // empty once given
  Next next_;
  std::atomic<bool> has_ended_{false};
};

SnapshotSender::SnapshotSender(Hub* hub, member::OutgoingSnapshot snapshot, UrlPicker* urls,
                               PeerStatus* status, Done done)
    : hub_(hub),
      remote_(snapshot.message.to),
      remote_text_(cluster::IdText(remote_.value())),
      index_(snapshot.message.snapshot->metadata.index),
      urls_(urls),
      status_(status),
      snapshot_(std::move(snapshot)),
      done_(std::move(done)) {}

auto SnapshotSender::Read(std::unique_ptr<backend::ReadView> database, const raft::SnapshotMetadata& metadata,
                          DatabaseForm form) -> absl::StatusOr<Source::Next> {
  if (form != DatabaseForm::kFile) {
    return [encoder = std::make_unique<backend::RecordEncoder>(
                std::move(database), form == DatabaseForm::kCompressedRecords)](size_t bytes) {
      return encoder->Next(bytes);
    };
  }
  KVORUM_ASSIGN_OR_RETURN(std::unique_ptr<bbolt::FileStream> file,
                          bbolt::FileStream::Create(std::move(database), {.index = metadata.index.value(),
                                                                          .term = metadata.term.value()}));
  return [file = std::move(file)](size_t bytes) { return file->Next(bytes); };
}

void SnapshotSender::Start() {
  form_ = status_->database_form();
  begun_ = hub_->loop().clock().Now();
  hub_->metrics().snapshot_send_inflights.With({remote_text_}).Add(1);
  KVORUM_LOG(hub_->logger(), kInfo, "sending database snapshot", {"snapshot-index", index_.value()},
             LogField::Id("remote-peer-id", remote_.value()));
  Executor* executor = &hub_->snapshot_reader();
  executor->Post([self = shared_from_this(), executor, &loop = hub_->loop(), form = form_,
                  message = std::move(snapshot_.message),
                  database = std::move(snapshot_.database)]() mutable {
    absl::StatusOr<Source::Next> next = Read(std::move(database), message.snapshot->metadata, form);
    if (!next.ok()) {
      loop.Post(
          [self = std::move(self), error = std::string(next.status().message())] { self->Fail(error); });
      return;
    }
    auto source = std::make_shared<Source>(executor, EncodeFrame(message), *std::move(next));
    loop.Post(
        [self = std::move(self), source = std::move(source)]() mutable { self->Post(std::move(source)); });
  });
}

void SnapshotSender::Cancel() {
  if (!std::exchange(done_, nullptr)) return;
  hub_->metrics().snapshot_send_inflights.With({remote_text_}).Add(-1);
  if (const auto exchange = std::move(exchange_)) exchange->Cancel();
}

void SnapshotSender::OnReconnected() {
  const std::shared_ptr<Source> source = source_.lock();
  if (exchange_ == nullptr || (source != nullptr && !source->has_ended())) return;
  const std::shared_ptr<SnapshotSender> self = shared_from_this();
  exchange_->Cancel();
  Fail("the peer reconnected without responding to the snapshot");
}

void SnapshotSender::Post(std::shared_ptr<Source> source) {
  if (!done_) return;
  source_ = source;
  url_ = urls_->Pick();
  http::Headers headers = hub_->identity().request_headers();
  headers.emplace_back("content-type", ContentType(form_));
  exchange_ = hub_->client().Open(
      {.method = "POST", .url = url_, .headers = std::move(headers), .below = "/raft/snapshot"},
      {.write_timeout = kWriteTimeout, .response_timeout = kResponseTimeout, .read_timeout = kReadTimeout},
      shared_from_this(), std::move(source));
}

void SnapshotSender::OnHead(http::ClientResponse head) { answer_ = std::move(head); }

void SnapshotSender::OnData(std::string_view data) {
  answer_.body.append(data.substr(0, kAnswerBytes - std::min(kAnswerBytes, answer_.body.size())));
}

void SnapshotSender::OnEnd(absl::Status status) {
  if (!done_) return;
  if (!status.ok()) return Fail(std::string(status.message()));
  if (answer_.status != kNoContent) {
    while (answer_.body.ends_with('\n')) answer_.body.pop_back();
    hub_->OnRefused(remote_, raft::NodeId(hub_->identity().local().value()), url_, answer_);
    return Fail(fmt::format("unexpected http status {} while posting to \"{}/raft/snapshot\": {}",
                            answer_.status, url_, answer_.body));
  }
  KVORUM_LOG(hub_->logger(), kInfo, "sent database snapshot", {"snapshot-index", index_.value()},
             LogField::Id("remote-peer-id", remote_.value()), {"took", hub_->loop().clock().Now() - begun_});
  hub_->metrics().snapshot_send_success.With({remote_text_}).Add();
  hub_->metrics().snapshot_send_seconds.With({remote_text_}).Observe(hub_->loop().clock().Now() - begun_);
  Finish(true);
}

void SnapshotSender::Fail(std::string_view error) {
  if (!done_) return;
  KVORUM_LOG(hub_->logger(), kWarn, "failed to send database snapshot", {"snapshot-index", index_.value()},
             LogField::Id("remote-peer-id", remote_.value()), {"error", error});
  hub_->metrics().snapshot_send_failures.With({remote_text_}).Add();
  hub_->metrics().sent_failures.With({remote_text_}).Add();
  urls_->Rotate(url_);
  Finish(false);
}

void SnapshotSender::Finish(bool finished) {
  hub_->metrics().snapshot_send_inflights.With({remote_text_}).Add(-1);
  exchange_.reset();
  std::exchange(done_, nullptr)(finished);
}

}  // namespace kvorum::peer
