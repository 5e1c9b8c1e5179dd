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

/// A printer for each output format. As in etcdctl, a format without a printer is refused.
struct Printers {
  std::function<void()> simple;
  std::function<void()> fields = nullptr;
  std::function<std::string()> table = nullptr;
  std::function<std::string()> json = nullptr;  ///< null: GoJson of the response
};

/// Standard output cannot be written.
absl::Status OutputError();

using Rows = std::vector<std::vector<std::string>>;
/// A table for standard output. On a terminal, the table fits the width and the cells are escaped.
std::string Table(const std::vector<std::string>& names, Rows rows);
/// The same as lines with commas.
std::string Lines(const Rows& rows);

/// One run of a command: the arguments, the cluster and the output.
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

  // The cluster. Errors come from cli::ExitWith.

  /// Reads the settings and the output format, on the first call.
  absl::StatusOr<const cli::Settings*> Configure();
  /// The connection to the cluster that the flags name, made once.
  absl::StatusOr<cli::Connection*> Connect();
  /// Like Connect, but logs in only with the first call, so the cluster may be down. REQUIRES: Configure was
  /// OK
  cli::Connection& ConnectInBackground() {
    return *(connection_ = std::make_unique<cli::Connection>(*settings_));
  }
  /// REQUIRES: Configure was OK
  absl::StatusOr<std::unique_ptr<cli::Connection>> ConnectTo(const std::string& endpoint) const {
    return cli::Connection::OpenTo(*settings_, endpoint);
  }
  /// Both connect if necessary.
  template <typename Response>
  absl::StatusOr<Response> Read(const char* method, const google::protobuf::Message& request,
                                cli::TimeLimit time_limit = cli::TimeLimit::kCommandTimeout) {
    const absl::StatusOr<cli::Connection*> connection = Connect();
    if (!connection.ok()) return connection.status();
    return (*connection)->Read<Response>(method, request, time_limit);
  }
  template <typename Response>
  absl::StatusOr<Response> Write(const char* method, const google::protobuf::Message& request,
                                 cli::TimeLimit time_limit = cli::TimeLimit::kCommandTimeout) {
    const absl::StatusOr<cli::Connection*> connection = Connect();
    if (!connection.ok()) return connection.status();
    return (*connection)->Write<Response>(method, request, time_limit);
  }

  // The output. REQUIRES: Configure was OK

  cli::Format format() const { return format_; }
  bool hex() const { return settings_->hex; }
  bool json() const { return format_ == cli::Format::kJson; }
  /// Prints the response in the format of --write-out.
  absl::Status Show(const google::protobuf::Message& response, const Printers& printers);

  bool has_shown() const { return has_shown_; }
  /// Prints a line: the text, or with -w json the object.
  void PrintResult(std::string_view text, const cli::JsonObject& object);
  /// Prints a line of JSON. On a terminal, control characters are escaped.
  void PrintJson(std::string_view json);
  /// Flushes. Errors: OutputError.
  absl::Status Flush() { return out.flush() ? absl::OkStatus() : OutputError(); }

  /// A pair as `get` prints it: the key, unless only values are wanted, and the value.
  void PrintPair(const mvccpb::KeyValue& pair, bool value_only = false);
  /// Prints a pair for -w fields. `prefix` precedes each name, as in "PrevKey".
  void PrintFields(std::string_view prefix, const mvccpb::KeyValue& pair);
  void PrintFields(const etcdserverpb::ResponseHeader& header);
  /// `"NAME" : 123`, or in hexadecimal.
  void PrintId(std::string_view name, uint64_t id);
  /// The same for lease IDs, which have 16 digits in hexadecimal.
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

std::optional<int64_t> ParseDecimal(std::string_view text);

/// Parses a flag as an integer in Go's syntax. Errors: InvalidArgument.
absl::StatusOr<int64_t> IntegerOf(const Arguments& arguments, std::string_view flag);

/// The same for a flag that is at least 1. Errors: kExitBadArguments, too.
absl::StatusOr<size_t> CountOf(const Arguments& arguments, std::string_view flag);

/// Parses a flag such as "1m30s", or a number of seconds. Errors: kExitBadArguments.
absl::StatusOr<std::chrono::nanoseconds> DurationOf(const Arguments& arguments, std::string_view flag);

/// Determines the range of an ID.
enum class IdKind : uint8_t { kMember, kLease };
/// Parses a hexadecimal ID. Errors: kExitBadArguments with `error`, in which "{}" stands for the cause.
absl::StatusOr<uint64_t> IdFrom(IdKind kind, const std::string& text, std::string_view error);

/// The text in double quotes with Go's escapes.
std::string Quoted(std::string_view text);

}  // namespace kvorum::ctl
