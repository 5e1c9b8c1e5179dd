#include <ostream>

#include "base/config/go_text.h"
#include "base/status.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/key_output.h"
#include "cmd/kvorumctl/key_requests.h"
#include "cmd/kvorumctl/key_tree.h"
#include "fmt/format.h"
#include "fmt/ostream.h"

namespace kvorum::ctl {
namespace {

using etcdserverpb::RangeResponse;

/// Reads the range with RangeStream, and merges the pieces.
absl::StatusOr<RangeResponse> ReadStream(cli::Connection& connection,
                                         const etcdserverpb::RangeRequest& request) {
  RangeResponse whole;
  const auto merge = [&whole](std::string_view message) {
    etcdserverpb::RangeStreamResponse piece;
    if (piece.ParseFromArray(message.data(), static_cast<int>(message.size())))
      whole.MergeFrom(piece.range_response());
  };
  KVORUM_RETURN_IF_ERROR(connection.ReadStream("/etcdserverpb.KV/RangeStream", request.SerializeAsString(),
                                               connection.settings().command_timeout, merge));
  return whole;
}

/// Prints `{"key":"a","value":"text"}` for each pair. Binary data is in base64, under another field name.
void PrintTextJson(Session& session, const RangeResponse& response) {
  for (const mvccpb::KeyValue& pair : response.kvs()) {
    cli::JsonObject object;
    object.Text("key", pair.key());
    if (!session.IsOn("keys-only")) object.Text("value", pair.value());
    object.Add("create_revision", pair.create_revision());
    object.Add("mod_revision", pair.mod_revision()).Add("version", pair.version());
    if (pair.lease() != 0) object.Text("lease", fmt::format("{:x}", pair.lease()));
    session.PrintJson(object.text());
  }
}

/// Reads page by page, because only the sizes of the values are needed.
absl::Status PrintTree(Session& session, cli::Connection& connection,
                       const etcdserverpb::RangeRequest& request) {
  KeySizes keys;
  client::PairReader pairs = connection.ReadPairs(request);
  while (request.limit() <= 0 || std::ssize(keys) < request.limit()) {
    KVORUM_ASSIGN_OR_RETURN(const mvccpb::KeyValue* pair, pairs.Next());
    if (pair == nullptr) break;
    keys.emplace_back(pair->key(), pair->value().size());
  }
  session.out << KeyTree(keys);
  return absl::OkStatus();
}

/// The formats of --output.
absl::Status PrintAs(Session& session, const std::string& output, const RangeResponse& response) {
  if (output == "raw") {
    for (const mvccpb::KeyValue& pair : response.kvs()) session.out << pair.value();
  } else if (output == "json") {
    PrintTextJson(session, response);
  } else if (output == "tree") {
    KeySizes keys;
    for (const mvccpb::KeyValue& pair : response.kvs()) keys.emplace_back(pair.key(), pair.value().size());
    session.out << KeyTree(keys);
  } else {
    return cli::ExitWith(cli::kExitBadFeature,
                         fmt::format("unknown output format {}: use raw, json or tree", Quoted(output)));
  }
  return absl::OkStatus();
}

absl::Status Get(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(const etcdserverpb::RangeRequest request, GetRequest(session.arguments()));
  if (!session.Text("output").empty() && session.Text("write-out") != "simple" &&
      session.Text("write-out") != session.Text("output"))
    return BadArguments("--output and --write-out contradict each other");
  if (const std::string& output = session.Text("output"); !output.empty()) {
    if (session.IsOn("count-only")) return BadArguments("--count-only cannot be used with --output");
    if (session.IsOn("print-value-only") && output != "raw")
      return BadArguments("--print-value-only cannot be used with --output " + output);
  }
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  const bool is_by_key = request.sort_target() == etcdserverpb::RangeRequest::KEY &&
                         request.sort_order() != etcdserverpb::RangeRequest::DESCEND;
  if (session.Text("output") == "tree" && is_by_key) return PrintTree(session, *connection, request);
  KVORUM_ASSIGN_OR_RETURN(const RangeResponse response,
                          session.IsOn("stream")
                              ? ReadStream(*connection, request)
                              : connection->Read<RangeResponse>("/etcdserverpb.KV/Range", request));
  if (const std::string& output = session.Text("output"); !output.empty())
    return PrintAs(session, output, response);
  if (session.IsOn("count-only") && session.format() != cli::Format::kFields) {
    return BadArguments("--count-only is only for `--write-out=fields`");
  }
  const bool value_only = session.IsOn("print-value-only");
  if (value_only && session.format() != cli::Format::kSimple) {
    return BadArguments("print-value-only is only for `--write-out=simple`");
  }
  return session.Show(response, {.simple = [&] { PrintSimple(session, response, value_only); },
                                 .fields = [&] { PrintFields(session, response); }});
}

/// The lease for --ttl: "30" or "5m".
absl::StatusOr<int64_t> GrantFor(Session& session) {
  const Arguments& arguments = session.arguments();
  if (arguments.IsGiven("lease") || arguments.IsOn("ignore-lease"))
    return BadArguments("--ttl cannot be used with --lease or --ignore-lease");
  const std::string& text = arguments.Text("ttl");
  const auto ttl =
      config::ParseDuration(text.find_first_not_of("0123456789") == std::string::npos ? text + "s" : text);
  if (!ttl || ttl->count() <= 0)
    return BadArguments("--ttl takes seconds or a duration above 0, such as 30 or 5m");
  etcdserverpb::LeaseGrantRequest request;
  request.set_ttl(std::chrono::ceil<std::chrono::seconds>(*ttl).count());
  KVORUM_ASSIGN_OR_RETURN(const auto lease, session.Write<etcdserverpb::LeaseGrantResponse>(
                                                "/etcdserverpb.Lease/LeaseGrant", request));
  if (lease.ttl() > request.ttl())
    cli::PrintNotice(fmt::format("Warning: the shortest TTL of this cluster is {}s\n", lease.ttl()));
  return lease.id();
}

absl::Status Put(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(etcdserverpb::PutRequest request, PutRequest(session.arguments(), true));
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  const bool has_ttl = session.arguments().IsGiven("ttl");
  if (has_ttl) {
    KVORUM_ASSIGN_OR_RETURN(const int64_t lease, GrantFor(session));
    request.set_lease(lease);
  }
  const auto response =
      connection->CallRaw<etcdserverpb::PutResponse>("/etcdserverpb.KV/Put", request, client::Retry::kNo);
  if (response.ok()) return ShowKeys(session, *response);
  if (has_ttl && !client::MayHaveHappened(response.status())) {
    etcdserverpb::LeaseRevokeRequest unused;
    unused.set_id(request.lease());
    connection->Write<etcdserverpb::LeaseRevokeResponse>("/etcdserverpb.Lease/LeaseRevoke", unused)
        .IgnoreError();
  }
  return connection->Explain(response.status());
}

absl::Status Delete(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(const etcdserverpb::DeleteRangeRequest request, DeleteRequest(session.arguments()));
  KVORUM_ASSIGN_OR_RETURN(const auto response, session.Write<etcdserverpb::DeleteRangeResponse>(
                                                   "/etcdserverpb.KV/DeleteRange", request));
  return ShowKeys(session, response);
}

absl::Status Compact(Session& session) {
  if (session.words().size() != 1) return BadArguments("compaction command needs 1 argument");
  etcdserverpb::CompactionRequest request;
  const std::string& text = session.words()[0];
  std::optional<int64_t> revision = ParseDecimal(text);
  if (text == "current") {
    etcdserverpb::RangeRequest range;
    range.set_key(text);
    range.set_count_only(true);
    KVORUM_ASSIGN_OR_RETURN(const auto now,
                            session.Read<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", range));
    revision = now.header().revision();
  } else if (!revision) {
    return cli::ExitWith(cli::kExitError, fmt::format("{} is not a valid number", Quoted(text)));
  }
  request.set_revision(*revision);
  request.set_physical(session.IsOn("physical"));
  const absl::Status status =
      session.Write<etcdserverpb::CompactionResponse>("/etcdserverpb.KV/Compact", request).status();
  if (text != "current" || !std::string(status.message()).ends_with("has been compacted"))
    KVORUM_RETURN_IF_ERROR(status);
  session.out << "compacted revision " << *revision << '\n';
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> KeyCommands() {
  std::vector<CommandFlag> put_flags = PutFlags();
  put_flags.push_back({"ttl", "", "Delete the key after this many seconds, or after a duration such as 5m"});
  return {
      {.name = "get",
       .usage = "KEY [END]",
       .summary = "Shows a key, or the keys from KEY up to END",
       .example = "get --prefix config/",
       .group = Group::kKeys,
       .flags = GetFlags(),
       .is_long = true,
       .run = &Get},
      {.name = "put",
       .usage = "KEY [VALUE]",
       .summary = "Writes a key; reads the value from standard input if VALUE is missing",
       .example = "put config/color blue",
       .group = Group::kKeys,
       .flags = std::move(put_flags),
       .run = &Put},
      {.name = "del",
       .usage = "KEY [END]",
       .summary = "Deletes a key, or the keys from KEY up to END",
       .example = "del --prefix config/",
       .group = Group::kKeys,
       .flags = DeleteFlags(),
       .run = &Delete},
      {.name = "compaction",
       .usage = "REVISION|current",
       .summary = "Deletes the history before a revision",
       .example = "compaction 1000",
       .group = Group::kKeys,
       .flags = {{"physical", "false", "Wait until the history is physically removed from the database",
                  true}},
       .run = &Compact},
  };
}

}  // namespace kvorum::ctl
