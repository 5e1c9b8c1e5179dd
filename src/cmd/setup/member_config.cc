#include "cmd/setup/member_config.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/arguments.h"
#include "base/config/yaml.h"
#include "base/go_json.h"
#include "base/status.h"
#include "cmd/setup/machine.h"
#include "fmt/format.h"
#include "net/http/tls/certificate.h"

namespace kvorum::setup {
namespace {

constexpr size_t kLargeClusterVoters = 5;
constexpr std::string_view kCrlPath = "/etc/kvorum/crl.pem";

constexpr std::string_view kConfigTemplate =
    R"(# The settings of all members; see `man kvorum.yaml`. `kvorumutl setup` created this file.
# Edit the copy in the folder of `setup`, which changes only `join` and `archive`, and may add `crl-file`.
data-dir: /var/lib/kvorum

# The join secret authenticates and encrypts the traffic between members.
{}
join-secret-file: /etc/kvorum/join.secret
{}
# Every client needs a certificate, whose common name is the client's user.
listen-client-urls: https://0.0.0.0:{}
client-transport-security:
  cert-file: /etc/kvorum/server.pem
  key-file: /etc/kvorum/server.key
  client-cert-auth: true
  trusted-ca-file: /etc/kvorum/ca.pem
  crl-file: /etc/kvorum/crl.pem
root-password-file: /etc/kvorum/root.password
enable-v2: false

# Metrics and health checks, without TLS or a login. This port serves no keys.
listen-metrics-urls: http://0.0.0.0:{}
)";

std::string SettingLine(const std::string& key, const std::string& value) {
  std::string line = key + ": ";
  AppendJsonString(line, value);
  return line;
}

/// A host name needs a URL: in `join`, a bare name stands for a changing set of machines.
std::string JoinValue(const std::vector<std::string>& machines) {
  return absl::StrJoin(machines, ",", [](std::string* out, const std::string& machine) {
    *out += http::AddressBytes(machine).empty() ? "http://" + HostAndPort(machine, kPeerPort) : machine;
  });
}

absl::StatusOr<std::vector<std::string>> MachinesIn(const std::string& join) {
  std::vector<std::string> machines;
  for (const std::string& entry : SplitList(join)) {
    absl::string_view host = absl::StripAsciiWhitespace(entry);
    if (absl::ConsumePrefix(&host, "http://")) absl::ConsumeSuffix(&host, fmt::format(":{}", kPeerPort));
    KVORUM_ASSIGN_OR_RETURN(std::string machine, ParseMachine(std::string(host)));
    if (!std::ranges::contains(machines, machine)) machines.push_back(std::move(machine));
  }
  if (machines.empty()) return absl::InvalidArgumentError("`join` must list the machines");
  return machines;
}

absl::StatusOr<config::YamlValue::Map> SettingsIn(const std::string& text) {
  KVORUM_ASSIGN_OR_RETURN(config::YamlFile file, config::ReadYaml(text));
  auto* const settings = std::get_if<config::YamlValue::Map>(&file.root.data);
  if (settings == nullptr) return absl::InvalidArgumentError("expected a YAML map of settings");
  return std::move(*settings);
}

/// Empty unless the setting is a string.
std::string SettingOf(const config::YamlValue::Map& settings, const std::string& key) {
  const auto entry = std::ranges::find(settings, key, &config::YamlEntry::key);
  const auto* const text = entry == settings.end() ? nullptr : std::get_if<std::string>(&entry->value.data);
  return text == nullptr ? "" : *text;
}

/// `join` may be a string or a list.
std::string JoinIn(const config::YamlValue::Map& settings) {
  const auto entry = std::ranges::find(settings, "join", &config::YamlEntry::key);
  const auto* const list =
      entry == settings.end() ? nullptr : std::get_if<config::YamlValue::List>(&entry->value.data);
  if (list == nullptr) return SettingOf(settings, "join");
  return absl::StrJoin(*list, ",", [](std::string* out, const config::YamlValue& item) {
    if (const auto* const text = std::get_if<std::string>(&item.data)) *out += *text;
  });
}

/// Whether `line` belongs to the value of the top-level setting above it.
bool ContinuesValue(const std::string& line) {
  return line.starts_with(' ') || line.starts_with("- ") || line.starts_with(']');
}

bool IsBlankOrComment(const std::string& line) {
  const absl::string_view text = absl::StripAsciiWhitespace(line);
  return text.empty() || text.front() == '#';
}

/// Null if there is no such section.
const config::YamlValue::Map* ClientSecurityIn(const config::YamlValue::Map& settings) {
  const auto entry = std::ranges::find(settings, "client-transport-security", &config::YamlEntry::key);
  return entry == settings.end() ? nullptr : std::get_if<config::YamlValue::Map>(&entry->value.data);
}

}  // namespace

