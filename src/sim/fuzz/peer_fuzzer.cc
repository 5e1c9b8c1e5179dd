// Sends a script's requests to the peer ports of three members. A party is the receiver: `leader`, or else a
// follower. Besides those of FuzzTarget, the actions are:
//
//   propose, propose-v2, propose-change   a proposal from another member, with the body as its entry
//   MsgApp, MsgVote, ...                  the receiver's last message of that type, or else of any type

#include <map>
#include <string>
#include <utility>

#include "base/crc32c.h"
#include "base/version.h"
#include "consensus/raft/codec.h"
#include "proto/raft.pb.h"
#include "proto/raft_internal.pb.h"
#include "sim/fuzz/target.h"

namespace kvorum::sim {
namespace {

class PeerScript {
 public:
  PeerScript() {
    target_.scene().tap().SetFilter([this](const raft::Message& message) {
      last_of_type_[{message.to, message.type}] = last_[message.to] = message;
      return true;
    });
    target_.scene().Put(leader_, "a", "replicated");
  }
  ~PeerScript() {
    target_.Finish();
    target_.scene().tap().SetFilter(nullptr);
  }

  void Run(const Step& step) {
    Node& receiver = step.party == "leader" ? leader_ : follower_;
    if (target_.RunCommonStep(step, receiver, kPeerPort, headers_)) return;
    if (step.action == "propose") {
      Propose(step, receiver, raftpb::EntryNormal, etcdserverpb::InternalRaftRequest());
    } else if (step.action == "propose-v2") {
      Propose(step, receiver, raftpb::EntryNormal, etcdserverpb::Request());
    } else if (step.action == "propose-change") {
      Propose(step, receiver, raftpb::EntryConfChange, raftpb::ConfChange());
    } else {
      Forge(step, receiver);
    }
  }

 private:
  void Propose(const Step& step, Node& receiver, raftpb::EntryType type,
               const google::protobuf::Message& data) {
    for (const std::string& encoded : target_.MutatorOf(step).Messages(data)) {
      raftpb::Message proposal;
      proposal.set_type(raftpb::MsgProp);
      proposal.set_from(sender_.id().value());
      proposal.set_to(receiver.id().value());
      proposal.add_entries()->set_type(type);
      proposal.mutable_entries(0)->set_data(encoded);
      Post(receiver, proposal);
    }
  }

  void Forge(const Step& step, Node& receiver) {
    target_.AllowStops();
    auto type = static_cast<raftpb::MessageType>(Crc32c(0, step.action) % raftpb::MessageType_ARRAYSIZE);
    raftpb::MessageType_Parse(std::string(step.action), &type);
    const raft::NodeId to(receiver.id().value());
    Mutator mutator = target_.MutatorOf(step);
    for (uint64_t i = 0; i <= step.count; ++i) {
      const auto same = last_of_type_.find({to, static_cast<raft::MessageType>(type)});
      std::string encoded;
      raft::AppendEncoded(encoded, same != last_of_type_.end() ? same->second : last_[to],
                          raft::WireVersion::kV3_6);
      raftpb::Message message;
      message.ParseFromString(encoded);
      message.set_type(type);
      if (i > 0) mutator.Mutate(message);
      Post(receiver, message);
    }
  }

  void Post(Node& receiver, const raftpb::Message& message) {
    target_.wire().CallHttp(
        receiver,
        {.method = "POST", .headers = headers_, .body = message.SerializeAsString(), .below = "/raft"},
        [](const auto&) {}, kPeerPort);
    target_.LetRequestRun();
  }

  FuzzTarget target_{/*members=*/3};
  // The roles at the start of the script.
  Node& leader_ = target_.scene().Leader();
  Node& follower_ = target_.scene().Other(leader_);
  Node& sender_ = target_.scene().Other(leader_, &follower_);
  const http::Headers headers_ = {
      {"x-etcd-cluster-id", fmt::format("{:x}", leader_.member()->cluster_id().value())},
      {"x-server-from", fmt::format("{:x}", sender_.id().value())},
      {"x-server-version", std::string(kApiVersion)}};
  std::map<raft::NodeId, raft::Message> last_;  // by receiver
  std::map<std::pair<raft::NodeId, raft::MessageType>, raft::Message> last_of_type_;
};

}  // namespace
}  // namespace kvorum::sim

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  kvorum::sim::PeerScript script;
  for (const kvorum::sim::Step& step : kvorum::sim::ParseScript({data, size})) script.Run(step);
  return 0;
}
