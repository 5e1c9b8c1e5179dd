#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/shell_word.h"
#include "base/status.h"
#include "cmd/cli/extra_words.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/go_json.h"
#include "cmd/kvorumctl/key_requests.h"
#include "cmd/kvorumctl/members.h"
#include "fmt/format.h"
#include "fmt/ostream.h"

namespace kvorum::ctl {
namespace {

absl::StatusOr<uint64_t> MemberOf(Session& session) {
  if (session.words().size() != 1) return BadArguments("member ID is not provided");
  return MemberFrom(session, session.words()[0], "bad member ID arg ({}), expecting ID in Hex");
}

template <typename Request>
void SetPeerUrls(const std::string& urls, Request* request) {
  for (const absl::string_view url : absl::StrSplit(urls, ',')) request->add_peerurls(std::string(url));
}

/// Prints `simple`, or the response in JSON, in which --hex makes ids hexadecimal.
template <typename Response>
absl::Status ShowMemberChange(Session& session, const Response& response, const std::string& simple) {
  return session.Show(response,
                      {.simple = [&] { session.out << simple; },
                       .json = [&] { return GoJson(response, session.hex() ? Ids::kHex : Ids::kNumbers); }});
}

/// Uses double quotes like etcdctl, unless a shell would change the text inside them.
std::string SettingText(const std::string& text) {
  std::string quoted = Quoted(text);
  return quoted.find_first_of("\\$`!") == std::string::npos ? quoted : ShellWord(text);
}

absl::Status Add(Session& session) {
  const std::vector<std::string>& words = session.words();
  if (words.empty()) return BadArguments("member name not provided");
  if (words.size() > 1) {
    std::string error = "too many arguments";
    for (const std::string& word : words) {
      if (absl::AsciiStrToLower(word).starts_with("http")) {
        error += fmt::format(", did you mean --peer-urls={}", word);
      }
    }
    return BadArguments(error);
  }
  const std::string& urls = session.Text("peer-urls");
  if (urls.empty()) return BadArguments("member peer urls not provided");
  etcdserverpb::MemberAddRequest request;
  SetPeerUrls(urls, &request);
  request.set_islearner(session.IsOn("learner"));
  KVORUM_ASSIGN_OR_RETURN(const auto response, session.Write<etcdserverpb::MemberAddResponse>(
                                                   "/etcdserverpb.Cluster/MemberAdd", request));
  // The new member's --initial-cluster.
  std::vector<std::string> cluster;
  for (const etcdserverpb::Member& member : response.members()) {
    const std::string& name = member.id() == response.member().id() ? words[0] : member.name();
    for (const std::string& url : member.peerurls()) cluster.push_back(fmt::format("{}={}", name, url));
  }
  return ShowMemberChange(
      session, response,
      fmt::format("Member {:16x} added{}to cluster {:16x}\n\n"
                  "ETCD_NAME={}\nETCD_INITIAL_CLUSTER={}\nETCD_INITIAL_ADVERTISE_PEER_URLS={}\n"
                  "ETCD_INITIAL_CLUSTER_STATE=\"existing\"\n",
                  response.member().id(), response.member().islearner() ? " as learner " : " ",
                  response.header().cluster_id(), SettingText(words[0]),
                  SettingText(absl::StrJoin(cluster, ",")), SettingText(urls)));
}

template <typename Response, typename Request>
absl::Status ChangeMember(Session& session, const char* method, uint64_t id, Request request,
                          const char* verb) {
  request.set_id(id);
  KVORUM_ASSIGN_OR_RETURN(const Response response, session.Write<Response>(method, request));
  const uint64_t cluster = response.header().cluster_id();
  return ShowMemberChange(session, response,
                          fmt::format("Member {:16x} {} cluster {:16x}\n", id, verb, cluster));
}

absl::Status Remove(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(const uint64_t id, MemberOf(session));
  return ChangeMember<etcdserverpb::MemberRemoveResponse>(
      session, "/etcdserverpb.Cluster/MemberRemove", id, etcdserverpb::MemberRemoveRequest(), "removed from");
}

absl::Status Update(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(const uint64_t id, MemberOf(session));
  if (session.Text("peer-urls").empty()) return BadArguments("member peer urls not provided");
  etcdserverpb::MemberUpdateRequest request;
  SetPeerUrls(session.Text("peer-urls"), &request);
  return ChangeMember<etcdserverpb::MemberUpdateResponse>(session, "/etcdserverpb.Cluster/MemberUpdate", id,
                                                          request, "updated in");
}

absl::Status Promote(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(const uint64_t id, MemberOf(session));
  return ChangeMember<etcdserverpb::MemberPromoteResponse>(session, "/etcdserverpb.Cluster/MemberPromote", id,
                                                           etcdserverpb::MemberPromoteRequest(),
                                                           "promoted in");
}

absl::Status List(Session& session) {
  KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(session.arguments(), 0));
  KVORUM_ASSIGN_OR_RETURN(const bool serializable, IsSerializable(session.Text("consistency")));
  etcdserverpb::MemberListRequest request;
  request.set_linearizable(!serializable);
  KVORUM_ASSIGN_OR_RETURN(const auto response, session.Read<etcdserverpb::MemberListResponse>(
                                                   "/etcdserverpb.Cluster/MemberList", request));
  Rows rows;
  for (const etcdserverpb::Member& member : response.members()) {
    rows.push_back({fmt::format("{:x}", member.id()), member.name().empty() ? "unstarted" : "started",
                    member.name(), absl::StrJoin(member.peerurls(), ","),
                    absl::StrJoin(member.clienturls(), ","), member.islearner() ? "true" : "false"});
  }
  const auto simple = [&] { session.out << Lines(rows); };
  const auto fields = [&] {
    session.PrintFields(response.header());
    for (const etcdserverpb::Member& member : response.members()) {
      session.PrintId("ID", member.id());
      fmt::print(session.out, "\"Name\" : {}\n", Quoted(member.name()));
      for (const std::string& url : member.peerurls())
        fmt::print(session.out, "\"PeerURL\" : {}\n", Quoted(url));
      for (const std::string& url : member.clienturls())
        fmt::print(session.out, "\"ClientURL\" : {}\n", Quoted(url));
      fmt::print(session.out, "\"IsLearner\" : {}\n\n", member.islearner());
    }
  };
  return session.Show(
      response,
      {.simple = simple,
       .fields = fields,
       .table =
           [&] { return Table({"ID", "Status", "Name", "Peer Addrs", "Client Addrs", "Is Learner"}, rows); },
       .json = [&] { return GoJson(response, session.hex() ? Ids::kHex : Ids::kNumbers); }});
}

}  // namespace

