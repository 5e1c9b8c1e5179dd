#include "base/config/config.h"

#include <algorithm>
#include <cstring>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "base/check.h"
#include "base/config/config_file.h"
#include "base/config/flag_table.h"
#include "base/config/go_text.h"
#include "base/config/join.h"
#include "base/config/protection.h"
#include "base/config/shadow.h"
#include "base/config/suggestion.h"
#include "base/go_json_reader.h"
#include "base/percent.h"
#include "base/status.h"
#include "base/text.h"
#include "boost/json/parse.hpp"
#include "boost/json/value_to.hpp"
#include "fmt/ranges.h"

namespace kvorum::config {
namespace {

using Settings = std::map<const Flag*, Value>;

absl::Status Invalid(std::string text) { return absl::InvalidArgumentError(text); }

std::string_view NameOf(std::string_view variable) { return variable.substr(0, variable.find('=')); }
std::string_view ValueOf(std::string_view variable) {
  const size_t equals = variable.find('=');
  return equals == std::string_view::npos ? "" : variable.substr(equals + 1);
}

/// Records an error, after which the other settings can still be checked.
void Collect(absl::Status status, Loaded* out) {
  if (!status.ok()) out->errors.push_back(std::move(status));
}

/// Whether `text` would turn the flag on.
bool TurnsOn(const Flag& flag, std::string_view text) {
  const absl::StatusOr<Value> value = ParseValue(flag, text);
  return !text.empty() && !(value.ok() && *value == Value(false));
}

/// Whether `text` may be meant for the flag. A word such as "yes" may be a mistaken value, but a path is none
/// for a switch or a number.
bool CouldBelong(const Flag& flag, std::string_view text) {
  return ParseValue(flag, text).ok() || text.find_first_of("/\\.:") == std::string_view::npos;
}

/// Whether Kubernetes sets such a variable in every pod, for a service whose name begins with "etcd".
bool IsServiceLink(const std::string& name, std::string_view value) {
  const auto has = [&name](const char* part) { return absl::StrContains(name + "_", part); };
  return name.ends_with("_SERVICE_HOST") || has("_SERVICE_PORT_") ||
         (has("_PORT_") && (has("_TCP_") || has("_UDP_"))) ||
         (name.ends_with("_PORT") && (value.starts_with("tcp://") || value.starts_with("udp://")));
}

void IgnoreVariable(const std::string& name, std::string_view value, Loaded* out) {
  const std::string meant = SimilarVariable(name);
  const Flag* const protection = ProtectionNamed(name);
  const Flag* const flag = protection != nullptr ? protection : FlagNamed(meant);
  const std::string advised = protection != nullptr ? protection->EnvironmentName() : meant;
  // Other programs use the prefix too.
  if (advised.empty() || IsServiceLink(name, value) || (flag != nullptr && !CouldBelong(*flag, value))) {
    out->notes.push_back(
        {LogLevel::kWarn, "unrecognized environment variable", {{"environment-variable", name}}});
    return;
  }
  const std::string mistake = fmt::format("unknown variable {}: did you mean {}?", ShownName(name), advised);
  // The value may be a password.
  out->notes.push_back(
      {LogLevel::kWarn, "unrecognized environment variable", {{"environment-variable", name}}, mistake});
  if (flag != nullptr && TurnsOn(*flag, value) && MeansProtection(name, *flag))
    out->notes.back().protections = {flag->name};
  if (!meant.empty()) out->config.ignored_settings.push_back(mistake);
}

/// Puts the variables that no flag shadows into `settings` (docs/internals/etcd/flags.md, "Where settings
/// come from").
void ReadEnvironment(const std::vector<std::string>& environment, Settings* settings, Loaded* out) {
  std::vector<Note>* const notes = &out->notes;
  std::map<std::string, const Flag*> flags;
  for (const FlagSection& section : FlagSections()) {
    for (const Flag& flag : section.flags) flags[flag.EnvironmentName()] = &flag;
  }
  for (const std::string& variable : environment) {
    const auto found = flags.find(std::string(NameOf(variable)));
    if (found == flags.end() || !settings->contains(found->second)) continue;
    const std::string text =
        "conflicting environment variable is shadowed by corresponding command-line flag (either unset "
        "environment variable or disable flag))";
    const std::string shown =
        fmt::format("{}={}", found->first, ShownValue(found->second->name, ValueOf(variable)));
    notes->push_back({LogLevel::kFatal, text, {{"environment-variable", shown}}});
    Collect(Invalid(text), out);
  }
  for (const std::string& variable : environment) {
    const std::string name(NameOf(variable));
    if (!name.starts_with("ETCD_") || name == "ETCD_CONFIG_FILE" || name == "ETCD_UNSUPPORTED_ARCH") continue;
    if (name == "ETCD_VERSION") {
      notes->push_back({LogLevel::kWarn, "cannot set special environment variable", {{"key", name}}});
      continue;
    }
    const auto found = flags.find(name);
    if (found == flags.end()) {
      IgnoreVariable(name, ValueOf(variable), out);
      continue;
    }
    const std::string text(ValueOf(variable));
    if (text.empty() || settings->contains(found->second)) continue;
    if (std::string_view("\"' \t\r\n").find(text.back()) != std::string_view::npos) {
      notes->push_back(
          {LogLevel::kWarn,
           "the quotes or spaces around the value of an environment variable are part of the value",
           {{"variable-name", name}}});
    }
    absl::StatusOr<Value> value = ParseValue(*found->second, text);
    if (!value.ok()) {
      Collect(Invalid(fmt::format("invalid value {} for {}: {}",
                                  Quoted(ShownValue(found->second->name, text)), name, value.status())),
              out);
      continue;
    }
    notes->push_back({LogLevel::kInfo,
                      "recognized and used environment variable",
                      {{"variable-name", name}, {"variable-value", ShownValue(found->second->name, text)}}});
    settings->emplace(found->second, *std::move(value));
  }
}

/// Gives the values of older names to the flags and gates that took their place.
absl::Status ResolveOlderNames(Settings* settings, std::vector<Note>* notes) {
  const Flag* const gates_flag = FindFlag("feature-gates");
  const Gates given = settings->contains(gates_flag) ? std::get<Gates>(settings->at(gates_flag)) : Gates{};
  std::vector<const Flag*> older;
  for (const auto& [flag, value] : *settings) {
    if (!flag->replaced_by.empty() || !flag->replaced_by_gate.empty()) older.push_back(flag);
  }
  for (const Flag* flag : older) {
    Value value = std::move(settings->at(flag));
    settings->erase(flag);
    if (!flag->replaced_by.empty()) {
      if (settings->contains(FindFlag(flag->replaced_by))) {
        return Invalid(fmt::format("cannot set --{} and --{} at the same time, please use --{} only",
                                   flag->name, flag->replaced_by, flag->replaced_by));
      }
      notes->push_back(
          {LogLevel::kWarn,
           fmt::format("--{} is deprecated in v3.6 and will be decommissioned in v3.7. Use '--{}' "
                       "instead.",
                       flag->name, flag->replaced_by),
           {}});
      settings->emplace(FindFlag(flag->replaced_by), std::move(value));
      continue;
    }
    const std::string gate(flag->replaced_by_gate);
    if (settings->contains(gates_flag) && given.contains(gate) && given.at(gate) != DefaultGates().at(gate)) {
      return Invalid(
          fmt::format("cannot specify both flags: --{0}={1} and --feature-gates={2}={3} at the same "
                      "time, please just use --feature-gates={2}={3}",
                      flag->name, std::get<bool>(value), gate, given.at(gate)));
    }
    notes->push_back({LogLevel::kWarn,
                      fmt::format("--{} is deprecated in v3.6 and will be decommissioned in v3.7. Use "
                                  "'--feature-gates={}=true' instead.",
                                  flag->name, gate),
                      {}});
    auto& gates = settings->try_emplace(gates_flag, Value(Gates())).first->second;
    std::get<Gates>(gates)[gate] = std::get<bool>(value);
  }
  return absl::OkStatus();
}

/// What etcd 3.4 had for --log-level.
void ReplaceDebug(Settings* settings, std::vector<Note>* notes) {
  if (const auto debug = settings->find(FindFlag("debug"));
      debug != settings->end() && std::get<bool>(debug->second)) {
    notes->push_back({LogLevel::kWarn, "--debug is deprecated: use '--log-level=debug' instead.", {}});
    settings->emplace(FindFlag("log-level"), Value(std::string("debug")));
  }
  if (const auto levels = settings->find(FindFlag("log-package-levels"));
      levels != settings->end() && !std::get<std::string>(levels->second).empty()) {
    notes->push_back({LogLevel::kWarn, "--log-package-levels has no effect: use --log-level instead.", {}});
  }
}

/// etcd raises shorter time limits between members to the least ones, which are those that stand here.
void RaiseRaftTimeouts(Settings* settings, std::vector<Note>* notes) {
  for (std::string_view name : {"raft-read-timeout", "raft-write-timeout"}) {
    const Flag* const flag = FindFlag(name);
    const Duration least = std::get<Duration>(*ParseValue(*flag, flag->default_text));
    const auto given = settings->find(flag);
    if (given == settings->end() || std::get<Duration>(given->second) >= least) continue;
    settings->erase(given);
    notes->push_back(
        {LogLevel::kInfo, fmt::format("{} increased to minimum value: {}", name, FormatDuration(least)), {}});
  }
}

void NoteDeprecations(const Settings& settings, std::vector<Note>* notes) {
  const auto warn = [&](std::string text) { notes->push_back({LogLevel::kWarn, std::move(text), {}}); };
  if (settings.contains(FindFlag("max-snapshots"))) {
    warn("--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.");
  }
  if (settings.contains(FindFlag("backend-bbolt-freelist-type"))) {
    warn("--backend-bbolt-freelist-type has no effect: Kvorum's database has no such setting.");
  }
  if (const auto gates = settings.find(FindFlag("feature-gates")); gates != settings.end()) {
    for (const auto& [gate, value] : std::get<Gates>(gates->second)) {
      const std::string_view why = WhyWithoutEffect(gate, value);
      if (!why.empty()) warn(fmt::format("--feature-gates={}={} has no effect: {}.", gate, value, why));
    }
  }
  for (const auto& [flag, value] : settings) {
    if (flag->kind == Kind::kIgnored)
      warn(fmt::format("flag \"-{}\" is no longer supported - ignoring.", flag->name));
  }
}

/// What a setting that cannot be honoured says, or OK.
absl::Status RefuseNotBuilt(const Settings& settings) {
  for (const auto& [flag, value] : settings) {
    if (flag->built || value == *ParseValue(*flag, flag->default_text)) continue;
    return Invalid(
        fmt::format("--{} is not supported: this version of kvorum has no {}", flag->name, flag->help));
  }
  return absl::OkStatus();
}

/// A stage of the v2 API's removal takes it away, unless it was asked for by name.
absl::Status SettleV2(bool enable_given, Config* config) {
  if (config->v2_deprecation == kV2NotYet) return absl::OkStatus();
  if (enable_given && config->enable_v2) {
    return Invalid(
        fmt::format("--enable-v2 and --v2-deprecation={} are mutually exclusive", config->v2_deprecation));
  }
  config->enable_v2 = false;
  return absl::OkStatus();
}

std::string InitialClusterFromName(const Config& config) {
  const std::string name = config.name.empty() ? "default" : config.name;
  std::vector<std::string> parts;
  for (const Url& url : config.initial_advertise_peer_urls) parts.push_back(name + "=" + url.Text());
  return absl::StrJoin(parts, ",");
}

/// Puts in what an empty text, or a count of 0, stands for.
void FillEmpty(bool from_file, Config* config) {
  const Config usual = Defaults();
  for (auto text :
       {&Config::log_level, &Config::log_format, &Config::metrics, &Config::auto_compaction_retention}) {
    if ((config->*text).empty()) config->*text = usual.*text;
  }
  if (config->snapshot_count == 0) config->snapshot_count = usual.snapshot_count;
  if (from_file && config->self_signed_cert_validity == 0) {
    config->self_signed_cert_validity = usual.self_signed_cert_validity;
  }
}

/// etcd also accepts a log file as a URL.
void ReplaceFileUrl(std::string& output) {
  for (const char* prefix : {"file:///", "file://localhost/"}) {
    if (absl::StartsWithIgnoreCase(output, prefix))
      output = PercentDecode(output.substr(std::strlen(prefix) - 1)).value_or(output);
  }
}

/// Tells of values that have another effect than they seem to, and puts the true ones in their place.
void NoteEffects(Config* config, std::vector<Note>* notes) {
  const auto warn = [&](std::string_view message, decltype(Note::fields) fields = {}) {
    notes->push_back({LogLevel::kWarn, std::string(message), std::move(fields)});
  };
  if (config->max_request_bytes > 10 << 20) {
    warn("exceeded recommended request limit",
         {{"max-request-bytes", fmt::format("{}", config->max_request_bytes)},
          {"recommended-request-bytes", "10485760"}});
  }
  if (config->enable_pprof) warn(kPprofAdvice);
  constexpr uint64_t kLeastCost = 4;
  constexpr uint64_t kMostCost = 31;
  if (config->bcrypt_cost < kLeastCost || config->bcrypt_cost > kMostCost) {
    const uint64_t usual = Defaults().bcrypt_cost;
    warn(
        "use default bcrypt cost instead of the invalid given cost",
        {{"default-cost", fmt::format("{}", usual)}, {"given-cost", fmt::format("{}", config->bcrypt_cost)}});
    config->bcrypt_cost = usual;
  }
  if (!config->enable_log_rotation) return;
  std::vector<std::string> unknown;
  ParseLogRotation(config->log_rotation_config_json, &unknown).IgnoreError();
  for (std::string& key : unknown) {
    config->ignored_settings.push_back(
        fmt::format("unknown key {} in log-rotation-config-json", ShownName(key)));
    warn("unknown key in --log-rotation-config-json has no effect", {{"key", std::move(key)}});
    notes->back().mistake = config->ignored_settings.back();
  }
}

/// Settings that follow from others: the advertised host where it listens everywhere, and --initial-cluster
/// where only the name was given.
void Derive(const Sources& sources, Config* config, std::vector<Note>* notes) {
  const Config defaults = Defaults();
  std::string host;
  bool asked = false;
  const auto advertise = [&](const std::vector<Url>& listen, const std::vector<Url>& advertised_default,
                             std::vector<Url>* advertised) {
    if (*advertised != advertised_default || listen.empty() || listen[0].Hostname() != "0.0.0.0")
      return false;
    if (!std::exchange(asked, true)) host = sources.default_host();
    if (host.empty()) return false;
    (*advertised)[0].host = host + ":" + listen[0].Port();
    (*advertised)[0].scheme = listen[0].scheme;
    return true;
  };
  bool used = advertise(config->listen_peer_urls, defaults.initial_advertise_peer_urls,
                        &config->initial_advertise_peer_urls);
  if (config->name != defaults.name && config->initial_cluster == defaults.initial_cluster) {
    config->initial_cluster = InitialClusterFromName(*config);
  }
  used |=
      advertise(config->listen_client_urls, defaults.advertise_client_urls, &config->advertise_client_urls);
  if (used) notes->push_back({LogLevel::kInfo, "detected default host for advertise", {{"host", host}}});
  if (config->data_dir.empty()) {
    config->data_dir = config->name + ".etcd";
    notes->push_back(
        {LogLevel::kWarn, "'data-dir' was empty; using default", {{"data-dir", config->data_dir}}});
  }
}

absl::Status ReadFile(const std::string& path, const Sources& sources, Settings* settings, Loaded* out) {
  absl::StatusOr<std::string> content = sources.read_file(path);
  if (!content.ok()) return Invalid(std::string(content.status().message()));
  if (const absl::Status text = DecodeText(*content).status(); !text.ok())
    return Invalid(fmt::format("{}: {}", path, text));
  KVORUM_ASSIGN_OR_RETURN(ConfigFile file, ParseConfigFile(*content, &out->errors));
  for (auto& [flag, value] : file.settings) settings->insert_or_assign(flag, std::move(value));
  for (Note& note : file.notes) {
    if (!note.mistake.empty()) out->config.ignored_settings.push_back(note.mistake);
    out->notes.push_back(std::move(note));
  }
  return absl::OkStatus();
}

absl::Status SetFromVariable(const Flag* flag, const std::string& variable, Settings* settings) {
  absl::StatusOr<Value> value = ParseValue(*flag, ValueOf(variable));
  if (!value.ok()) return Invalid(fmt::format("invalid {}: {}", variable, value.status()));
  settings->emplace(flag, *std::move(value));
  return absl::OkStatus();
}

/// Counts beside a file, too: where Kvorum takes etcd's place, the file is etcd's, which does not know the
/// setting.
absl::Status ReadVersionLimit(const std::vector<std::string>& environment, Settings* settings) {
  const Flag* const limit = FindFlag("cluster-version-limit");
  for (const std::string& variable : environment) {
    if (NameOf(variable) != limit->EnvironmentName() || settings->contains(limit)) continue;
    KVORUM_RETURN_IF_ERROR(SetFromVariable(limit, variable, settings));
  }
  return absl::OkStatus();
}

/// KVORUM_DEFAULT_DATA_DIR and the like, for flags that are not set otherwise. The container image and
/// `kvorum adopt` need them, because a flag conflicts with its ETCD_ variable instead of overriding it.
absl::Status ReadDefaults(std::initializer_list<std::string_view> names,
                          const std::vector<std::string>& environment, Settings* settings) {
  for (const std::string_view name : names) {
    const Flag* const flag = FindFlag(name);
    // --join finds an address that the other machines can reach.
    if (settings->contains(flag) || (name == "advertise-client-urls" && settings->contains(FindFlag("join"))))
      continue;
    const std::string wanted = "KVORUM_DEFAULT_" + flag->EnvironmentName().substr(std::strlen("ETCD_"));
    for (const std::string& variable : environment) {
      if (NameOf(variable) != wanted || ValueOf(variable).empty()) continue;
      KVORUM_RETURN_IF_ERROR(SetFromVariable(flag, variable, settings));
    }
  }
  return absl::OkStatus();
}

/// For a configuration file. A member whose data lies in the working directory stays there.
absl::Status ReadDefaultDataDir(const Sources& sources, Settings* settings) {
  Config named = Defaults();
  for (const auto& [flag, value] : *settings) Assign(*flag, value, &named);
  if (!named.data_dir.empty() || (sources.exists && sources.exists(named.name + ".etcd")))
    return absl::OkStatus();
  settings->erase(FindFlag("data-dir"));  // etcd's sample file has the key without a value
  return ReadDefaults({"data-dir"}, sources.environment, settings);
}

/// A service is restored by adding the restore flags to its usual command line, so these flags count beside a
/// file too, and override it. The other flags are ignored, as in etcd.
void AddRestoreFlags(const CommandLine& command_line, const std::vector<std::string>& environment,
                     Settings* settings, Loaded* out) {
  Settings given;
  std::vector<std::string> ignored;
  std::vector<std::string_view> keys;
  for (const auto& [flag, text] : command_line.flags) {
    if (flag->name.starts_with("restore-") || flag->name == "abandon-revision") {
      given.insert_or_assign(flag, *ParseValue(*flag, text));
    } else {
      ignored.push_back(fmt::format("--{}", flag->name));
      if (!flag->file_key.empty()) keys.push_back(flag->file_key);
    }
  }
  if (!ignored.empty())
    out->notes.push_back({LogLevel::kWarn,
                          "ignoring flags beside the configuration file",
                          {{"flags", fmt::format("{}", fmt::join(ignored, " "))},
                           {"keys-to-set-in-the-file", fmt::format("{}", fmt::join(keys, " "))}}});
  std::vector<std::string> variables = environment;
  std::erase_if(variables,
                [](const std::string& variable) { return !variable.starts_with("ETCD_RESTORE_"); });
  ReadEnvironment(variables, &given, out);
  for (auto& [flag, value] : given) settings->insert_or_assign(flag, std::move(value));
}

/// Notes the protections that flags and variables ask for in vain, because there is a file.
void NoteIgnoredProtections(const CommandLine& command_line, const std::vector<std::string>& environment,
                            Loaded* out) {
  std::map<std::string_view, bool> is_on;
  for (const std::string& variable : environment) {
    const Flag* const flag = FlagNamed(NameOf(variable));
    if (flag != nullptr && IsProtection(*flag) && flag->EnvironmentName() == NameOf(variable))
      is_on[flag->name] |= TurnsOn(*flag, ValueOf(variable));
    if (flag != nullptr || !variable.starts_with("ETCD_")) continue;
    if (const Flag* const meant = ProtectionNamed(NameOf(variable)))
      is_on[meant->name] |= TurnsOn(*meant, ValueOf(variable)) && CouldBelong(*meant, ValueOf(variable));
  }
  for (const auto& [flag, text] : command_line.flags) {
    if (IsProtection(*flag)) is_on[flag->name] = TurnsOn(*flag, text);
  }
  for (const auto& [name, on] : is_on) {
    if (!on) continue;
    out->notes.push_back({.level = LogLevel::kDebug,
                          .message = "a setting counts only in the configuration file",
                          .fields = {{"setting", std::string(name)}},
                          .protections = {name}});
  }
}

absl::Status Gather(const CommandLine& command_line, const Sources& sources, const std::string& file,
                    Settings* settings, Loaded* out) {
  if (!command_line.rest.empty()) {
    return Invalid(fmt::format("{} is not a valid flag", Quoted(command_line.rest[0])));
  }
  if (!file.empty()) {
    KVORUM_RETURN_IF_ERROR(ReadFile(file, sources, settings, out));
    out->notes.push_back(
        {LogLevel::kInfo,
         "loaded server configuration, other configuration command line flags and environment "
         "variables will be ignored if provided",
         {{"path", file}}});
    AddRestoreFlags(command_line, sources.environment, settings, out);
    NoteIgnoredProtections(command_line, sources.environment, out);
    KVORUM_RETURN_IF_ERROR(
        ReadDefaults({"enable-v2", "older-clients", "json-error-field"}, sources.environment, settings));
    KVORUM_RETURN_IF_ERROR(ReadDefaultDataDir(sources, settings));
    return ReadVersionLimit(sources.environment, settings);
  }
  for (const auto& [flag, text] : command_line.flags) {
    Value value = *ParseValue(*flag, text);
    // The last one alone would found a cluster by itself.
    if (flag->name == "join" && settings->contains(flag)) {
      for (const std::string& entry : std::get<std::vector<std::string>>(settings->at(flag)))
        std::get<std::vector<std::string>>(value).push_back(entry);
    }
    settings->insert_or_assign(flag, std::move(value));
  }
  ReadEnvironment(sources.environment, settings, out);
  return ReadDefaults({"data-dir", "advertise-client-urls", "enable-v2", "older-clients", "json-error-field"},
                      sources.environment, settings);
}

/// Returns an error if the settings cannot be read at all. The other errors go to `out`.
absl::Status Build(const CommandLine& command_line, const Sources& sources, Loaded* out) {
  std::string file = command_line.config_file;
  if (file.empty()) {
    for (const std::string& variable : sources.environment) {
      if (NameOf(variable) == "ETCD_CONFIG_FILE") file = ValueOf(variable);
    }
  }
  Config& config = out->config;
  config.config_file = file;
  Settings settings;
  KVORUM_RETURN_IF_ERROR(Gather(command_line, sources, file, &settings, out));
  KVORUM_RETURN_IF_ERROR(ResolveOlderNames(&settings, &out->notes));
  ReplaceDebug(&settings, &out->notes);
  RaiseRaftTimeouts(&settings, &out->notes);
  NoteDeprecations(settings, &out->notes);

  for (const auto& [flag, value] : settings) Assign(*flag, value, &config);
  const auto given = [&](std::string_view name) { return settings.contains(FindFlag(name)); };
  if (sources.is_called_etcd) {
    if (!given("enable-v2") && !config.serve_discovery) config.enable_v2 = false;
    if (!given("console")) config.console = false;
    if (!given("leave-for-etcd")) config.leave_for_etcd = config.join.empty();
  }
  if (config.tracing && (config.tracing_sampling_rate < 0 || config.tracing_sampling_rate > 1'000'000))
    Collect(Invalid("--distributed-tracing-sampling-rate must be 0 to 1000000"), out);
  Collect(SettleV2(given("enable-v2"), &config), out);
  config.v2_requested = config.enable_v2 && (given("enable-v2") || config.serve_discovery);
  config.json_error_field |= config.older_clients;
  config.voters_given = given("voters");
  if (config.quota_backend_bytes == 0) config.absent_settings.emplace_back("quota-backend-bytes");
  for (const char* name : {"auto-compaction-retention", "auto-maintenance"}) {
    if (!given(name)) config.absent_settings.emplace_back(name);
  }
  config.compression_requested = config.compression && given("compression");
  config.archive_limit_given = given("archive-keep") || given("archive-keep-bytes");
  config.console_given = given("console");
  config.leave_for_etcd_given = given("leave-for-etcd");
  config.peer_urls_given = given("initial-advertise-peer-urls");
  if (file.empty() && given("listen-client-urls") && !given("advertise-client-urls")) {
    config.advertise_client_urls.clear();
  }
  const bool discovery = !config.discovery.empty() || !config.discovery_srv.empty() ||
                         !config.discovery_endpoints.empty() || !config.discovery_token.empty();
  if (discovery && !given("initial-cluster")) config.initial_cluster.clear();
  FillEmpty(!file.empty(), &config);
  std::ranges::for_each(config.log_outputs, ReplaceFileUrl);
  Collect(SettleShadow(given, config, out->notes), out);
  if (absl::Status joined = SettleJoin(sources, given, config); !joined.ok()) {
    Collect(std::move(joined), out);
    // A valid --join would have derived these URLs, so their absence is no second error.
    if (!config.join.empty() && config.advertise_client_urls.empty())
      config.advertise_client_urls = Defaults().advertise_client_urls;
  }
  if (!config.join.empty() && given("initial-cluster"))
    out->notes.push_back({LogLevel::kWarn, "--initial-cluster has no effect with --join.", {}});

  for (absl::Status& error : FindErrors(config)) Collect(std::move(error), out);
  for (absl::Status& error : FindIgnoredProtections(config, out->notes)) Collect(std::move(error), out);
  for (absl::Status& error : FindIneffectiveProtections(config)) Collect(std::move(error), out);
  NoteEffects(&config, &out->notes);
  Collect(RefuseNotBuilt(settings), out);
  std::vector<Note> derived;
  Derive(sources, &config, &derived);
  // They would only distract from an error.
  if (out->errors.empty()) out->notes.insert(out->notes.end(), derived.begin(), derived.end());
  Collect(InitialCluster(config).status(), out);
  return absl::OkStatus();
}

}  // namespace

bool Config::Gate(std::string_view gate_name) const {
  const auto gate = feature_gates.find(std::string(gate_name));
  KVORUM_CHECK(gate != feature_gates.end(), "no feature gate {}", gate_name);
  return gate->second;
}

Config Defaults() {
  static const auto* const defaults = [] {
    auto* config = new Config();
    for (const FlagSection& section : FlagSections()) {
      for (const Flag& flag : section.flags) {
        absl::StatusOr<Value> value = ParseValue(flag, flag.default_text);
        const bool follows = !flag.replaced_by.empty() || !flag.replaced_by_gate.empty();
        if (follows) continue;
        KVORUM_CHECK(value.ok(), "default of --{}: {}", flag.name, value.status());
        Assign(flag, *std::move(value), config);
      }
    }
    return config;
  }();
  return *defaults;
}

Loaded Load(const CommandLine& command_line, const Sources& sources) {
  Loaded loaded;
  const absl::Status read = Build(command_line, sources, &loaded);
  loaded.is_read = read.ok();
  Collect(read, &loaded);
  if (!loaded.errors.empty()) loaded.status = loaded.errors.front();
  return loaded;
}

absl::StatusOr<std::map<std::string, std::vector<Url>>> ParseCluster(std::string_view text) {
  std::map<std::string, std::vector<Url>> cluster;
  std::string_view rest = text;
  while (!rest.empty()) {
    const size_t comma = rest.find(',');
    const std::string_view part = rest.substr(0, comma);
    rest.remove_prefix(comma == std::string_view::npos ? rest.size() : comma + 1);
    if (part.empty()) continue;
    const size_t equals = part.find('=');
    const std::string name(part.substr(0, equals));
    const std::string_view text_of_url = equals == std::string_view::npos ? "" : part.substr(equals + 1);
    std::vector<Url>& urls = cluster[name];
    if (text_of_url.empty() && urls.empty()) {
      return Invalid(fmt::format("empty URL given for {}", Quoted(name)));
    }
    KVORUM_ASSIGN_OR_RETURN(Url url, ParseUrl(text_of_url));
    urls.push_back(std::move(url));
  }
  // Doubles stay, for a member must not start with them.
  for (auto& [name, urls] : cluster) std::sort(urls.begin(), urls.end());
  return cluster;
}

absl::StatusOr<std::map<std::string, std::vector<Url>>> InitialCluster(const Config& config) {
  auto cluster = ParseCluster(config.initial_cluster);
  if (cluster.ok()) return cluster;
  return Invalid(fmt::format("error setting up initial cluster: {}{}", cluster.status(),
                             UrlAdvice(config.initial_cluster)));
}

absl::StatusOr<LogRotation> ParseLogRotation(const std::string& json, std::vector<std::string>* unknown) {
  if (const absl::Status well_formed = CheckJson(json); !well_formed.ok()) {
    return Invalid(fmt::format("improperly formatted log rotation config: {}", well_formed));
  }
  boost::system::error_code error;
  const boost::json::value value = boost::json::parse(json, error);
  if (error.failed() || !value.is_object()) return Invalid("invalid log rotation config: not an object");
  constexpr uint64_t kMostMegabytes = uint64_t{1} << 40;
  constexpr uint64_t kMostDays = 36'500;
  uint64_t megabytes = 0;
  uint64_t days = 0;
  uint64_t backups = 0;
  LogRotation rotation;
  const std::map<std::string_view, std::pair<uint64_t*, uint64_t>> numbers = {
      {"maxsize", {&megabytes, kMostMegabytes}},
      {"maxage", {&days, kMostDays}},
      {"maxbackups", {&backups, UINT32_MAX}}};
  const std::map<std::string_view, bool*> truths = {{"localtime", &rotation.local_time},
                                                    {"compress", &rotation.compress}};
  for (const auto& [name, field] : value.as_object()) {
    const std::string key = absl::AsciiStrToLower(std::string(name.data(), name.size()));
    const auto number = numbers.find(key);
    const auto truth = truths.find(key);
    const auto invalid = [&](std::string_view wanted) {
      return Invalid(fmt::format("invalid log rotation config: {} must be {}", key, wanted));
    };
    if (number != numbers.end()) {
      const auto [target, most] = number->second;
      if (field.is_null()) continue;
      const bool fits =
          field.is_int64() && field.as_int64() >= 0 && static_cast<uint64_t>(field.as_int64()) <= most;
      if (!fits) return invalid(fmt::format("a whole number from 0 to {}", most));
      *target = static_cast<uint64_t>(field.as_int64());
    } else if (truth != truths.end()) {
      if (field.is_null()) continue;
      if (!field.is_bool()) return invalid("true or false");
      *truth->second = field.as_bool();
    } else if (key == "filename") {  // --log-outputs names the file
      if (!field.is_string() && !field.is_null()) return invalid("a string");
    } else if (unknown != nullptr) {
      unknown->emplace_back(name.data(), name.size());
    }
  }
  if (megabytes != 0) rotation.max_size_bytes = megabytes << 20;
  rotation.max_age_days = static_cast<uint32_t>(days);
  rotation.max_backups = static_cast<uint32_t>(backups);
  return rotation;
}

LogLevel LogLevelOf(const Config& config) { return *ParseLogLevel(config.log_level); }

LogFormat LogFormatOf(const Config& config) {
  return config.log_format == "console" ? LogFormat::kConsole : LogFormat::kJson;
}

}  // namespace kvorum::config
