#include <openssl/evp.h>

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "api/v3/errors.h"
#include "api/v3/stream.h"
#include "api/v3/v2_authentication.h"
#include "base/alive.h"
#include "base/status.h"
#include "base/wire.h"
#include "store/bbolt/appendix.h"
#include "store/bbolt/bbolt.h"
#include "store/cluster/missing_v2_keys.h"
#include "store/mvcc/stored_revision.h"
#include "store/v2store/store.h"

namespace kvorum::api_v3 {
namespace {

// Fields of SnapshotResponse.
constexpr uint32_t kRemainingBytes = 2;
constexpr uint32_t kBlob = 3;
constexpr uint32_t kVersion = 4;
constexpr uint32_t kWarning = 100;

constexpr size_t kChunkBytes = 32 << 10;
/// Read at a time, on the reading thread.
constexpr size_t kChunksInTurn = 8;

/// A view that can be told to fail: a walk over everything may take minutes, and nobody may want it any more.
class AbortableView final : public backend::ReadView {
 public:
  using Visit = absl::FunctionRef<bool(std::string_view, std::string_view)>;

  AbortableView(std::unique_ptr<ReadView> view, std::shared_ptr<std::atomic<bool>> aborted)
      : view_(std::move(view)), aborted_(std::move(aborted)) {}

  absl::StatusOr<std::optional<std::string_view>> Get(backend::Bucket bucket, std::string_view key) override {
    return view_->Get(bucket, key);
  }
  absl::StatusOr<std::string_view> Decompress(backend::Bucket bucket, std::string_view key,
                                              std::string_view value, std::string& buffer) override {
    return view_->Decompress(bucket, key, value, buffer);
  }
  size_t PlainSize(std::string_view value) const override { return view_->PlainSize(value); }
  absl::Status Scan(backend::Bucket bucket, std::string_view from, std::string_view to,
                    Visit visit) override {
    return UntilAborted([&](Visit checked) { return view_->Scan(bucket, from, to, checked); }, visit);
  }
  absl::Status ScanStored(backend::Bucket bucket, std::string_view from, Visit visit) override {
    return UntilAborted([&](Visit checked) { return view_->ScanStored(bucket, from, checked); }, visit);
  }

 private:
  absl::Status UntilAborted(absl::FunctionRef<absl::Status(Visit)> scan, Visit visit) const {
    bool aborted = false;
    KVORUM_RETURN_IF_ERROR(scan([&](std::string_view key, std::string_view value) {
      aborted = aborted_->load(std::memory_order_relaxed);
      return !aborted && visit(key, value);
    }));
    return aborted ? absl::CancelledError("the snapshot request was canceled") : absl::OkStatus();
  }

  const std::unique_ptr<ReadView> view_;
  const std::shared_ptr<std::atomic<bool>> aborted_;  // shared with the stream
};

/// The file of one snapshot and the sum over it. On the reading thread only.
class Source {
 public:
  Source(Executor* executor, std::shared_ptr<std::atomic<bool>> aborted)
      : executor_(executor), aborted_(std::move(aborted)), digest_(EVP_MD_CTX_new(), &EVP_MD_CTX_free) {
    EVP_DigestInit_ex(digest_.get(), EVP_sha256(), nullptr);
  }

  Executor& executor() const { return *executor_; }

  absl::Status Open(member::DatabaseView database, const health::LastSnapshot& snapshot) {
    flaws_ = snapshot.Flaws();
    if (!database.v2_tree.is_null() || snapshot.lacks_v2_keys) {
      KVORUM_ASSIGN_OR_RETURN(const int64_t revision, mvcc::StoredRevision(*database.view));
      appendix_ = bbolt::EncodeAppendix(database.position.index, revision, database.v2_tree.view());
      KVORUM_ASSIGN_OR_RETURN(database.view,
                              cluster::WithMissingV2Keys(std::move(database.view), cluster::kV2KeysAppended));
    }
    KVORUM_ASSIGN_OR_RETURN(const auto version, database.view->Get(backend::Bucket::kMeta, "storageVersion"));
    if (version) {
      std::string field;
      wire::AppendBytes(field, kVersion, *version);
      version_field_ = Bytes::Copy(field);
    }
    KVORUM_ASSIGN_OR_RETURN(
        file_, bbolt::FileStream::Create(std::make_unique<AbortableView>(std::move(database.view), aborted_),
                                         database.position));
    return absl::OkStatus();
  }

