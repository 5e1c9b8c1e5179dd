#include "base/config/command_line.h"

#include <algorithm>

#include "base/config/flag_table.h"
#include "base/config/go_text.h"
#include "base/edit_distance.h"
#include "base/status.h"
#include "base/url_password.h"
#include "fmt/format.h"

namespace kvorum::config {
namespace {

constexpr size_t kHelpColumns = 100;
constexpr std::string_view kHelpIndent = "    ";

constexpr std::string_view kExamples = R"(Examples:

  # Start a single member for clients on this machine, at http://localhost:2379.
  kvorum --data-dir data

  # Start a cluster of three: run this on each machine, with the same secret in the file.
  kvorum --join 10.0.0.1,10.0.0.2,10.0.0.3 --join-secret-file secret \
    --listen-client-urls http://0.0.0.0:2379

  # Check the cluster.
  kvorumctl status
)";

/// Breaks `text` at spaces into lines of at most kHelpColumns. Lines after the first get kHelpIndent.
std::string Wrapped(std::string_view first_indent, std::string_view text) {
  std::string lines;
  for (std::string_view indent = first_indent; !text.empty(); indent = kHelpIndent) {
    const size_t room = kHelpColumns - indent.size();
    const size_t end = text.size() <= room ? text.size() : std::min(text.rfind(' ', room), text.size());
    lines += fmt::format("{}{}\n", indent, text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return lines;
}

/// One argument taken apart: `-name=value`.
struct Argument {
  std::string_view name;
  std::optional<std::string_view> value;
};

absl::StatusOr<Argument> Split(std::string_view text) {
  std::string_view name = text.substr(text.starts_with("--") ? 2 : 1);
  if (name.empty() || name[0] == '-' || name[0] == '=') {
    return absl::InvalidArgumentError(fmt::format("bad flag syntax: {}", text));
  }
  Argument argument;
  const size_t equals = name.find('=', 1);
  argument.name = name.substr(0, equals);
  if (equals != std::string_view::npos) argument.value = name.substr(equals + 1);
  return argument;
}

/// The flags that are about the command line itself.
const Flag& VersionFlag() {
  static const auto* const flag = new Flag{"version", Kind::kBool, "false", "", {}, ""};
  return *flag;
}
const Flag& ConfigFileFlag() {
  static const auto* const flag = new Flag{"config-file", Kind::kString, "", "", {}, ""};
  return *flag;
}
const Flag& CheckConfigFlag() {
  static const auto* const flag = new Flag{"check-config", Kind::kBool, "false", "", {}, ""};
  return *flag;
}

const Flag* Find(std::string_view name) {
  if (name == "check-config") return &CheckConfigFlag();
  if (name == "version") return &VersionFlag();
  if (name == "config-file") return &ConfigFileFlag();
  return FindFlag(name);
}

/// Suggests the flag with the most similar name; empty if none is similar.
std::string Suggestion(std::string_view unknown) {
  std::string_view best = unknown.starts_with("check") ? "check-config" : "config-file";
  for (const FlagSection& section : FlagSections()) {
    for (const Flag& flag : section.flags) {
      const bool is_shown = !section.title.empty() && flag.built;
      if (is_shown && EditDistance(unknown, flag.name) < EditDistance(unknown, best)) best = flag.name;
    }
  }
  const size_t distance = EditDistance(unknown, best);
  return distance <= 2 && 2 * distance <= unknown.size() ? fmt::format(" (did you mean --{}?)", best) : "";
}

bool NeedsNoValue(const Flag& flag) {
  if (!flag.replaced_by.empty()) return NeedsNoValue(*FindFlag(flag.replaced_by));
  return flag.kind == Kind::kBool || flag.kind == Kind::kIgnored;
}

absl::Status Take(const Flag& flag, std::string_view text, CommandLine* out) {
  const absl::StatusOr<Value> value = ParseValue(flag, text);
  if (!value.ok()) {
    const bool boolean = NeedsNoValue(flag);
    return absl::InvalidArgumentError(
        fmt::format("invalid {} {} for {}-{}: {}", boolean ? "boolean value" : "value",
                    Quoted(ShownValue(flag.name, text)), boolean ? "" : "flag ", flag.name, value.status()));
  }
  if (&flag == &VersionFlag()) {
    out->version = std::get<bool>(*value);
  } else if (&flag == &CheckConfigFlag()) {
    out->check_config = std::get<bool>(*value);
  } else if (&flag == &ConfigFileFlag()) {
    out->config_file = text;
  } else {
    out->flags.emplace_back(&flag, text);
  }
  return absl::OkStatus();
}

}  // namespace

std::string ShownValue(std::string_view flag, std::string_view value) {
  constexpr std::string_view kHidden = "***";
  if (flag == "discovery-password") return std::string(kHidden);
  if (flag == "discovery" || flag == "discovery-proxy" || flag == "archive" || flag == "restore-from")
    return WithoutPassword(value);
  const size_t colon = flag == "discovery-user" ? value.find(':') : std::string_view::npos;
  if (colon == std::string_view::npos) return std::string(value);
  return fmt::format("{}:{}", value.substr(0, colon), kHidden);
}

std::vector<std::string> ShownArguments(std::vector<std::string> arguments) {
  std::string flag;  // whose value comes next
  for (std::string& text : arguments) {
    const std::string own_flag = std::exchange(flag, {});
    if (!text.starts_with('-')) {
      text = ShownValue(own_flag, text);
      continue;
    }
    const absl::StatusOr<Argument> argument = Split(text);
    if (!argument.ok()) continue;
    if (!argument->value.has_value()) {
      flag = argument->name;
      continue;
    }
    const std::string shown = ShownValue(argument->name, *argument->value);
    text.replace(text.size() - argument->value->size(), std::string::npos, shown);
  }
  return arguments;
}

absl::StatusOr<CommandLine> ParseCommandLine(std::span<const std::string> arguments) {
  CommandLine out;
  out.help = arguments.size() == 1 && arguments[0] == "help";
  out.version = arguments.size() == 1 && arguments[0] == "version";
  if (out.help || out.version) return out;
  size_t next = 0;
  while (next < arguments.size()) {
    const std::string_view text = arguments[next];
    if (text.size() < 2 || text[0] != '-') break;
    ++next;
    if (text == "--") break;
    KVORUM_ASSIGN_OR_RETURN(const Argument argument, Split(text));
    const Flag* flag = Find(argument.name);
    if (flag == nullptr && (argument.name == "help" || argument.name == "h")) {
      out.help = true;
      return out;
    }
    if (flag == nullptr && (argument.name == "peers" || argument.name == "peers-file")) {
      return absl::InvalidArgumentError(
          fmt::format("flag {} is no longer supported.", Quoted(fmt::format("-{}", argument.name))));
    }
    if (flag == nullptr) {
      return absl::InvalidArgumentError(
          fmt::format("flag provided but not defined: -{}{}", argument.name, Suggestion(argument.name)));
    }
    std::optional<std::string_view> value = argument.value;
    if (!value.has_value() && NeedsNoValue(*flag)) value = "true";
    if (!value.has_value() && next < arguments.size()) value = arguments[next++];
    if (!value.has_value()) {
      return absl::InvalidArgumentError(fmt::format("flag needs an argument: -{}", flag->name));
    }
    KVORUM_RETURN_IF_ERROR(Take(*flag, *value, &out));
  }
  out.rest.assign(arguments.begin() + static_cast<ptrdiff_t>(next), arguments.end());
  return out;
}

std::string UsageText() {
  return R"(Usage:

  kvorum [flags]
    Start a member.

  kvorum --config-file FILE
    Read all settings from a YAML file. Other flags and environment variables are then ignored.

  kvorum --check-config [--config-file FILE | flags]
    Check the settings and the files that they name, and exit. Changes nothing.

  kvorum check-service NAME
    Run that check with the settings and as the user of a systemd service.

  kvorum adopt [--yes | --back]
    Replace an installed etcd with Kvorum, or go back to etcd.

  kvorum gateway start [flags]
    Forward TCP connections to the members.

  kvorum grpc-proxy start [flags]
    Proxy gRPC clients over a few shared connections.

  kvorum --version
    Show the version.

  kvorum -h | --help
    Show examples and all flags. Each subcommand has its own --help.
)";
}

std::string HelpText() {
  std::string text = fmt::format("{}\n{}\n", kExamples, UsageText());
  for (const FlagSection& section : FlagSections()) {
    if (section.title.empty()) continue;  // names of older releases
    text += fmt::format("{}:\n", section.title);
    for (const Flag& flag : section.flags) {
      if (!flag.built) continue;
      const bool quoted = flag.kind != Kind::kUint && flag.kind != Kind::kUint32 && flag.kind != Kind::kInt &&
                          flag.kind != Kind::kBool;
      const std::string_view quote = quoted ? "'" : "";
      text += Wrapped("  ", fmt::format("--{} {}{}{}", flag.name, quote, flag.default_text, quote));
      text += Wrapped(kHelpIndent, flag.help);
    }
    text += '\n';
  }
  return text +
         "Every flag can also be set as an environment variable:\n"
         "ETCD_LISTEN_CLIENT_URLS sets --listen-client-urls.\n"
         "\nThe manual is in share/doc/kvorum/manual, which the packages install below /usr.\n";
}

}  // namespace kvorum::config
