#include <utility>

#include "base/status.h"
#include "base/wire.h"
#include "sim/client.h"
#include "sim/clients/users.h"
#include "sim/clients/wire.h"
#include "store/apply/kv.h"
#include "store/apply/request_view.h"

namespace kvorum::sim {

namespace {

using Done = absl::AnyInvocable<void(absl::StatusOr<Operation::Response>)>;

template <typename Response>
absl::StatusOr<Operation::Response> Decode(const std::string& body, int64_t revision) {
  Response response;
  if (!response.ParseFromString(body)) return absl::DataLossError("a reply that cannot be read");
  response.mutable_header()->set_revision(revision);
  return Operation::Response(std::move(response));
}

template <typename Response>
void Propose(member::Member& member, apply::RequestKind kind, const google::protobuf::MessageLite& request,
             const std::string& user, Done done) {
  member.writes().Propose({kind, request.SerializeAsString()}, IdentityAt(member, user), MonotonicTime::max(),
                          [done = std::move(done)](const apply::Result& result) mutable {
                            if (!result.status.ok()) return done(result.status);
                            done(Decode<Response>(result.body, result.revision));
                          });
}

/// A read of the newest revision that a compaction has overtaken says nothing about the store.
absl::Status ErrorOfRange(const absl::Status& status, int64_t revision) {
  const bool overtaken = absl::IsOutOfRange(status) && revision <= 0;
  return overtaken ? absl::UnavailableError("overtaken by a compaction") : status;
}

/// Confirms that a read is linearizable, then does it.
void Read(Node& node, bool serializable, absl::AnyInvocable<void(absl::Status)> read) {
  if (serializable) return read(absl::OkStatus());
  node.running()->reads().ConfirmOn(*node.read_threads().home, MonotonicTime::max(), std::move(read));
}

/// A range, read as a whole or in chunks, as the v3 API does for Range and RangeStream. Shared with its
/// callback that is under way.
class RangeCall : public std::enable_shared_from_this<RangeCall> {
 public:
  RangeCall(Node* node, const etcdserverpb::RangeRequest& request, Done done)
      : node_(*node),
        encoded_(std::make_shared<const std::string>(request.SerializeAsString())),
        done_(std::move(done)) {}

  void Begin(const std::string& user) {
    member::Member& member = *node_.running();
    const auth::Identity caller = IdentityAt(member, user);
    const reads::ReadView view = member.reads().Open(caller);
    const apply::RangeRequestView request = *apply::ParseRangeRequest(*encoded_);
    if (member.applied_index() % kChunkedOneIn == 0) {
      auto chunks = view.Chunks(request, encoded_);
      if (!chunks.ok()) return done_(chunks.status());
      chunks_ = *std::move(chunks);
      return NextChunk();
    }
    absl::StatusOr<reads::RangeRead> read = view.Range(request);
    if (!read.ok()) return done_(read.status());
    if (auto answer = read->TryNow()) return void(Take(*std::move(answer)));
    std::move(*read).Finish(node_.read_threads(), std::make_shared<std::atomic<bool>>(false),
                            [self = shared_from_this()](absl::StatusOr<reads::RangeAnswer> answer) {
                              self->Take(std::move(answer));
                            });
  }
  void Fail(const absl::Status& status) { done_(status); }

 private:
  static constexpr uint64_t kChunkedOneIn = 4;
  static constexpr int64_t kChunkRecords = 3;
  static constexpr size_t kCopyBytes = 37;

  void NextChunk() {
    auto again = [self = shared_from_this()] { self->NextChunk(); };
    auto chunk = chunks_->Next(kChunkRecords);
    if (!chunk) return chunks_->Wait(node_.read_threads(), std::move(again));
    if (Take(*std::move(chunk))) node_.read_threads().home->Post(std::move(again));
  }

  /// Returns whether more follows.
  bool Take(absl::StatusOr<reads::RangeAnswer> answer) {
    const absl::Status status = answer.ok() ? Copy(answer->records) : answer.status();
    if (!status.ok()) {
      done_(ErrorOfRange(status, apply::ParseRangeRequest(*encoded_)->revision));
      return false;
    }
    if (!answer->last) return true;
    if (answer->more) wire::AppendUint(body_, etcdserverpb::RangeResponse::kMoreFieldNumber, 1);
    wire::AppendUint(body_, etcdserverpb::RangeResponse::kCountFieldNumber, answer->count);
    done_(Decode<etcdserverpb::RangeResponse>(body_, answer->revision));
    return false;
  }

  absl::Status Copy(reads::Records& records) {
    size_t at = body_.size();
    body_.resize(at + records.size());
    if (records.checked() && records.size() <= node_.running()->options().read_limits.checked_bytes) {
      records.CopyTo(body_.data() + at);
      return absl::OkStatus();
    }
    for (; at < body_.size(); at += kCopyBytes) {
      KVORUM_RETURN_IF_ERROR(records.Read(body_.data() + at, std::min(kCopyBytes, body_.size() - at)));
    }
    return absl::OkStatus();
  }