  /// The next messages; after the last there are none.
  absl::StatusOr<std::vector<grpc::Payload>> Next() {
    std::vector<grpc::Payload> messages;
    while (messages.size() < kChunksInTurn && file_ != nullptr) {
      KVORUM_ASSIGN_OR_RETURN(Bytes blob, file_->Next(kChunkBytes));
      if (blob.empty()) {
        blob = Bytes::Copy(std::string_view(appendix_).substr(appendix_sent_, kChunkBytes));
        appendix_sent_ += blob.size();
      }
      if (!blob.empty()) {
        EVP_DigestUpdate(digest_.get(), blob.data(), blob.size());
        messages.push_back(Message(file_->left_bytes() + appendix_.size() - appendix_sent_, std::move(blob)));
        continue;
      }
      file_.reset();
      unsigned char sum[EVP_MAX_MD_SIZE];
      unsigned size = 0;
      EVP_DigestFinal_ex(digest_.get(), sum, &size);
      messages.push_back(Message(0, Bytes::Copy({reinterpret_cast<const char*>(sum), size})));
      if (flaws_.empty()) break;
      std::string warning;
      wire::AppendBytes(warning, kWarning, "the snapshot " + flaws_);
      messages.back().shared.push_back(Bytes::Copy(warning));
    }
    return messages;
  }

 private:
  grpc::Payload Message(uint64_t remaining_bytes, Bytes blob) const {
    grpc::Payload message;
    if (remaining_bytes != 0) wire::AppendUint(message.head, kRemainingBytes, remaining_bytes);
    wire::AppendVarint(message.head, wire::Tag(kBlob, wire::Type::kLength));
    wire::AppendVarint(message.head, blob.size());
    message.shared.push_back(std::move(blob));
    if (!version_field_.is_null()) message.shared.push_back(version_field_);
    return message;
  }

  Executor* const executor_;
  const std::shared_ptr<std::atomic<bool>> aborted_;
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> digest_;
  Bytes version_field_;                      ///< as it stands in each message; null where no version is known
  std::unique_ptr<bbolt::FileStream> file_;  ///< null at the end
  std::string appendix_;
  size_t appendix_sent_ = 0;
  std::string flaws_;
};

/// One Maintenance.Snapshot. The member gives a view, a thread of its own turns it into the bytes of a file,
/// a few chunks at a time, and this sends them as fast as the client takes them:
///
///     loop:     OnMessage ─────────────────────────▶ Send, Send …, Read ──────▶ …
///     member:             ReadDatabase
///     reader:                          Open, Next ─┘              Next ─────┘
class SnapshotHandler final : public grpc::StreamHandler {
 public:
  SnapshotHandler(Core* core, MethodStats* stats, grpc::StreamWriter& writer, metrics::Histogram* duration)
      : core_(core),
        writer_(writer),
        duration_(*duration),
        counter_(core, stats),
        source_(std::make_shared<Source>(&core->workers().snapshot(), aborted_)),
        guard_(core, &writer, [this] { End(NoLeaderError()); }) {}
  ~SnapshotHandler() override { aborted_->store(true, std::memory_order_relaxed); }

  void OnMessage(std::string_view message) override {
    counter_.Received(message.size());
    if (begun_) return End(absl::InternalError("grpc: more than one request message"));
    begun_ = true;
    reading_ = true;
    KVORUM_LOG(core_->logger(), kInfo, "sending database snapshot to client",
               {"remote", std::string(writer_.info().remote)});
    // A survivor without a leader must still serve, because recoveries begin with its snapshot.
    const member::MemberStatus status = core_->member().status();
    if (status.leader == MemberId(0) && !status.is_electing) return ReadDatabase(/*is_confirmed=*/false);
    core_->member().reads().ConfirmOn(writer_.loop(), core_->Deadline(writer_.info(), core_->Now()),
                                      [this, alive = alive_.handle()](const absl::Status& confirmed) {
                                        if (alive && !ended_) OnConfirmed(confirmed);
                                      });
  }
  void OnHalfClose() override {}
  void OnCancel() override { ended_ = true; }
  void OnWritable() override {
    if (begun_) Read();
  }

