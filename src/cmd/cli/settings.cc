#include "cmd/cli/settings.h"

#include <unistd.h>

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "api/client/encryption.h"
#include "base/config/go_text.h"
#include "base/standard_streams.h"
#include "base/status.h"
#include "cmd/cli/contexts.h"
#include "cmd/cli/exit.h"
#include "cmd/cli/password.h"
#include "cmd/cli/terminal.h"
#include "fmt/format.h"
#include "net/discovery/srv.h"

namespace kvorum::cli {
namespace {

constexpr std::string_view kPrefix = "ETCDCTL_";

/// "ETCDCTL_DIAL_TIMEOUT" of "dial-timeout".
std::string VariableOf(std::string_view flag) {
  std::string name(kPrefix);
  for (const char c : flag) name += c == '-' ? '_' : absl::ascii_toupper(static_cast<unsigned char>(c));
  return name;
}

/// Resolves each flag from the command line, the context, the environment or the default, in that order.
class Values {
 public:
  Values(const Arguments& arguments, const Environment& environment, Logger& logger)
      : arguments_(arguments), logger_(logger) {
    for (const std::string& line : environment) {
      const size_t equals = line.find('=');
      if (line.starts_with(kPrefix) && equals != std::string::npos && equals + 1 < line.size()) {
        variables_.emplace(line.substr(0, equals), line.substr(equals + 1));
      }
    }
  }

  /// The current context applies only if no cluster is named, so that no other cluster gets the credentials.
  absl::Status ChooseContext(const Contexts& contexts) {
    std::string name = Text("context");
    if (name.empty() && arguments_.IsGiven("context"))
      return ExitWith(kExitBadArguments, "--context is empty");
    if (name.empty() && !IsSet("endpoints") && !IsSet("discovery-srv")) {
      KVORUM_ASSIGN_OR_RETURN(name, contexts.Current());
    }
    if (name.empty()) return absl::OkStatus();
    KVORUM_ASSIGN_OR_RETURN(context_, contexts.Read(name));
    if (arguments_.IsGiven("endpoints")) context_.erase("discovery-srv");
    context_.emplace("discovery-srv", "");
    if (HasVariable("endpoints") || HasVariable("discovery-srv")) IgnoreCredentialVariables();
    ReplaceContextLogin();
    return absl::OkStatus();
  }

  bool IsFlag(std::string_view flag) const { return arguments_.IsGiven(flag); }

  std::string Text(std::string_view flag) {
    const auto variable = variables_.extract(VariableOf(flag));
    const auto saved = context_.find(flag);
    const bool is_saved = !arguments_.IsGiven(flag) && saved != context_.end();
    if (!is_saved && !arguments_.IsGiven(flag) && !variable.empty()) return variable.mapped();
    const std::string& text = is_saved ? saved->second : arguments_.Text(flag);
    if (!variable.empty() && variable.mapped() != text) {
      KVORUM_LOG(logger_, kWarn,
                 fmt::format("the {} overrides the environment variable", is_saved ? "context" : "flag"),
                 {"environment-variable", variable.key()});
    }
    return text;
  }

  bool IsOn(std::string_view flag) {
    return Parsed<bool>(flag, [](const std::string& text) { return config::ParseBool(text); })
        .value_or(false);
  }
  absl::StatusOr<std::chrono::nanoseconds> Duration(std::string_view flag) {
    const auto duration = Parsed<std::chrono::nanoseconds>(
        flag, [](const std::string& text) { return config::ParseDuration(text); });
    if (duration) return *duration;
    const std::string& text = arguments_.Text(flag);
    return ExitWith(kExitError,
                    fmt::format("invalid argument \"{}\" for \"--{}\" flag: time: invalid duration \"{}\"",
                                text, flag, text));
  }
  absl::StatusOr<int64_t> Integer(std::string_view flag) {
    const auto number = Parsed<int64_t>(flag, [](const std::string& text) -> std::optional<int64_t> {
      int64_t value = 0;
      if (config::ParseInt(text, &value) != config::NumberError::kNone) return std::nullopt;
      return value;
    });
    if (number) return *number;
    const std::string& text = arguments_.Text(flag);
    return ExitWith(kExitError,
                    fmt::format("invalid argument \"{}\" for \"--{}\" flag: not a valid number", text, flag));
  }
  absl::StatusOr<std::string> File(std::string_view flag) {
    if (arguments_.IsGiven(flag) && arguments_.Text(flag).empty()) {
      return ExitWith(kExitBadArguments, fmt::format("empty string is passed to --{} option", flag));
    }
    return Text(flag);
  }