MemberConfig MemberConfig::Create(const std::vector<std::string>& machines) {
  MemberConfig created;
  created.machines_ = machines;
  created.text_ = fmt::format(
      kConfigTemplate, SettingLine("join", JoinValue(machines)),
      machines.size() >= kLargeClusterVoters ? fmt::format("voters: {}\n", kLargeClusterVoters) : "",
      kClientPort, kMetricsPort);
  return created;
}

absl::StatusOr<MemberConfig> MemberConfig::Parse(std::string text) {
  KVORUM_ASSIGN_OR_RETURN(const config::YamlValue::Map settings, SettingsIn(text));
  MemberConfig parsed;
  KVORUM_ASSIGN_OR_RETURN(parsed.machines_, MachinesIn(JoinIn(settings)));
  parsed.archive_ = SettingOf(settings, "archive");
  parsed.text_ = std::move(text);
  return parsed;
}

absl::Status MemberConfig::SetMachines(const std::vector<std::string>& machines) {
  if (machines == machines_) return absl::OkStatus();
  KVORUM_RETURN_IF_ERROR(Set("join", JoinValue(machines)));
  machines_ = machines;
  return absl::OkStatus();
}

absl::Status MemberConfig::SetArchive(const std::string& archive) {
  if (archive == archive_) return absl::OkStatus();
  KVORUM_RETURN_IF_ERROR(Set("archive", archive));
  archive_ = archive;
  return absl::OkStatus();
}

absl::StatusOr<bool> MemberConfig::AddCrlFile() {
  KVORUM_ASSIGN_OR_RETURN(const config::YamlValue::Map before, SettingsIn(text_));
  const config::YamlValue::Map* const section = ClientSecurityIn(before);
  const std::string present = section == nullptr ? "" : SettingOf(*section, "crl-file");
  if (present == kCrlPath) return false;
  std::vector<std::string> lines = absl::StrSplit(text_, '\n');
  if (present.empty() && section != nullptr && !section->empty() && section->front().line >= 1 &&
      static_cast<size_t>(section->front().line) <= lines.size()) {
    std::string& first = lines[static_cast<size_t>(section->front().line) - 1];
    first.insert(0, fmt::format("{}crl-file: {}\n", first.substr(0, first.find_first_not_of(' ')), kCrlPath));
  }
  std::string text = absl::StrJoin(lines, "\n");
  const absl::StatusOr<config::YamlValue::Map> after = SettingsIn(text);
  const config::YamlValue::Map* const changed = after.ok() ? ClientSecurityIn(*after) : nullptr;
  if (changed == nullptr || SettingOf(*changed, "crl-file") != kCrlPath)
    return absl::InvalidArgumentError(fmt::format(
        "to revoke certificates, set `crl-file: {}` under `client-transport-security`", kCrlPath));
  text_ = std::move(text);
  return true;
}

absl::Status MemberConfig::Set(const std::string& key, const std::string& value) {
  KVORUM_ASSIGN_OR_RETURN(const config::YamlValue::Map before, SettingsIn(text_));
  const auto entry = std::ranges::find(before, key, &config::YamlEntry::key);
  const bool is_new = entry == before.end();
  std::vector<std::string> lines = absl::StrSplit(text_, '\n');
  if (is_new) {
    lines.push_back(SettingLine(key, value) + "\n");
  } else if (entry->line >= 1 && static_cast<size_t>(entry->line) <= lines.size()) {
    auto line = lines.begin() + entry->line - 1;
    *line++ = SettingLine(key, value);
    while (line != lines.end() && (IsBlankOrComment(*line) || ContinuesValue(*line)))
      line = IsBlankOrComment(*line) ? line + 1 : lines.erase(line);
  }
  std::string text = absl::StrJoin(lines, "\n");
  const absl::StatusOr<config::YamlValue::Map> after = SettingsIn(text);
  if (!after.ok() || after->size() != before.size() + (is_new ? 1 : 0) || SettingOf(*after, key) != value)
    return absl::InvalidArgumentError(
        fmt::format("cannot change `{}`: give each setting a line of its own", key));
  text_ = std::move(text);
  return absl::OkStatus();
}

}  // namespace kvorum::setup
