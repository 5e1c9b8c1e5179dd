#include <utility>

#include "apply/kv.h"
#include "apply/request_view.h"
#include "sim/client.h"
#include "sim/users.h"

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
  member.Propose({kind, request.SerializeAsString()}, IdentityAt(member, user), MonotonicTime::max(),
                 [done = std::move(done)](const apply::Result& result) mutable {
                   if (!result.status.ok()) return done(result.status);
                   done(Decode<Response>(result.body, result.revision));
                 });
}

/// Confirms that a read is linearizable, then does it.
void Read(member::Member& member, bool serializable, absl::AnyInvocable<void(absl::Status)> read) {
  if (serializable || member.ConfirmRead(MonotonicTime::max(), &read)) read(absl::OkStatus());
}

struct Asker {
  member::Member& member;
  const std::string& user;
  Done done;

  void operator()(const etcdserverpb::RangeRequest& request) {
    Read(member, request.serializable(),
         [&member = member, user = user, encoded = request.SerializeAsString(),
          done = std::move(done)](const absl::Status& status) mutable {
           if (!status.ok()) return done(status);
           absl::StatusOr<apply::KvReply> reply =
               member.OpenRead(IdentityAt(member, user)).ShortRange(*apply::ParseRangeRequest(encoded));
           if (!reply.ok()) return done(reply.status());
           done(Decode<etcdserverpb::RangeResponse>(reply->body, reply->revision));
         });
  }
  void operator()(const etcdserverpb::TxnRequest& request) {
    std::string encoded = request.SerializeAsString();
    if (!apply::IsReadOnly(*apply::ParseTxnRequest(encoded))) {
      return Propose<etcdserverpb::TxnResponse>(member, apply::RequestKind::kTxn, request, user,
                                                std::move(done));
    }
    const bool serializable = apply::IsSerializable(*apply::ParseTxnRequest(encoded));
    Read(member, serializable,
         [&member = member, user = user, encoded = std::move(encoded),
          done = std::move(done)](const absl::Status& status) mutable {
           if (!status.ok()) return done(status);
           absl::StatusOr<apply::KvReply> reply =
               member.OpenRead(IdentityAt(member, user)).Txn(*apply::ParseTxnRequest(encoded));
           if (!reply.ok()) return done(reply.status());
           done(Decode<etcdserverpb::TxnResponse>(reply->body, reply->revision));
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
          member.WaitCompacted(
              revision, [answer = *std::move(answer), done = std::move(done)](absl::Status status) mutable {
                if (!status.ok()) return done(std::move(status));
                done(std::move(answer));
              });
        });
  }
};

}  // namespace

void Ask(member::Member& member, const Operation::Request& request, Done done, const std::string& user) {
  std::visit(Asker{.member = member, .user = user, .done = std::move(done)}, request);
}

}  // namespace kvorum::sim
