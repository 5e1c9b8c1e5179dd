#include "cmd/manual/pages.h"

#include <string_view>
#include <vector>

#include "base/config/flag_table.h"
#include "cmd/cli/settings.h"
#include "cmd/kvorumctl/commands.h"
#include "cmd/kvorumutl/commands.h"
#include "cmd/manual/man_page.h"
#include "fmt/format.h"

namespace kvorum::manual {
namespace {

using config::Flag;
using config::FlagSection;
using config::Kind;

/// The flags that --help shows, without old names and unimplemented features.
std::vector<FlagSection> ShownSections() {
  std::vector<FlagSection> sections;
  for (const FlagSection& section : config::FlagSections()) {
    if (section.title.empty()) continue;
    sections.push_back({section.title, {}});
    for (const Flag& flag : section.flags) {
      if (flag.built) sections.back().flags.push_back(flag);
    }
  }
  return sections;
}

std::string_view ValueName(Kind kind) {
  switch (kind) {
    case Kind::kPath:
      return "path";
    case Kind::kBool:
      return "true|false";
    case Kind::kUint:
    case Kind::kUint32:
    case Kind::kInt:
      return "number";
    case Kind::kDuration:
      return "duration";
    case Kind::kUrls:
    case Kind::kOptionalUrls:
      return "URL,…";
    case Kind::kOrigins:
    case Kind::kList:
      return "text,…";
    case Kind::kPaths:
      return "path,…";
    case Kind::kGates:
      return "Gate=true|false,…";
    case Kind::kString:
    case Kind::kIgnored:
      return "text";
  }
  return "";
}

/// In the file durations are numbers.
std::string_view FileValueName(Kind kind) {
  return kind == Kind::kDuration ? "nanoseconds" : ValueName(kind);
}

std::string TextWithDefault(std::string_view text, std::string_view default_text) {
  return default_text.empty() ? std::string(text) : fmt::format("{} Default: {}.", text, default_text);
}

void AddFlags(const std::vector<CommandFlag>& flags, ManPage* page) {
  for (const CommandFlag& flag : flags) {
    const std::string shorthand = flag.shorthand == 0 ? "" : fmt::format("-{}, ", flag.shorthand);
    const bool has_default =
        !flag.default_value.empty() && flag.default_value != "false" && flag.default_value != "0";
    page->Item(fmt::format("{}--{}", shorthand, flag.name), flag.is_switch ? "" : "value",
               fmt::format("{}{}", flag.help, has_default ? fmt::format(" ({})", flag.default_value) : ""));
  }
}

}  // namespace

std::string KvorumPage() {
  ManPage page("kvorum", 1, "distributed key-value store that speaks etcd's protocols");
  page.Section("Synopsis")
      .Example(
          "kvorum [flags]\n"
          "kvorum --config-file FILE\n"
          "kvorum --check-config [--config-file FILE | flags]\n"
          "kvorum check-service NAME\n"
          "kvorum adopt [--yes | --back]\n"
          "kvorum gateway start [flags]\n"
          "kvorum grpc-proxy start [flags]");
  page.Section("Description")
      .Paragraph(
          "kvorum runs one member of a cluster. The clients of etcd work with it unchanged: etcdctl, the "
          "libraries and curl.")
      .Paragraph(
          "kvorum adopt replaces an installed etcd with Kvorum, and can go back to etcd. kvorum gateway "
          "forwards TCP connections to the members. kvorum grpc-proxy serves many clients with few "
          "connections and watches to the cluster. Each of them lists its flags with --help.")
      .Paragraph(
          "The Debian package runs kvorum as the service kvorum.service, with its settings in "
          "/etc/kvorum/kvorum.yaml.");
  page.Section("Options")
      .Item("--config-file", "path",
            "Read all settings from this file (see kvorum.yaml(5)). Other flags and environment variables "
            "are then ignored.")
      .Item("--check-config", "",
            "Check the settings and the files that they name, and exit. Changes nothing.")
      .Item("--version", "", "Print the version of the etcd API and the version of Kvorum.")
      .Item("-h, --help", "", "Print all flags.");
  for (const FlagSection& section : ShownSections()) {
    page.Subsection(section.title);
    for (const Flag& flag : section.flags) {
      page.Item(fmt::format("--{}", flag.name), ValueName(flag.kind),
                TextWithDefault(flag.help, flag.default_text));
    }
  }
  page.Section("Environment")
      .Paragraph(
          "Every flag can also be set as an environment variable: ETCD_LISTEN_CLIENT_URLS sets "
          "--listen-client-urls. Setting both is an error.")
      .Item("NOTIFY_SOCKET, WATCHDOG_USEC", "",
            "Set by systemd. kvorum uses them to report that it is ready and still running.");
  page.Section("Files")
      .Item("/etc/kvorum/kvorum.yaml", "", "The settings of the service.")
      .Item("/var/lib/kvorum", "", "The data of the service.");
  page.Section("Exit status")
      .Paragraph(
          "The status is 1 if kvorum cannot start or the disk fails, 2 if a flag is invalid, and 0 if the "
          "member was removed from its cluster. After SIGTERM or SIGINT, kvorum shuts down gracefully and "
          "then terminates with the same signal.");
  page.Section("Examples")
      .Paragraph("To try it with a single member:")
      .Example("kvorum --data-dir /tmp/kvorum\nkvorumctl put greeting hello");
  page.Section("See also").Paragraph("kvorumctl(1), kvorumutl(1), kvorum.yaml(5)");
  return page.text();
}

std::string ConfigFilePage() {
  ManPage page("kvorum.yaml", 5, "configuration file of kvorum");
  page.Section("Description")
      .Paragraph(
          "A YAML file with one setting per line. kvorum reads it with --config-file FILE; the service reads "
          "/etc/kvorum/kvorum.yaml. The keys are the same as in etcd's configuration file, so an existing "
          "file works unchanged.")
      .Paragraph(
          "With a file, all other flags and environment variables are ignored. Settings that are not in the "
          "file have their defaults. An unknown key causes a warning in the log. An invalid value is an "
          "error, and the message gives the line.")
      .Paragraph(
          "Write durations with a unit, such as 5s; most bare numbers mean nanoseconds. Lists are strings "
          "with commas. Put a "
          "name that looks like a number in quotes.");
  page.Section("Example").Example(
      "name: m1\n"
      "data-dir: /var/lib/kvorum\n"
      "listen-client-urls: https://10.0.0.1:2379\n"
      "advertise-client-urls: https://10.0.0.1:2379\n"
      "client-transport-security:\n"
      "  cert-file: /etc/kvorum/m1.pem\n"
      "  key-file: /etc/kvorum/m1.key");
  page.Section("Settings")
      .Paragraph(
          "A dot stands for a nested key: client-transport-security.cert-file is the key cert-file in the "
          "section client-transport-security.");
  for (const FlagSection& section : ShownSections()) {
    page.Subsection(section.title);
    for (const Flag& flag : section.flags) {
      if (flag.file_key.empty()) continue;
      page.Item(fmt::format("{}:", flag.file_key), FileValueName(flag.kind),
                TextWithDefault(flag.help, flag.default_text));
    }
  }
  page.Section("See also").Paragraph("kvorum(1)");
  return page.text();
}

std::string KvorumctlPage() {
  ManPage page("kvorumctl", 1, "command-line client for Kvorum and etcd");
  page.Section("Synopsis").Example("kvorumctl COMMAND [flags]");
  page.Section("Description")
      .Paragraph(
          "kvorumctl works with a running cluster of Kvorum or etcd. It has all commands of etcdctl and some "
          "of its own.");
  page.Section("Options");
  AddFlags(cli::GlobalFlags(), &page);
  page.Section("Commands");
  for (const ctl::Command& command : ctl::Commands()) {
    page.Subsection(fmt::format("{} {}", command.name, command.usage));
    page.Paragraph(fmt::format("{}.", command.summary));
    if (!command.example.empty()) page.Example(fmt::format("kvorumctl {}", command.example));
    AddFlags(command.flags, &page);
  }
  page.Section("Environment")
      .Paragraph(
          "Every option can also be set as an environment variable: ETCDCTL_ENDPOINTS sets --endpoints.");
  page.Section("See also").Paragraph("kvorum(1), kvorumutl(1)");
  return page.text();
}

std::string KvorumutlPage() {
  ManPage page("kvorumutl", 1, "work on snapshots, archives and data directories");
  page.Section("Synopsis").Example("kvorumutl COMMAND [flags]");
  page.Section("Description")
      .Paragraph(
          "kvorumutl works on snapshot files, archives and the data directories of stopped members. It can "
          "also set up a cluster, and convert a data directory of Kvorum for etcd. It has all commands of "
          "etcdutl and some of its "
          "own.");
  page.Section("Commands");
  for (const utl::Command& command : utl::Commands()) {
    page.Subsection(fmt::format("{} {}", fmt::join(command.name, " "), command.usage));
    page.Paragraph(fmt::format("{}.", command.summary));
    AddFlags(command.flags, &page);
  }
  page.Section("See also").Paragraph("kvorum(1), kvorumctl(1)");
  return page.text();
}

}  // namespace kvorum::manual
