#include <string>

#include "absl/strings/strip.h"
#include "base/status.h"
#include "cmd/cli/password.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/key_output.h"
#include "cmd/kvorumctl/txn_text.h"

namespace kvorum::ctl {
namespace {

/// The lines up to an empty one, each turned into a message of the transaction.
template <typename Message>
absl::Status ReadPart(absl::StatusOr<Message> (*parse)(std::string_view line),
                      google::protobuf::RepeatedPtrField<Message>* part, size_t max_bytes) {
  for (size_t bytes = 0;;) {
    bool has_end = false;
    KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> line, cli::ReadInputLine(max_bytes, &has_end));
    // A last line without a newline may be truncated.
    if (!line || !has_end) break;
    bytes += line->size();
    if (bytes > max_bytes)
      return cli::ExitWith(cli::kExitInvalidInput,
                           "the transaction exceeds the maximum request size (--max-request-bytes)");
    const absl::string_view text = absl::StripAsciiWhitespace(*line);
    if (text.empty()) return absl::OkStatus();
    KVORUM_ASSIGN_OR_RETURN(*part->Add(), parse(std::string_view(text.data(), text.size())));
  }
  return cli::ExitWith(cli::kExitInvalidInput, "EOF", "End each of the three parts with an empty line.");
}

void PrintSimple(Session& session, const etcdserverpb::TxnResponse& response) {
  session.out << (response.succeeded() ? "SUCCESS\n" : "FAILURE\n");
  for (const etcdserverpb::ResponseOp& part : response.responses()) {
    session.out << '\n';
    if (part.has_response_range()) PrintSimple(session, part.response_range(), false);
    if (part.has_response_put()) PrintSimple(session, part.response_put());
    if (part.has_response_delete_range()) PrintSimple(session, part.response_delete_range());
  }
}

void PrintFields(Session& session, const etcdserverpb::TxnResponse& response) {
  session.PrintFields(response.header());
  session.out << "\"Succeeded\" : " << (response.succeeded() ? "true" : "false") << '\n';
  for (const etcdserverpb::ResponseOp& part : response.responses()) {
    if (part.has_response_range()) PrintFields(session, part.response_range());
    if (part.has_response_put()) PrintFields(session, part.response_put());
    if (part.has_response_delete_range()) PrintFields(session, part.response_delete_range());
  }
}

absl::Status Txn(Session& session) {
  if (!session.words().empty()) return BadArguments("txn command does not accept argument");
  cli::ReserveInputForData();
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  const size_t max_bytes = 4 * settings->cluster.max_send_bytes;  // each byte may be escaped
  const auto prompt = [&](const char* text) {
    if (session.IsOn("interactive")) cli::PrintNotice(std::string(text) + "\n");
  };
  etcdserverpb::TxnRequest request;
  prompt("compares:");
  KVORUM_RETURN_IF_ERROR(ReadPart(&CompareFrom, request.mutable_compare(), max_bytes));
  prompt("success requests (get, put, del):");
  KVORUM_RETURN_IF_ERROR(ReadPart(&OperationFrom, request.mutable_success(), max_bytes));
  prompt("failure requests (get, put, del):");
  KVORUM_RETURN_IF_ERROR(ReadPart(&OperationFrom, request.mutable_failure(), max_bytes));
  if (const std::vector<std::string> rest = cli::ReadLeftoverLines(); !rest.empty()) {
    return cli::ExitWith(cli::kExitInvalidInput, "unexpected line after the transaction: " + Quoted(rest[0]),
                         "A transaction has three parts, and each empty line ends one.");
  }
  KVORUM_ASSIGN_OR_RETURN(
      const auto response,
      session.Write<etcdserverpb::TxnResponse>("/etcdserverpb.KV/Txn", request, cli::TimeLimit::kNoTimeout));
  return session.Show(response, {.simple = [&] { PrintSimple(session, response); },
                                 .fields = [&] { PrintFields(session, response); }});
}

}  // namespace

std::vector<Command> TxnCommands() {
  return {
      {.name = "txn",
       .usage = "",
       .summary = "Runs a transaction from standard input: comparisons, success requests, failure requests",
       .example = "txn <<'END'\nvalue(\"a\") = \"1\"\n\nput a 2\n\nget a\n\nEND",
       .group = Group::kKeys,
       .flags = {{"interactive", "false", "Ask for each part", true, 'i'}},
       .run = &Txn}};
}

}  // namespace kvorum::ctl