std::vector<Command> MemberCommands() {
  const CommandFlag peer_urls = {"peer-urls", "", "Peer URLs of the member, separated by commas"};
  return {
      {.name = "member list",
       .usage = "",
       .summary = "Lists the members",
       .example = "member list -w table",
       .group = Group::kCluster,
       .flags = {{"consistency", "l",
                  "l: linearizable; s: serializable (served by one member, may be stale)"}},
       .run = &List},
      {.name = "member add",
       .usage = "NAME",
       .summary = "Adds a member and shows the settings to start it with",
       .example = "member add c --peer-urls=http://10.0.0.3:2380 --learner",
       .group = Group::kCluster,
       .flags = {peer_urls,
                 {"learner", "false", "Add the member as a learner, which does not vote until it is promoted",
                  true}},
       .run = &Add},
      {.name = "member remove",
       .usage = "MEMBER",
       .summary = "Removes a member, by its name or ID",
       .example = "member remove 8211f1d0f64f3269",
       .group = Group::kCluster,
       .run = &Remove},
      {.name = "member update",
       .usage = "MEMBER",
       .summary = "Changes the peer URLs of a member",
       .example = "member update 8211f1d0f64f3269 --peer-urls=http://10.0.0.4:2380",
       .group = Group::kCluster,
       .flags = {peer_urls},
       .run = &Update},
      {.name = "member promote",
       .usage = "MEMBER",
       .summary = "Turns a learner into a voting member",
       .example = "member promote c",
       .group = Group::kCluster,
       .run = &Promote},
  };
}

}  // namespace kvorum::ctl
