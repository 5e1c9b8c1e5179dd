#include <poll.h>
#include <unistd.h>

#include <cstdlib>
#include <iostream>

#include "absl/strings/str_join.h"
#include "api/client/watcher.h"
#include "base/prefix.h"
#include "base/status.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/extra_words.h"
#include "cmd/cli/password.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/go_json.h"
#include "cmd/kvorumctl/process.h"
#include "cmd/kvorumctl/reloader.h"
#include "cmd/kvorumctl/txn_text.h"
#include "fmt/format.h"
#include "fmt/ostream.h"

namespace kvorum::ctl {
namespace {

using etcdserverpb::WatchResponse;

constexpr int kInputPollMilliseconds = 100;
constexpr std::string_view kBadNumber = "bad number of arguments";

const std::vector<CommandFlag>& Flags() {
  static const auto& flags = *new std::vector<CommandFlag>{
      {"interactive", "false", "Read the commands `watch KEY` and `progress` from standard input", true, 'i'},
      {"prefix", "false", "All keys that begin with KEY", true},
      {"rev", "0", "Start at this revision"},
      {"prev-kv", "false", "Also show the previous value", true},
      {"progress-notify", "false", "Report the progress from time to time, even if nothing changes", true}};
  return flags;
}

/// A watch, and the program to run for each event.
struct WatchSpec {
  etcdserverpb::WatchCreateRequest request;
  std::vector<std::string> program;
};

const char* Variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

/// Parses "[KEY [END]] [-- PROGRAM …]". The keys may come from the environment.
absl::StatusOr<WatchSpec> ParseWatchSpec(const Arguments& arguments) {
  const std::string key = Variable("ETCDCTL_WATCH_KEY");
  const std::string end = Variable("ETCDCTL_WATCH_RANGE_END");
  if (key.empty() && !end.empty()) {
    return BadArguments(
        fmt::format("ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END={}", Quoted(end)));
  }
  const std::vector<std::string>& words = arguments.rest();
  const auto dashes = static_cast<ptrdiff_t>(arguments.before_dashes().value_or(words.size()));
  std::vector<std::string> keys(words.begin(), words.begin() + dashes);
  WatchSpec spec;
  spec.program.assign(words.begin() + dashes, words.end());
  if (arguments.before_dashes() && spec.program.empty()) {
    return BadArguments("bad number of arguments (found separator --, but no commands)");
  }
  if (!key.empty()) {
    if (!keys.empty()) return BadArguments("bad number of arguments (found conflicting environment key)");
    keys = {key};
    if (!end.empty()) keys.push_back(end);
  }
  if (keys.empty()) return BadArguments(kBadNumber);
  if (keys.size() > 2)
    return cli::WithAdvice(cli::RefuseExtraWords(arguments, 2), "Put -- before a program to run.");

  etcdserverpb::WatchCreateRequest& request = spec.request;
  request.set_key(keys[0]);
  if (keys.size() == 2) {
    if (arguments.IsOn("prefix")) return BadArguments("`range_end` and `--prefix` are mutually exclusive");
    request.set_range_end(keys[1]);
  }
  if (arguments.IsOn("prefix")) {
    request.set_range_end(PrefixEnd(keys[0]));
    if (keys[0].empty()) request.set_key(std::string(1, '\0'));
  }
  KVORUM_ASSIGN_OR_RETURN(const int64_t revision, IntegerOf(arguments, "rev"));
  request.set_start_revision(revision);
  request.set_prev_kv(arguments.IsOn("prev-kv"));
  request.set_progress_notify(arguments.IsOn("progress-notify"));
  return spec;
}

std::string Json(const WatchResponse& response) {
  std::string events;
  for (const mvccpb::Event& event : response.events()) {
    events += (events.empty() ? "" : ",") + GoJson(event);
  }
  // Go writes a nil slice as null.
  const bool compacted = response.compact_revision() != 0;
  return fmt::format(
      "{{\"Header\":{},\"Events\":{},\"CompactRevision\":{},\"Canceled\":{},\"Created\":false,"
      "\"CancelReason\":{}}}",
      GoJson(response.header()), compacted ? "null" : "[" + events + "]", response.compact_revision(),
      response.canceled(), Quoted(response.cancel_reason()));
}

void PrintSimple(Session& session, const WatchResponse& response) {
  for (const mvccpb::Event& event : response.events()) {
    session.out << mvccpb::Event::EventType_Name(event.type()) << '\n';
    if (event.has_prev_kv()) session.PrintPair(event.prev_kv());
    session.PrintPair(event.kv());
  }
}

void PrintFields(Session& session, const WatchResponse& response) {
  session.PrintFields(response.header());
  for (const mvccpb::Event& event : response.events()) {
    session.out << "\"Type\" : " << mvccpb::Event::EventType_Name(event.type()) << '\n';
    if (event.has_prev_kv()) session.PrintFields("Prev", event.prev_kv());
    session.PrintFields("", event.kv());
  }
}

absl::Status RunForEach(const std::vector<std::string>& program, const WatchResponse& response) {
  for (const mvccpb::Event& event : response.events()) {
    const absl::Status ended =
        RunProgram(program, {.variables = {fmt::format("ETCD_WATCH_REVISION={}", event.kv().mod_revision()),
                                           fmt::format("ETCD_WATCH_EVENT_TYPE=\"{}\"",
                                                       mvccpb::Event::EventType_Name(event.type())),
                                           "ETCD_WATCH_KEY=" + Quoted(event.kv().key()),
                                           "ETCD_WATCH_VALUE=" + Quoted(event.kv().value())}});
    if (ended.ok()) continue;
    std::vector<std::string> words;
    for (const std::string& word : program) words.push_back(Quoted(word));
    cli::PrintNotice(fmt::format("command [{}] error ({})\n", absl::StrJoin(words, " "), ended));
    return cli::ExitWith(cli::kExitError, "");
  }
  return absl::OkStatus();
}

absl::Status Print(Session& session, const WatchResponse& response) {
  const bool is_canceled = response.canceled() || response.compact_revision() != 0;
  if (is_canceled) {
    const std::string reason = response.compact_revision() != 0
                                   ? "etcdserver: mvcc: required revision has been compacted"
                                   : response.cancel_reason();
    session.out.flush();
    cli::PrintNotice(fmt::format("watch was canceled ({})\n", reason));
  } else if (response.events().empty()) {
    session.out << "progress notify: " << response.header().revision() << '\n';
  }
  KVORUM_RETURN_IF_ERROR(session.Show(response, {.simple = [&] { PrintSimple(session, response); },
                                                 .fields = [&] { PrintFields(session, response); },
                                                 .json = [&] { return Json(response); }}));
  KVORUM_RETURN_IF_ERROR(session.Flush());
  return is_canceled ? cli::ExitWith(cli::kExitInterrupted, "watch is canceled by the server")
                     : absl::OkStatus();
}

/// Output and programs run on the connection's thread, so slow ones apply backpressure to the server.
std::shared_ptr<client::Watcher> Start(Session& session, cli::Connection& connection, WatchSpec spec,
                                       const std::shared_ptr<cli::Ending>& end) {
  client::Watcher::Callbacks callbacks;
  callbacks.on_response = [&session, end, program = std::move(spec.program)](WatchResponse& response) {
    if (end->IsSet()) return;
    absl::Status status = Print(session, response);
    if (status.ok() && !program.empty()) status = RunForEach(program, response);
    if (!status.ok()) end->Set(std::move(status));
  };
  callbacks.on_error = [&connection, end](const absl::Status& status) {
    end->Set(connection.Explain(status));
  };
  return client::Watcher::Start(connection.cluster(), std::move(spec.request), std::move(callbacks));
}

using Watchers = std::vector<std::shared_ptr<client::Watcher>>;

absl::Status TakeLine(Session& session, cli::Connection& connection, const std::string& line,
                      const std::shared_ptr<cli::Ending>& end, Watchers* watchers) {
  const absl::StatusOr<std::vector<std::string>> words = WordsOf(line);
  if (!words.ok() || words->empty()) {
    cli::PrintNotice(fmt::format("Invalid command: {} (watch and progress supported)\n", line));
  } else if (words->front() == "progress") {
    connection.cluster()->loop().Post([all = *watchers] {
      for (const auto& watcher : all) watcher->RequestProgress();
    });
  } else if (words->front() != "watch") {
    cli::PrintNotice(fmt::format("Invalid command {} (only support watch)\n", line));
  } else if (words->size() < 2 && *Variable("ETCDCTL_WATCH_KEY") == '\0') {
    cli::PrintNotice(fmt::format("Invalid command {} (command type or key is not provided)\n", line));
  } else {
    const absl::StatusOr<Arguments> arguments = Arguments::Parse(Flags(), std::span(*words).subspan(1));
    absl::StatusOr<WatchSpec> spec = arguments.ok() ? ParseWatchSpec(*arguments) : arguments.status();
    if (!spec.ok()) return BadArguments(MessageView(spec.status()));
    watchers->push_back(Start(session, connection, *std::move(spec), end));
  }
  return absl::OkStatus();
}

/// Runs commands from standard input, until the input or a watch ends.
absl::Status Interact(Session& session, cli::Connection& connection) {
  Watchers watchers;
  const auto end = std::make_shared<cli::Ending>();
  while (!end->IsSet()) {
    pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
    if (std::cin.rdbuf()->in_avail() == 0 && poll(&input, 1, kInputPollMilliseconds) <= 0) continue;
    const auto line = cli::ReadInputLine(connection.settings().cluster.max_send_bytes);
    absl::Status status = line.status();
    if (line.ok()) {
      status = *line ? TakeLine(session, connection, **line, end, &watchers)
                     : cli::ExitWith(cli::kExitInvalidInput, "error reading watch request line: EOF");
    }
    if (!status.ok()) end->Set(status);
  }
  for (const auto& watcher : watchers) watcher->End();
  connection.cluster()->Stop();
  return end->Wait();
}

absl::Status Reload(Session& session) {
  for (const std::string_view flag : {"interactive", "rev", "prev-kv", "progress-notify"}) {
    if (session.arguments().IsGiven(flag))
      return BadArguments(fmt::format("--{} cannot be used with --initial or --debounce", flag));
  }
  KVORUM_ASSIGN_OR_RETURN(const WatchSpec spec, ParseWatchSpec(session.arguments()));
  if (spec.program.empty()) return BadArguments("--initial and --debounce need a program after --");
  KVORUM_ASSIGN_OR_RETURN(const auto debounce, DurationOf(session.arguments(), "debounce"));
  KVORUM_RETURN_IF_ERROR(session.Configure().status());
  const std::string& end = spec.request.range_end();
  return ReloadOnChanges(
      session.ConnectInBackground(),
      end.empty() ? KeyRange::Key(spec.request.key()) : KeyRange::Between(spec.request.key(), end),
      {.program = spec.program, .runs_at_start = session.IsOn("initial"), .debounce = debounce});
}

absl::Status Watch(Session& session) {
  if (session.IsOn("initial") || session.arguments().IsGiven("debounce")) return Reload(session);
  if (session.IsOn("interactive")) {
    KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(session.arguments(), 0));
    for (const CommandFlag& flag : Flags()) {
      if (flag.name != "interactive" && session.arguments().IsGiven(flag.name))
        return BadArguments(fmt::format("with --interactive, put --{} on each `watch` line", flag.name));
    }
    cli::ReserveInputForData();
    KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
    return Interact(session, *connection);
  }
  KVORUM_ASSIGN_OR_RETURN(WatchSpec spec, ParseWatchSpec(session.arguments()));
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  const auto end = std::make_shared<cli::Ending>();
  const auto watcher = Start(session, *connection, std::move(spec), end);
  absl::Status status = end->Wait();
  watcher->End();
  connection->cluster()->Stop();
  return status;
}

}  // namespace

std::vector<Command> WatchCommands() {
  std::vector<CommandFlag> flags = Flags();
  flags.push_back(
      {"initial", "false", "Also run the program at the start, and repeat a run that fails", true});
  flags.push_back(
      {"debounce", "0", "Run the program once for each burst of changes, after this time without a change"});
  return {{.name = "watch",
           .usage = "KEY [END] [-- PROGRAM ARGUMENTS…]",
           .summary = "Shows changes to keys, or runs a program for each change",
           .example = "watch --prefix config/ --initial --debounce 1s -- systemctl reload nginx",
           .group = Group::kKeys,
           .flags = flags,
           .run = &Watch}};
}

}  // namespace kvorum::ctl
