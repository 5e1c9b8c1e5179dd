#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/arguments.h"
#include "base/log.h"
#include "cmd/cli/connection.h"
#include "cmd/cli/exit.h"
#include "cmd/cli/json_object.h"
#include "cmd/cli/output.h"
#include "cmd/cli/terminal.h"
#include "google/protobuf/message.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl {

/// What is shown of a response: the parts that a command does not have are refused, as by etcdctl.
struct Shown {
  std::function<void()> simple;
  std::function<void()> fields = nullptr;
  std::function<std::string()> table = nullptr;
  std::function<std::string()> json = nullptr;  ///< null: the message as Go's encoder writes it
};

/// Standard output cannot be written.
absl::Status OutputError();

using Rows = std::vector<std::vector<std::string>>;
/// For standard output: on a terminal it fits, and its cells are cli::Shown.
std::string Table(const std::vector<std::string>& names, Rows rows);
/// The same as lines with commas.
std::string Lines(const Rows& rows);

/// One run of a command: its arguments, the cluster, and where its output goes.
class Session {
 public:
  Session(const Arguments& arguments, std::ostream& out, Logger& logger)
      : out(out), arguments_(arguments), logger_(logger) {}

  // The command line.

  const std::vector<std::string>& words() const { return arguments_.rest(); }
  const Arguments& arguments() const { return arguments_; }
  Logger& logger() const { return logger_; }
  bool IsOn(std::string_view flag) const { return arguments_.IsOn(flag); }
  const std::string& Text(std::string_view flag) const { return arguments_.Text(flag); }

  // The cluster. Errors are cli::ExitWith's.

  /// The settings, read once; the output's format, too.
  absl::StatusOr<const cli::Settings*> Configure();
  /// The connection to the cluster that the flags name, made once.
  absl::StatusOr<cli::Connection*> Connect();
  /// REQUIRES: Configure was OK
  absl::StatusOr<std::unique_ptr<cli::Connection>> ConnectTo(const std::string& endpoint) const {
    return cli::Connection::OpenTo(*settings_, endpoint);
  }
  /// Connects where that was not done yet.
  template <typename Response>
  absl::StatusOr<Response> Read(const char* method, const google::protobuf::Message& request,
                                cli::Within within = cli::Within::kCommandTimeout) {
    const absl::StatusOr<cli::Connection*> connection = Connect();
    if (!connection.ok()) return connection.status();
    return (*connection)->Read<Response>(method, request, within);
  }
  template <typename Response>
  absl::StatusOr<Response> Write(const char* method, const google::protobuf::Message& request,
                                 cli::Within within = cli::Within::kCommandTimeout) {
    const absl::StatusOr<cli::Connection*> connection = Connect();
    if (!connection.ok()) return connection.status();
    return (*connection)->Write<Response>(method, request, within);
  }

  // The output. REQUIRES: Configure was OK

  cli::Format format() const { return format_; }
  bool hex() const { return settings_->hex; }
  bool json() const { return format_ == cli::Format::kJson; }
  /// Prints the response in the format that is wanted.
  absl::Status Show(const google::protobuf::Message& response, const Shown& shown);

  bool has_shown() const { return has_shown_; }
  /// Prints a line: the text, or with -w json the object.
  void Say(std::string_view text, const cli::JsonObject& object);
  /// A line of JSON. Its strings may have characters that only a terminal gives a meaning.
  void PrintJson(std::string_view json);
  /// Flushes. Errors: OutputError.
  absl::Status Flush() { return out.flush() ? absl::OkStatus() : OutputError(); }

  /// A pair as `get` prints it: the key, unless only values are wanted, and the value.
  void PrintPair(const mvccpb::KeyValue& pair, bool value_only = false);
  /// The same as "PrevKey" and so on.
  void PrintFields(std::string_view prefix, const mvccpb::KeyValue& pair);
  void PrintFields(const etcdserverpb::ResponseHeader& header);
  /// `"NAME" : 123`, or in hexadecimal.
  void PrintId(std::string_view name, uint64_t id);
  /// The same for leases, whose ids have 16 digits then.
  void PrintLease(std::string_view name, int64_t id);

  std::ostream& out;

 private:
  const Arguments& arguments_;
  Logger& logger_;
  std::optional<cli::Settings> settings_;
  std::unique_ptr<cli::Connection> connection_;
  cli::Format format_ = cli::Format::kSimple;
  bool has_shown_ = false;
};

inline absl::Status BadArguments(std::string_view text) {
  return cli::ExitWith(cli::kExitBadArguments, text);
}

/// The number that the flag says, in Go's notations. Errors: InvalidArgument.
absl::StatusOr<int64_t> IntegerOf(const Arguments& arguments, std::string_view flag);

/// The same for a flag that is at least 1. Errors: kExitBadArguments, too.
absl::StatusOr<size_t> CountOf(const Arguments& arguments, std::string_view flag);

/// What an id is of, which says how large it may be.
enum class IdOf : uint8_t { kMember, kLease };
/// "7587879a1b2c", as ids are written. Errors: kExitBadArguments with `error`, in which "{}" stands for the
/// cause.
absl::StatusOr<uint64_t> IdFrom(IdOf what, const std::string& text, std::string_view error);

/// The text in double quotes with Go's escapes.
std::string Quoted(std::string_view text);

}  // namespace kvorum::ctl
