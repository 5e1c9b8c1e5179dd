#include "cmd/kvorumctl/session.h"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "base/config/go_text.h"
#include "base/hex.h"
#include "base/status.h"
#include "cmd/cli/readable.h"
#include "cmd/cli/terminal.h"
#include "cmd/kvorumctl/go_json.h"
#include "fmt/format.h"
#include "fmt/ostream.h"

namespace kvorum::ctl {
namespace {

/// "\x61\x62".
std::string HexText(std::string_view bytes) {
  std::string text;
  for (const char c : bytes) text += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  return text;
}

}  // namespace

std::string Quoted(std::string_view text) { return cli::ReadableJson(config::Quoted(text)); }

std::optional<int64_t> ParseDecimal(std::string_view text) {
  int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

absl::StatusOr<int64_t> IntegerOf(const Arguments& arguments, std::string_view flag) {
  const std::string& text = arguments.Text(flag);
  int64_t value = 0;
  const config::NumberError error = config::ParseInt(text, &value);
  if (error == config::NumberError::kNone) return value;
  return absl::InvalidArgumentError(
      fmt::format("invalid argument \"{}\" for \"--{}\" flag: {}", text, flag,
                  error == config::NumberError::kRange ? "value out of range" : "not a valid number"));
}

absl::StatusOr<std::chrono::nanoseconds> DurationOf(const Arguments& arguments, std::string_view flag) {
  const std::string text = absl::AsciiStrToLower(absl::StripAsciiWhitespace(arguments.Text(flag)));
  const auto duration =
      config::ParseDuration(text.find_first_not_of("0123456789.") == std::string::npos ? text + "s" : text);
  if (duration && duration->count() >= 0 && *duration <= std::chrono::years(1)) return *duration;
  return BadArguments(fmt::format("--{} takes a duration of up to a year, such as 10s or 1h30m", flag));
}

absl::StatusOr<size_t> CountOf(const Arguments& arguments, std::string_view flag) {
  KVORUM_ASSIGN_OR_RETURN(const int64_t count, IntegerOf(arguments, flag));
  if (count < 1) return BadArguments(fmt::format("--{} must be at least 1", flag));
  return static_cast<size_t>(count);
}

absl::Status OutputError() {
  return cli::ExitWith(cli::kExitError,
                       fmt::format("write standard output: {}", errno == 0 ? "failed" : strerror(errno)));
}

std::string Table(const std::vector<std::string>& names, Rows rows) {
  for (std::vector<std::string>& row : rows) std::ranges::transform(row, row.begin(), &cli::Shown);
  return cli::TableText(names, rows, cli::Border::kLines, static_cast<size_t>(cli::TerminalWidth()));
}

std::string Lines(const Rows& rows) {
  std::string text;
  for (const std::vector<std::string>& row : rows) text += cli::Shown(absl::StrJoin(row, ", ")) + '\n';
  return text;
}

absl::StatusOr<uint64_t> IdFrom(IdKind kind, const std::string& text, std::string_view error) {
  const std::optional<uint64_t> id = ParseHex(text);
  const bool fits = id && (kind == IdKind::kMember || *id <= INT64_MAX);
  if (fits) return *id;
  const std::string cause = fmt::format("{} is not a valid ID", Quoted(text));
  return BadArguments(fmt::format(fmt::runtime(error), cause));
}

absl::StatusOr<const cli::Settings*> Session::Configure() {
  if (settings_) return &*settings_;
  KVORUM_ASSIGN_OR_RETURN(cli::Settings settings,
                          cli::ReadSettings(arguments_, cli::ProcessEnvironment(), logger_));
  const std::optional<cli::Format> format = cli::FormatFrom(settings.write_out);
  if (!format) return cli::ExitWith(cli::kExitBadFeature, "unsupported output format");
  format_ = *format;
  settings_ = std::move(settings);
  return &*settings_;
}

absl::StatusOr<cli::Connection*> Session::Connect() {
  if (connection_ == nullptr) {
    KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, Configure());
    KVORUM_ASSIGN_OR_RETURN(connection_, cli::Connection::Open(*settings));
  }
  return connection_.get();
}

absl::Status Session::Show(const google::protobuf::Message& response, const Printers& printers) {
  const auto unsupported = [](std::string_view name) {
    return cli::ExitWith(cli::kExitBadFeature, fmt::format("{} not supported as output format", name));
  };
  has_shown_ = true;
  switch (format_) {
    case cli::Format::kSimple:
      printers.simple();
      break;
    case cli::Format::kFields:
      if (!printers.fields) return unsupported("fields");
      printers.fields();
      break;
    case cli::Format::kTable:
      if (!printers.table) return unsupported("table");
      out << printers.table();
      break;
    case cli::Format::kJson:
      PrintJson(printers.json ? printers.json() : GoJson(response));
      break;
    case cli::Format::kProtobuf:
      out << cli::Shown(response.SerializeAsString());
      break;
  }
  return absl::OkStatus();
}

void Session::PrintResult(std::string_view text, const cli::JsonObject& object) {
  json() ? PrintJson(object.text()) : static_cast<void>(out << text << '\n');
}

void Session::PrintJson(std::string_view json) {
  static const bool is_terminal = cli::IsTerminal(1);
  out << (is_terminal ? cli::ReadableJson(json) : json) << '\n';
}

void Session::PrintPair(const mvccpb::KeyValue& pair, bool value_only) {
  if (hex()) {
    if (!value_only) out << HexText(pair.key()) << '\n';
    out << HexText(pair.value()) << '\n';
    return;
  }
  // Stored control characters must not reach a terminal.
  const bool readable = cli::IsTerminal(1);
  if (!value_only) out << cli::Shown(pair.key()) << '\n';
  out << (readable ? cli::ReadableValue(pair.value(), cli::Colors::kYes) : pair.value()) << '\n';
}

void Session::PrintFields(std::string_view prefix, const mvccpb::KeyValue& pair) {
  fmt::print(out, "\"{}Key\" : {}\n", prefix, Quoted(pair.key()));
  fmt::print(out, "\"{}CreateRevision\" : {}\n", prefix, pair.create_revision());
  fmt::print(out, "\"{}ModRevision\" : {}\n", prefix, pair.mod_revision());
  fmt::print(out, "\"{}Version\" : {}\n", prefix, pair.version());
  fmt::print(out, "\"{}Value\" : {}\n", prefix, Quoted(pair.value()));
  PrintLease(fmt::format("{}Lease", prefix), pair.lease());
}

void Session::PrintFields(const etcdserverpb::ResponseHeader& header) {
  PrintId("ClusterID", header.cluster_id());
  PrintId("MemberID", header.member_id());
  if (header.revision() > 0) fmt::print(out, "\"Revision\" : {}\n", header.revision());
  fmt::print(out, "\"RaftTerm\" : {}\n", header.raft_term());
}

void Session::PrintId(std::string_view name, uint64_t id) {
  if (hex()) {
    fmt::print(out, "\"{}\" : {:x}\n", name, id);
  } else {
    fmt::print(out, "\"{}\" : {}\n", name, id);
  }
}

void Session::PrintLease(std::string_view name, int64_t id) {
  if (hex()) {
    fmt::print(out, "\"{}\" : {:016x}\n", name, id);
  } else {
    fmt::print(out, "\"{}\" : {}\n", name, id);
  }
}

}  // namespace kvorum::ctl