  Node& node_;
  const std::shared_ptr<const std::string> encoded_;  // shared with chunks_
  Done done_;
  std::unique_ptr<reads::RangeChunks> chunks_;
  std::string body_;
};

/// On the thread for long reads, unless it reads little.
void ReadTxn(Node& node, const auth::Identity& caller, std::string encoded, Done done) {
  member::Reads& reads = node.running()->reads();
  const bool little = reads.Open(caller).ReadsLittle(*apply::ParseTxnRequest(encoded));
  auto read = [&reads, caller, encoded = std::move(encoded), done = std::move(done)]() mutable {
    const absl::StatusOr<apply::KvReply> reply = reads.Open(caller).Txn(*apply::ParseTxnRequest(encoded));
    if (!reply.ok()) return done(reply.status());
    done(Decode<etcdserverpb::TxnResponse>(reply->body, reply->revision));
  };
  little ? read() : node.read_threads().bulk->Post(std::move(read));
}

struct Asker {
  Node& node;
  member::Member& member;
  const std::string& user;
  Done done;

  void operator()(const etcdserverpb::RangeRequest& request) {
    auto call = std::make_shared<RangeCall>(&node, request, std::move(done));
    Read(node, request.serializable(), [call, user = user](const absl::Status& status) {
      status.ok() ? call->Begin(user) : call->Fail(status);
    });
  }
  void operator()(const etcdserverpb::TxnRequest& request) {
    std::string encoded = request.SerializeAsString();
    if (!apply::IsReadOnly(*apply::ParseTxnRequest(encoded))) {
      return Propose<etcdserverpb::TxnResponse>(member, apply::RequestKind::kTxn, request, user,
                                                std::move(done));
    }
    const bool serializable = apply::IsSerializable(*apply::ParseTxnRequest(encoded));
    Read(node, serializable,
         [&node = node, user = user, encoded = std::move(encoded),
          done = std::move(done)](const absl::Status& status) mutable {
           if (!status.ok()) return done(status);
           ReadTxn(node, IdentityAt(*node.running(), user), std::move(encoded), std::move(done));
         });
  }
  void operator()(const etcdserverpb::PutRequest& request) {
    Propose<etcdserverpb::PutResponse>(member, apply::RequestKind::kPut, request, user, std::move(done));
  }
  void operator()(const etcdserverpb::DeleteRangeRequest& request) {
    Propose<etcdserverpb::DeleteRangeResponse>(member, apply::RequestKind::kDeleteRange, request, user,
                                               std::move(done));
  }
  void operator()(const etcdserverpb::CompactionRequest& request) {
    if (!request.physical()) {
      return Propose<etcdserverpb::CompactionResponse>(member, apply::RequestKind::kCompaction, request, user,
                                                       std::move(done));
    }
    Propose<etcdserverpb::CompactionResponse>(
        member, apply::RequestKind::kCompaction, request, user,
        [&member = member, revision = request.revision(),
         done = std::move(done)](absl::StatusOr<Operation::Response> answer) mutable {
          if (!answer.ok()) return done(std::move(answer));
          member.database().WaitCompacted(
              revision, [answer = *std::move(answer), done = std::move(done)](absl::Status status) mutable {
                if (!status.ok()) return done(std::move(status));
                done(std::move(answer));
              });
        });
  }
};

/// The same through the API.
struct WireAsker {
  Node& node;
  const std::string& user;
  Done done;

  template <typename Response>
  void Call(const std::string& as, const char* method, const google::protobuf::MessageLite& request) {
    node.wire()->Call(node, as, method, request, [done = std::move(done)](const auto& messages) mutable {
      Response response;
      if (!messages.ok()) return done(messages.status());
      KVORUM_CHECK(messages->size() == 1 && response.ParseFromString(messages->front()));
      done(Operation::Response(std::move(response)));
    });
  }

  void operator()(const etcdserverpb::RangeRequest& request) {
    done = [revision = request.revision(),
            done = std::move(done)](absl::StatusOr<Operation::Response> answer) mutable {
      done(answer.ok() ? std::move(answer) : ErrorOfRange(answer.status(), revision));
    };
    if (node.running()->applied_index() % 4 != 0)
      return Call<etcdserverpb::RangeResponse>(user, "/etcdserverpb.KV/Range", request);
    node.wire()->Call(node, user, "/etcdserverpb.KV/RangeStream", request,
                      [done = std::move(done)](const auto& messages) mutable {
                        etcdserverpb::RangeStreamResponse whole;
                        if (!messages.ok()) return done(messages.status());
                        for (const std::string& message : *messages)
                          KVORUM_CHECK(whole.MergeFromString(message));
                        done(Operation::Response(whole.range_response()));
                      });
  }
  void operator()(const etcdserverpb::TxnRequest& request) {
    Call<etcdserverpb::TxnResponse>(user, "/etcdserverpb.KV/Txn", request);
  }
  void operator()(const etcdserverpb::PutRequest& request) {
    Call<etcdserverpb::PutResponse>(user, "/etcdserverpb.KV/Put", request);
  }
  void operator()(const etcdserverpb::DeleteRangeRequest& request) {
    Call<etcdserverpb::DeleteRangeResponse>(user, "/etcdserverpb.KV/DeleteRange", request);
  }
  void operator()(const etcdserverpb::CompactionRequest& request) {
    Call<etcdserverpb::CompactionResponse>(std::string(auth::kRoot), "/etcdserverpb.KV/Compact", request);
  }
};

}  // namespace

void Ask(Node& node, const Operation::Request& request, Done done, const std::string& user) {
  // The API turns a learner's clients away.
  if (node.wire() != nullptr && node.ready())
    return std::visit(WireAsker{.node = node, .user = user, .done = std::move(done)}, request);
  std::visit(Asker{.node = node, .member = *node.running(), .user = user, .done = std::move(done)}, request);
}

}  // namespace kvorum::sim