 private:
  using Messages = absl::StatusOr<std::vector<grpc::Payload>>;

  void OnConfirmed(const absl::Status& confirmed) {
    const member::MemberStatus status = core_->member().status();
    // A learner never forgets its leader.
    const bool has_leader = status.leader != MemberId(0) && status.role == cluster::Role::kVoter;
    confirmed.ok() || !has_leader ? ReadDatabase(confirmed.ok()) : End(ToClientError(confirmed));
  }

  void ReadDatabase(bool is_confirmed) {
    const bool may_read_v2 = is_root_ || !HasV2Authentication(core_->member().v2_store());
    snapshot_ = {
        .time = SystemClock().WallNow(), .is_unconfirmed = !is_confirmed, .lacks_v2_keys = !may_read_v2};
    auto open = [this, source = source_, snapshot = snapshot_, &loop = writer_.loop(),
                 alive = alive_.handle()](absl::StatusOr<member::DatabaseView> database) mutable {
      Executor& executor = source->executor();
      executor.Post([this, source = std::move(source), snapshot, &loop, alive = std::move(alive),
                     database = std::move(database)]() mutable {
        absl::Status status = database.status();
        if (status.ok()) status = source->Open(*std::move(database), snapshot);
        if (!status.ok()) return Deliver(loop, alive, std::move(status));
        Deliver(loop, alive, source->Next());
      });
    };
    core_->member().database().Read(may_read_v2, std::move(open));
  }

  /// On any thread, also when this is gone: it uses nothing of it.
  void Deliver(http::Loop& loop, const Alive::Handle& alive, Messages messages) {
    loop.Post([this, alive, messages = std::move(messages)]() mutable {
      if (alive && !ended_) Take(std::move(messages));
    });
  }

  void Take(Messages messages) {
    reading_ = false;
    if (!messages.ok()) return End(ToClientError(messages.status()));
    if (messages->empty()) {
      const std::chrono::nanoseconds took = SystemClock().Now() - start_;
      duration_.Observe(took);
      KVORUM_LOG(core_->logger(), kInfo, "successfully sent database snapshot to client",
                 {"remote", std::string(writer_.info().remote)}, {"took", took});
      core_->member().notices().SetLastSnapshot(snapshot_);
      return End(absl::OkStatus());
    }
    for (grpc::Payload& message : *messages) {
      counter_.Sent(message.size());
      writer_.Send(std::move(message));
    }
    Read();
  }

  /// Asks for the next messages where there is room for them.
  void Read() {
    if (reading_ || ended_ || writer_.Room() == 0) return;
    reading_ = true;
    source_->executor().Post([this, source = source_, &loop = writer_.loop(), alive = alive_.handle()] {
      Deliver(loop, alive, source->Next());
    });
  }

  /// REQUIRES: the caller touches nothing of this afterwards.
  void End(const absl::Status& status) {
    ended_ = true;
    writer_.Finish(status);
  }

  Core* const core_;
  grpc::StreamWriter& writer_;
  metrics::Histogram& duration_;
  StreamCounter counter_;
  const MonotonicTime start_ = SystemClock().Now();
  const std::shared_ptr<std::atomic<bool>> aborted_ = std::make_shared<std::atomic<bool>>(false);
  std::shared_ptr<Source> source_;               // shared with the tasks that read it
  const bool is_root_ = core_->gate().closed();  ///< a closed gate admits only root to this method
  health::LastSnapshot snapshot_;
  bool begun_ = false;
  bool reading_ = false;
  bool ended_ = false;
  Alive alive_;
  LeaderGuard guard_;
};

}  // namespace

void RegisterSnapshot(Core* core, grpc::Server* server) {
  metrics::Histogram* const duration =
      &core->options().metrics->NewHistogram("etcd_disk_backend_snapshot_duration_seconds",
                                             "The latency distribution of backend snapshots.", 0.01, 2, 17);
  AddStream(core, server, "/etcdserverpb.Maintenance/Snapshot", grpc::MethodKind::kServerStream,
            [duration](Core* owner, MethodStats* stats, grpc::StreamWriter& writer) {
              return std::make_unique<SnapshotHandler>(owner, stats, writer, duration);
            });
}

}  // namespace kvorum::api_v3
