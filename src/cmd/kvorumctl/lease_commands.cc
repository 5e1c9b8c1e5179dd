#include <memory>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "api/client/renewer.h"
#include "base/status.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/extra_words.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/go_json.h"
#include "fmt/format.h"
#include "fmt/ostream.h"

namespace kvorum::ctl {
namespace {

using etcdserverpb::LeaseKeepAliveResponse;

constexpr std::chrono::seconds kFirstRenewalTimeout(60);

absl::StatusOr<int64_t> LeaseOf(Session& session, std::string_view usage) {
  if (session.words().size() != 1) return BadArguments(usage);
  KVORUM_ASSIGN_OR_RETURN(const uint64_t id, IdFrom(IdKind::kLease, session.words()[0],
                                                    "bad lease ID arg ({}), expecting ID in Hex"));
  return static_cast<int64_t>(id);
}

absl::Status LeaseError(std::string_view verb, const absl::Status& status) {
  if (cli::ExitStatusOf(status) != cli::kExitError) return status;
  const std::string cause(status.message());
  return cli::ExitWith(cli::kExitError, fmt::format("failed to {} lease ({})", verb, cause));
}

absl::Status Grant(Session& session) {
  if (session.words().size() != 1) return BadArguments("lease grant command needs TTL argument");
  const std::string& text = session.words()[0];
  const std::optional<int64_t> ttl = ParseDecimal(text);
  if (!ttl) {
    return BadArguments(fmt::format("bad TTL ({} is not a valid number)", Quoted(text)));
  }
  etcdserverpb::LeaseGrantRequest request;
  request.set_ttl(*ttl);
  const auto response =
      session.Write<etcdserverpb::LeaseGrantResponse>("/etcdserverpb.Lease/LeaseGrant", request);
  if (!response.ok()) return LeaseError("grant", response.status());
  return session.Show(*response, {.simple =
                                      [&] {
                                        fmt::print(session.out, "lease {:016x} granted with TTL({}s)\n",
                                                   response->id(), response->ttl());
                                      },
                                  .fields =
                                      [&] {
                                        session.PrintFields(response->header());
                                        session.PrintLease("ID", response->id());
                                        fmt::print(session.out, "\"TTL\" : {}\n", response->ttl());
                                      },
                                  .json =
                                      [&] {
                                        return fmt::format("{{{}\"ID\":{},\"TTL\":{},\"Error\":{}}}",
                                                           GoJsonFields(response->header()), response->id(),
                                                           response->ttl(), Quoted(response->error()));
                                      }});
}

absl::Status Revoke(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(const int64_t id, LeaseOf(session, "lease revoke command needs 1 argument"));
  etcdserverpb::LeaseRevokeRequest request;
  request.set_id(id);
  const auto response =
      session.Write<etcdserverpb::LeaseRevokeResponse>("/etcdserverpb.Lease/LeaseRevoke", request);
  if (!response.ok()) return LeaseError("revoke", response.status());
  return session.Show(*response, {.simple = [&] { fmt::print(session.out, "lease {:016x} revoked\n", id); },
                                  .fields = [&] { session.PrintFields(response->header()); }});
}

absl::Status AsConnectionError(const absl::Status& status) {
  return cli::ExitWith(cli::kExitBadConnection, MessageView(status));
}

absl::Status TimeToLive(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(const int64_t id,
                          LeaseOf(session, "lease timetolive command needs lease ID as argument"));
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(id);
  request.set_keys(session.IsOn("keys"));
  const auto response = session.Read<etcdserverpb::LeaseTimeToLiveResponse>(
      "/etcdserverpb.Lease/LeaseTimeToLive", request, cli::TimeLimit::kNoTimeout);
  if (!response.ok()) return AsConnectionError(response.status());
  const auto simple = [&] {
    if (response->grantedttl() == 0 && response->ttl() == -1) {
      fmt::print(session.out, "lease {:016x} already expired\n", response->id());
      return;
    }
    fmt::print(session.out, "lease {:016x} granted with TTL({}s), remaining({}s)", response->id(),
               response->grantedttl(), response->ttl());
    if (session.IsOn("keys"))
      fmt::print(session.out, ", attached keys([{}])", cli::Shown(absl::StrJoin(response->keys(), " ")));
    session.out << '\n';
  };
  const auto fields = [&] {
    session.PrintFields(response->header());
    session.PrintLease("ID", response->id());
    fmt::print(session.out, "\"TTL\" : {}\n\"GrantedTTL\" : {}\n", response->ttl(), response->grantedttl());
    for (const std::string& key : response->keys()) fmt::print(session.out, "\"Key\" : {}\n", Quoted(key));
  };
  const auto json = [&] {
    std::string keys;
    for (const std::string& key : response->keys()) {
      keys += fmt::format("{}\"{}\"", keys.empty() ? "" : ",", absl::Base64Escape(key));
    }
    return fmt::format("{{{}\"id\":{},\"ttl\":{},\"granted-ttl\":{},\"keys\":{}}}",
                       GoJsonFields(response->header()), response->id(), response->ttl(),
                       response->grantedttl(), keys.empty() ? "null" : "[" + keys + "]");
  };
  return session.Show(*response, {.simple = simple, .fields = fields, .json = json});
}

absl::Status List(Session& session) {
  KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(session.arguments(), 0));
  const auto response = session.Read<etcdserverpb::LeaseLeasesResponse>(
      "/etcdserverpb.Lease/LeaseLeases", etcdserverpb::LeaseLeasesRequest(), cli::TimeLimit::kNoTimeout);
  if (!response.ok()) return AsConnectionError(response.status());
  const auto simple = [&] {
    fmt::print(session.out, "found {} leases\n", response->leases_size());
    for (const auto& lease : response->leases()) fmt::print(session.out, "{:016x}\n", lease.id());
  };
  const auto fields = [&] {
    session.PrintFields(response->header());
    for (const auto& lease : response->leases()) {
      session.PrintLease("ID", lease.id());
    }
  };
  const auto json = [&] {
    std::string leases;
    for (const auto& lease : response->leases()) {
      leases += fmt::format("{}{{\"id\":{}}}", leases.empty() ? "" : ",", lease.id());
    }
    return fmt::format("{{{}\"leases\":[{}]}}", GoJsonFields(response->header()), leases);
  };
  return session.Show(*response, {.simple = simple, .fields = fields, .json = json});
}

absl::Status ShowRenewal(Session& session, const LeaseKeepAliveResponse& response) {
  return session.Show(response, {.simple =
                                     [&] {
                                       fmt::print(session.out, "lease {:016x} keepalived with TTL({})\n",
                                                  response.id(), response.ttl());
                                     },
                                 .fields =
                                     [&] {
                                       session.PrintFields(response.header());
                                       session.PrintLease("ID", response.id());
                                       fmt::print(session.out, "\"TTL\" : {}\n", response.ttl());
                                     },
                                 .json =
                                     [&] {
                                       return fmt::format("{{{}\"ID\":{},\"TTL\":{}}}",
                                                          GoJsonFields(response.header()), response.id(),
                                                          response.ttl());
                                     }});
}

absl::Status KeepAlive(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(const int64_t id,
                          LeaseOf(session, "lease keep-alive command needs lease ID as argument"));
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  const bool once = session.IsOn("once");
  cli::Ending end;
  client::Renewer::Callbacks callbacks;
  callbacks.on_renewed = [&](const LeaseKeepAliveResponse& response) {
    if (end.IsSet()) return;
    absl::Status shown = ShowRenewal(session, response);
    shown.Update(session.Flush());
    if (once || !shown.ok()) end.Set(shown);
  };
  callbacks.on_lost = [&](const absl::Status& why) {
    if (!absl::IsNotFound(why) || once) return end.Set(AsConnectionError(why));
    const bool is_simple = session.format() == cli::Format::kSimple;
    if (is_simple) fmt::print(session.out, "lease {:016x} expired or revoked.\n", id);
    end.Set(is_simple ? cli::ExitWith(cli::kExitBadConnection, "") : AsConnectionError(why));
  };
  // The remaining TTL is unknown until the first response.
  const auto timeout =
      once ? connection->settings().command_timeout
           : std::max<std::chrono::nanoseconds>(connection->settings().command_timeout, kFirstRenewalTimeout);
  const auto renewer =
      client::Renewer::Start(connection->cluster(), id, SystemClock().Now() + timeout, std::move(callbacks));
  absl::Status status = end.Wait();
  renewer->End();
  connection->cluster()->Stop();
  return status;
}

}  // namespace

