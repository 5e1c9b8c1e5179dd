#include "net/s3/credentials.h"

#include <algorithm>
#include <boost/json.hpp>
#include <regex>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "base/percent.h"
#include "base/status.h"
#include "fmt/format.h"
#include "net/s3/credential_process.h"
#include "net/s3/errors.h"
#include "net/s3/xml.h"

namespace kvorum::s3 {
namespace {

using std::chrono::nanoseconds;

/// The minimum interval between fetches from a source, even after errors.
constexpr nanoseconds kMinRenewalInterval = std::chrono::seconds(1);
constexpr nanoseconds kPauseAfterRefusal = std::chrono::seconds(5);
/// Keys that never expire may be replaced in their file.
constexpr nanoseconds kMaxRenewalInterval = std::chrono::minutes(30);
constexpr int kMaxRolesInChain = 5;

absl::StatusOr<Keys> KeysOf(const std::function<std::string(const char*)>& field) {
  Keys keys{.id = field("AccessKeyId"), .secret = field("SecretAccessKey"), .token = field("SessionToken")};
  if (keys.token.empty()) keys.token = field("Token");
  if (keys.id.empty() || keys.secret.empty())
    return absl::FailedPreconditionError("the response lacks AccessKeyId or SecretAccessKey");
  const std::string text = field("Expiration");
  if (text.empty()) return keys;
  absl::Time end;
  std::string error;
  if (!absl::ParseTime(absl::RFC3339_full, text, &end, &error))
    return absl::FailedPreconditionError("Expiration is not a valid time");
  keys.end = WallTime(nanoseconds(std::max<int64_t>(absl::ToUnixNanos(end), 0)));
  return keys;
}

/// An ID without a secret is an error, because falling back to the next source would change the identity.
absl::StatusOr<Keys> RequireSecret(Keys keys, std::string_view id, std::string_view secret) {
  if (!keys.secret.empty()) return keys;
  return absl::FailedPreconditionError(fmt::format("{} is set, but {} is not", id, secret));
}

bool HasKeys(Profile& profile) { return !profile["aws_access_key_id"].empty(); }

absl::StatusOr<Keys> KeysIn(Profile& profile) {
  const std::string token = profile["aws_security_token"];  // the older name
  return RequireSecret({.id = profile["aws_access_key_id"],
                        .secret = profile["aws_secret_access_key"],
                        .token = token.empty() ? profile["aws_session_token"] : token},
                       "aws_access_key_id", "aws_secret_access_key");
}

std::string RoleForm(std::string_view action, const std::string& role, const std::string& session) {
  return fmt::format("Action={}&Version=2011-06-15&RoleArn={}&RoleSessionName={}", action,
                     PercentEncode(role), session.empty() ? "kvorum" : PercentEncode(session));
}

/// Keys travel in plain text only from this machine, or from the agents of ECS and EKS.
bool IsSafeAgent(const std::string& url) {
  if (url.starts_with("https://")) return true;
  const std::regex host(
      R"(http://(localhost|127(\.\d+){3}|\[::1\]|169\.254\.170\.23?|\[fd00:ec2::23\])(:\d+)?)");
  constexpr size_t kMaxOriginBytes = 100;
  return std::regex_match(url.substr(0, std::min(url.find('/', sizeof "http://"), kMaxOriginBytes)), host);
}

}  // namespace

absl::StatusOr<Keys> KeysFromJson(std::string_view text) {
  boost::system::error_code error;
  const boost::json::value body = boost::json::parse(text, error);
  if (error || !body.is_object()) return absl::FailedPreconditionError("the response is not a JSON object");
  return KeysOf([&body](const char* name) {
    const boost::json::value* const value = body.get_object().if_contains(name);
    return value != nullptr && value->is_string() ? std::string(value->get_string()) : "";
  });
}

absl::StatusOr<Keys> KeysFromXml(std::string_view text) {
  KVORUM_ASSIGN_OR_RETURN(const XmlElement root, ParseXml(text));
  return KeysOf([&root](const char* name) { return root.TextOf(name); });
}

absl::StatusOr<Keys> Credentials::Get() {
  const Clock& clock = SystemClock();
  if (keys_ && clock.Now() < renew_at_) return *keys_;
  absl::StatusOr<Keys> fetched = Fetch();
  if (fetched.ok()) {
    keys_ = *std::move(fetched);
  } else if (!keys_ || keys_->end <= clock.WallNow()) {
    return fetched;
  }
  renew_at_ =
      clock.Now() + std::clamp((keys_->end - clock.WallNow()) / 2, kMinRenewalInterval, kMaxRenewalInterval);
  return *keys_;
}

bool Credentials::OnRefused() {
  const MonotonicTime now = SystemClock().Now();
  if (now < ignore_refusals_until_) return false;
  ignore_refusals_until_ = now + kPauseAfterRefusal;
  renew_at_ = now;
  return true;
}

absl::StatusOr<Keys> Credentials::Fetch() {
  const std::optional<Source> source = FindSource();
  absl::StatusOr<Keys> keys = source ? source->fetch() : FromInstance();
  if (keys.ok()) return keys;
  const std::string reason(keys.status().message());
  if (!source) {
    return absl::FailedPreconditionError(
        fmt::format("no credentials for s3: tried AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, profile {}, "
                    "web identity, container credentials and the instance role ({})",
                    settings_.ProfileName(), reason));
  }
  const std::string text = fmt::format("no credentials for s3 from {}: {}", source->name, reason);
  return absl::IsUnavailable(keys.status()) ? absl::UnavailableError(text)
                                            : absl::FailedPreconditionError(text);
}

std::optional<Credentials::Source> Credentials::SourceInVariables() {
  const Keys keys{.id = settings_.Variable({"AWS_ACCESS_KEY_ID"}),
                  .secret = settings_.Variable({"AWS_SECRET_ACCESS_KEY"}),
                  .token = settings_.Variable({"AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN"})};
  if (keys.id.empty()) return std::nullopt;
  return Source{"variables",
                [keys] { return RequireSecret(keys, "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"); }};
}

std::optional<Credentials::Source> Credentials::FindSource() {
  if (std::optional<Source> source = SourceInVariables()) return source;
  if (const absl::Status checked = settings_.CheckProfile(); !checked.ok())
    return Source{"a profile", [checked] { return absl::StatusOr<Keys>(checked); }};
  if (std::optional<Source> source = SourceInProfile(settings_.ProfileName(), 0)) return source;
  if (const std::string file = settings_.Variable({"AWS_WEB_IDENTITY_TOKEN_FILE"}); !file.empty()) {
    return Source{"web identity", [this, file] {
                    return FromWebIdentity(settings_.Variable({"AWS_ROLE_ARN"}),
                                           settings_.Variable({"AWS_ROLE_SESSION_NAME"}), file);
                  }};
  }
  if (!settings_.Variable({"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI"})
           .empty()) {
    return Source{"the container credentials endpoint", [this] { return FromContainer(); }};
  }
  return std::nullopt;
}

std::optional<Credentials::Source> Credentials::SourceInProfile(const std::string& name, int depth) {
  Profile profile = settings_.ReadProfile(name);
  Source source{.name = "profile " + name, .fetch = nullptr};
  // Static keys end a chain of roles, but in the first profile the role takes precedence.
  const bool has_role =
      !profile["role_arn"].empty() &&
      !(profile["source_profile"] + profile["credential_source"] + profile["web_identity_token_file"])
           .empty();
  if (HasKeys(profile) && (depth > 0 || !has_role)) {
    source.fetch = [keys = KeysIn(profile)] { return keys; };
  } else if (!profile["role_arn"].empty()) {
    source.fetch = [this, name, depth] { return AssumeRole(name, depth); };
  } else if (const std::string command = profile["credential_process"]; !command.empty()) {
    source.name = "the credential_process of " + source.name;
    source.fetch = [this, command]() -> absl::StatusOr<Keys> {
      KVORUM_ASSIGN_OR_RETURN(const std::string output,
                              RunCredentialProcess(command, [this] { return https_.HasGivenUp(); }));
      return KeysFromJson(output);
    };
  } else if (!(profile["sso_account_id"] + profile["sso_session"] + profile["login_session"]).empty()) {
    source.fetch = [] {
      return absl::FailedPreconditionError(
          "for single sign-on, make a profile with credential_process = aws configure export-credentials "
          "--profile NAME");
    };
  }
  return source.fetch ? std::optional(source) : std::nullopt;
}

absl::StatusOr<Keys> Credentials::AssumeRole(const std::string& name, int depth) {
  Profile profile = settings_.ReadProfile(name);
  if (const std::string& file = profile["web_identity_token_file"]; !file.empty()) {
    return FromWebIdentity(profile["role_arn"], profile["role_session_name"], file);
  }
  absl::StatusOr<Keys> keys = absl::FailedPreconditionError(
      "the profile's role needs a source_profile with credentials, or a credential_source of "
      "Ec2InstanceMetadata or EcsContainer");
  if (!profile["mfa_serial"].empty())
    return absl::FailedPreconditionError(
        "mfa_serial is not supported, because Kvorum cannot prompt for a code");
  if (profile["credential_source"] == "Ec2InstanceMetadata") {
    keys = FromInstance();
  } else if (profile["credential_source"] == "EcsContainer") {
    keys = FromContainer();
  } else if (const auto source = SourceInProfile(profile["source_profile"], depth + 1);
             source && depth < kMaxRolesInChain) {
    keys = source->fetch();
  }
  KVORUM_RETURN_IF_ERROR(keys.status());
  std::string form = RoleForm("AssumeRole", profile["role_arn"], profile["role_session_name"]);
  if (!profile["external_id"].empty()) form += "&ExternalId=" + PercentEncode(profile["external_id"]);
  if (!profile["duration_seconds"].empty())
    form += "&DurationSeconds=" + PercentEncode(profile["duration_seconds"]);
  return CallSts(form, &*keys);
}

absl::StatusOr<Keys> Credentials::FromWebIdentity(const std::string& role, const std::string& session,
                                                  const std::string& file) {
  KVORUM_ASSIGN_OR_RETURN(const std::string token, ReadToken(file));
  return CallSts(
      RoleForm("AssumeRoleWithWebIdentity", role, session) + "&WebIdentityToken=" + PercentEncode(token),
      nullptr);
}

absl::StatusOr<Keys> Credentials::CallSts(const std::string& form, const Keys* keys) {
  KVORUM_ASSIGN_OR_RETURN(const std::string endpoint, settings_.Endpoint("sts", settings_.Region()));
  KVORUM_ASSIGN_OR_RETURN(const std::string body,
                          Send({.method = "POST",
                                .url = endpoint + "/",
                                .headers = {"Content-Type: application/x-www-form-urlencoded"},
                                .body = form,
                                .keys = keys,
                                .scope = settings_.Region() + ":sts"}));
  return KeysFromXml(body);
}

absl::StatusOr<Keys> Credentials::FromContainer() {
  const std::string path = settings_.Variable({"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"});
  Request request{.url = path.empty() ? settings_.Variable({"AWS_CONTAINER_CREDENTIALS_FULL_URI"})
                                      : "http://169.254.170.2" + path,
                  .is_local = true};
  if (!IsSafeAgent(request.url))
    return absl::FailedPreconditionError(
        fmt::format("\"{}\" is neither https nor on this machine", request.url));
  std::string token = settings_.Variable({"AWS_CONTAINER_AUTHORIZATION_TOKEN"});
  if (const std::string file = settings_.Variable({"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"});
      !file.empty()) {
    KVORUM_ASSIGN_OR_RETURN(token, ReadToken(file));
  }
  if (!token.empty()) request.headers.push_back("Authorization: " + token);
  KVORUM_ASSIGN_OR_RETURN(const std::string body, Send(request));
  return KeysFromJson(body);
}

absl::StatusOr<Keys> Credentials::FromInstance() {
  if (absl::AsciiStrToLower(settings_.Variable({"AWS_EC2_METADATA_DISABLED"})) == "true")
    return absl::FailedPreconditionError("AWS_EC2_METADATA_DISABLED is set");
  const bool by_v6 = absl::AsciiStrToLower(settings_.Get("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE",
                                                         "ec2_metadata_service_endpoint_mode")) == "ipv6";
  std::string service = settings_.Get("AWS_EC2_METADATA_SERVICE_ENDPOINT", "ec2_metadata_service_endpoint");
  if (service.empty()) service = by_v6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254";
  if (!service.ends_with('/')) service += '/';
  const absl::StatusOr<std::string> token = Send({.method = "PUT",
                                                  .url = service + "latest/api/token",
                                                  .headers = {"X-aws-ec2-metadata-token-ttl-seconds: 60"},
                                                  .is_local = true});
  // IMDSv1 has no tokens. In a container, the response with the token may never arrive.
  if (settings_.IsOn("AWS_EC2_METADATA_V1_DISABLED", "ec2_metadata_v1_disabled"))
    KVORUM_RETURN_IF_ERROR(token.status());
  Request request{.url = service + "latest/meta-data/iam/security-credentials/", .is_local = true};
  if (token.ok()) request.headers.push_back("X-aws-ec2-metadata-token: " + *token);
  KVORUM_ASSIGN_OR_RETURN(const std::string roles, Send(request));
  request.url += roles.substr(0, roles.find_first_of("\r\n"));
  KVORUM_ASSIGN_OR_RETURN(const std::string body, Send(request));
  return KeysFromJson(body);
}

absl::StatusOr<std::string> Credentials::Send(const Request& request) {
  KVORUM_ASSIGN_OR_RETURN(Response response, https_.Send(request));
  KVORUM_RETURN_IF_ERROR(StatusOfResponse(request, response));
  return std::move(response.body);
}

absl::StatusOr<std::string> Credentials::ReadToken(const std::string& file) const {
  KVORUM_ASSIGN_OR_RETURN(const std::string content, settings_.env().ReadFile(settings_.Expanded(file)));
  return std::string(absl::StripAsciiWhitespace(content));
}

}  // namespace kvorum::s3