  /// REQUIRES: every flag has been read
  void WarnOfUnknownVariables() const {
    for (const auto& [name, value] : variables_) {
      if (name == "ETCDCTL_WATCH_KEY" || name == "ETCDCTL_WATCH_RANGE_END") continue;
      // The value may be a password.
      KVORUM_LOG(logger_, kWarn, "unrecognized environment variable", {"environment-variable", name});
    }
  }

 private:
  bool HasVariable(std::string_view flag) const { return variables_.contains(VariableOf(flag)); }
  bool IsSet(std::string_view flag) const { return IsFlag(flag) || HasVariable(flag); }

  /// The environment's credentials belong to the environment's endpoints, which the context has replaced.
  void IgnoreCredentialVariables() {
    for (const std::string_view flag : {"user", "password", "auth-jwt-token", "cert", "key"}) {
      if (variables_.erase(VariableOf(flag)) == 0) continue;
      KVORUM_LOG(logger_, kWarn, "the context overrides the environment variable",
                 {"environment-variable", VariableOf(flag)});
    }
  }

  /// A command that is given a credential must not act as the context's user.
  void ReplaceContextLogin() {
    if (IsSet("user") || IsSet("auth-jwt-token") || IsSet("cert")) {
      context_.erase("user");
    } else if (!IsSet("password") || !context_.contains("user")) {
      return;
    } else if (!context_.contains("password")) {
      context_["user"] = context_["user"].substr(0, context_["user"].find(':'));
    }
    context_.erase("password");
    context_.erase("auth-jwt-token");
    if (!IsSet("cert")) return;
    context_.erase("cert");
    if (IsSet("key")) context_.erase("key");
  }

  /// Like etcdctl, falls back to the default if an environment variable is invalid.
  template <typename T, typename Parse>
  std::optional<T> Parsed(std::string_view flag, Parse parse) {
    const std::string text = Text(flag);
    if (const std::optional<T> value = parse(text)) return value;
    if (arguments_.IsGiven(flag)) return std::nullopt;
    KVORUM_LOG(logger_, kWarn, "ignoring an environment variable with an invalid value",
               {"environment-variable", fmt::format("{}={}", VariableOf(flag), text)});
    return parse(arguments_.Text(flag));
  }