std::vector<Command> LeaseCommands() {
  return {
      {.name = "lease grant",
       .usage = "SECONDS",
       .summary = "Creates a lease",
       .example = "lease grant 60",
       .group = Group::kKeys,
       .run = &Grant},
      {.name = "lease revoke",
       .usage = "LEASE",
       .summary = "Revokes a lease and deletes its keys",
       .example = "lease revoke 32695410dcc0ca06",
       .group = Group::kKeys,
       .run = &Revoke},
      {.name = "lease timetolive",
       .usage = "LEASE",
       .summary = "Shows how much time a lease has left",
       .example = "lease timetolive --keys 32695410dcc0ca06",
       .group = Group::kKeys,
       .flags = {{"keys", "false", "Also show its keys", true}},
       .run = &TimeToLive},
      {.name = "lease list",
       .usage = "",
       .summary = "Lists the leases",
       .example = "lease list",
       .group = Group::kKeys,
       .run = &List},
      {.name = "lease keep-alive",
       .usage = "LEASE",
       .summary = "Keeps a lease alive as long as the command runs",
       .example = "lease keep-alive 32695410dcc0ca06",
       .group = Group::kKeys,
       .flags = {{"once", "false", "Renew it only once", true}},
       .run = &KeepAlive},
  };
}

}  // namespace kvorum::ctl