  const Arguments& arguments_;
  Logger& logger_;
  Contexts::Flags context_;
  std::map<std::string, std::string> variables_;  // not read yet
};

absl::StatusOr<std::vector<std::string>> Endpoints(const std::string& listed,
                                                   const discovery::SrvQuery& query, bool insecure) {
  std::vector<std::string> endpoints;
  if (!query.domain.empty()) {
    KVORUM_ASSIGN_OR_RETURN(const dns::Resolver resolver, dns::Resolver::Create({}));
    KVORUM_ASSIGN_OR_RETURN(const auto found, discovery::ClientEndpointsBySrv(resolver, query));
    for (const discovery::SrvEndpoint& endpoint : found) {
      if (insecure || !endpoint.url.starts_with("http://")) {
        endpoints.push_back(endpoint.url);
      } else {
        PrintError(fmt::format("ignoring discovered insecure endpoint \"{}\"\n", endpoint.url));
      }
    }
  }
  if (!endpoints.empty()) return endpoints;
  endpoints = EndpointsIn(listed);
  if (endpoints.empty()) return ExitWith(kExitBadArguments, "no endpoints are given");
  return endpoints;
}

/// Sets the credentials: a token, or a name and a password.
absl::Status SetUser(Values& values, client::ClusterOptions* cluster) {
  cluster->token = values.Text("auth-jwt-token");
  std::string user = values.Text("user");
  cluster->password = values.Text("password");
  if (!cluster->token.empty() && !user.empty()) {
    if (values.IsFlag("user") == values.IsFlag("auth-jwt-token"))
      return ExitWith(kExitBadArguments, "both --user and --auth-jwt-token are set: use only one");
    (values.IsFlag("user") ? cluster->token : user).clear();  // a flag overrides the environment
  }
  if (user.empty()) {
    const bool is_unused = values.IsFlag("password") && !std::exchange(cluster->password, "").empty();
    return is_unused ? ExitWith(kExitBadArguments, "--password needs --user") : absl::OkStatus();
  }
  cluster->user = user;
  if (!cluster->password.empty()) return absl::OkStatus();
  const size_t colon = user.find(':');
  if (colon == std::string::npos) {
    KVORUM_ASSIGN_OR_RETURN(cluster->password, PromptPassword("Password: "));
  } else {
    cluster->user = user.substr(0, colon);
    cluster->password = user.substr(colon + 1);
  }
  return absl::OkStatus();
}

}  // namespace

const std::vector<CommandFlag>& GlobalFlags() {
  static const auto& flags = *new std::vector<CommandFlag>{
      {.name = "endpoints",
       .default_value = "127.0.0.1:2379",
       .help = "Endpoints of the members, separated by commas",
       .is_list = true},
      {"context", "", "Use the flags that `context set` has saved under this name"},
      {"write-out", "simple", "Output format: simple, fields, json, table, protobuf", false, 'w'},
      {"hex", "false", "Print keys, values and IDs in hexadecimal", true},
      {"dial-timeout", "2s", "Timeout for connecting"},
      {"command-timeout", "5s", "Timeout for a request"},
      {"keepalive-time", "2s", "Idle time before a connection is pinged"},
      {"keepalive-timeout", "6s", "Time to wait for the answer to a ping"},
      {"max-request-bytes", "0", "Maximum size of a request in bytes (0: 2 MiB)"},
      {"max-recv-bytes", "0", "Maximum size of a response in bytes (0: 2 GiB)"},
      {"cacert", "", "File with the CA certificates to verify the servers with"},
      {"cert", "", "File with the client certificate"},
      {"key", "", "File with the private key of --cert"},
      {"insecure-transport", "true", "Use TLS only for https endpoints or if a TLS option is set", true},
      {"insecure-skip-tls-verify", "false",
       "Accept any server certificate, so that anyone can impersonate the server", true},
      {"user", "", "NAME or NAME:PASSWORD; asks for the password if it is missing"},
      {"password", "", "The user's password"},
      {"auth-jwt-token", "", "Token to use instead of a user and password"},
      {"discovery-srv", "", "Find the endpoints in the DNS SRV records of this domain", false, 'd'},
      {"discovery-srv-name", "", "Service name in the SRV records"},
      {"insecure-discovery", "true", "Also accept endpoints without TLS from the SRV records", true},
      {"debug", "false", "Log the connections to the members", true}};
  return flags;
}

std::vector<std::string> EndpointsIn(std::string_view list) {
  std::vector<std::string> endpoints;
  for (const std::string& part : SplitList(list)) {
    // etcdctl strips quotes as CSV. They come from environment files that no shell has parsed.
    constexpr std::string_view kAround = " \t\r\n\"'";
    const size_t begin = part.find_first_not_of(kAround);
    if (begin != std::string::npos)
      endpoints.push_back(part.substr(begin, part.find_last_not_of(kAround) + 1 - begin));
  }
  return endpoints;
}

Environment ProcessEnvironment() {
  Environment lines;
  for (char** line = environ; *line != nullptr; ++line) lines.emplace_back(*line);
  return lines;
}

size_t MaxRequestBytes(const Arguments& arguments, const Environment& environment) {
  Values values(arguments, environment, NullLogger());
  values.ChooseContext(Contexts(environment)).IgnoreError();  // ReadSettings reports the error
  const int64_t bytes = values.Integer("max-request-bytes").value_or(0);
  return bytes > 0 ? static_cast<size_t>(bytes) : client::ClusterOptions().max_send_bytes;
}

absl::StatusOr<Settings> ReadSettings(const Arguments& arguments, const Environment& environment,
                                      Logger& logger) {
  Values values(arguments, environment, logger);
  KVORUM_RETURN_IF_ERROR(values.ChooseContext(Contexts(environment)));
  Settings settings;
  client::ClusterOptions& cluster = settings.cluster;

  const discovery::SrvQuery query{.domain = values.Text("discovery-srv"),
                                  .service_name = values.Text("discovery-srv-name")};
  const bool insecure_discovery = values.IsOn("insecure-discovery");
  KVORUM_ASSIGN_OR_RETURN(cluster.dial_timeout, values.Duration("dial-timeout"));
  KVORUM_ASSIGN_OR_RETURN(cluster.keepalive_time, values.Duration("keepalive-time"));
  KVORUM_ASSIGN_OR_RETURN(cluster.keepalive_timeout, values.Duration("keepalive-timeout"));
  KVORUM_ASSIGN_OR_RETURN(settings.command_timeout, values.Duration("command-timeout"));
  settings.command_timeout_given = arguments.IsGiven("command-timeout");
  KVORUM_RETURN_IF_ERROR(values.Integer("max-request-bytes").status());
  cluster.max_send_bytes = MaxRequestBytes(arguments, environment);
  KVORUM_ASSIGN_OR_RETURN(const int64_t response_bytes, values.Integer("max-recv-bytes"));
  if (response_bytes > 0) cluster.max_receive_bytes = static_cast<size_t>(response_bytes);

  http::TlsOptions tls;
  KVORUM_ASSIGN_OR_RETURN(tls.cert_file, values.File("cert"));
  KVORUM_ASSIGN_OR_RETURN(tls.key_file, values.File("key"));
  KVORUM_ASSIGN_OR_RETURN(tls.trusted_ca_file, values.File("cacert"));
  tls.skip_verify = values.IsOn("insecure-skip-tls-verify");
  tls.server_name = insecure_discovery ? "" : query.domain;
  if (tls.cert_file.empty() != tls.key_file.empty()) {
    return ExitWith(kExitBadArguments,
                    fmt::format("KeyFile and CertFile must both be present[key: {}, cert: {}]", tls.key_file,
                                tls.cert_file));
  }
  const bool plain = values.IsOn("insecure-transport");
  if (!tls.cert_file.empty() || !tls.trusted_ca_file.empty() || !tls.server_name.empty() || tls.skip_verify) {
    absl::StatusOr<std::shared_ptr<const http::TlsContext>> context = http::TlsContext::ForClient(tls);
    if (!context.ok()) return ExitWith(kExitBadArguments, MessageView(context.status()));
    cluster.tls = *std::move(context);
  } else if (!plain) {
    cluster.tls = http::TlsContext::SystemClient();
  }
  KVORUM_ASSIGN_OR_RETURN(cluster.endpoints, Endpoints(values.Text("endpoints"), query,
                                                       insecure_discovery && cluster.tls == nullptr));
  if (const absl::Status encrypted = client::CheckAllUseTls(cluster.endpoints);
      cluster.tls && !encrypted.ok())
    return ExitWith(kExitBadArguments, MessageView(encrypted));

  settings.write_out = values.Text("write-out");
  settings.hex = values.IsOn("hex");
  if (values.IsOn("debug")) cluster.logger = &logger;
  absl::Status user = SetUser(values, &cluster);
  values.WarnOfUnknownVariables();
  if (!user.ok()) return user;
  return settings;
}

}  // namespace kvorum::cli
