#include "base/config/protection.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/ascii.h"
#include "base/config/join.h"
#include "base/edit_distance.h"
#include "base/manual.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::config {
namespace {

/// The flags that make one port check certificates.
struct PortFlags {
  std::string_view auth;
  std::string_view ca;
  std::string_view crl;
  std::string_view allowed_names;
  std::string_view allowed_hosts;
  std::string_view urls;
};
constexpr PortFlags kClientPort = {"client-cert-auth",
                                   "trusted-ca-file",
                                   "client-crl-file",
                                   "client-cert-allowed-cn",
                                   "client-cert-allowed-hostname",
                                   "listen-client-urls"};
constexpr PortFlags kPeerPort = {"peer-client-cert-auth", "peer-trusted-ca-file",       "peer-crl-file",
                                 "peer-cert-allowed-cn",  "peer-cert-allowed-hostname", "listen-peer-urls"};
constexpr std::string_view kSecretFlags[] = {"root-password-file", "join-secret-file", "archive-key-file"};

/// Names without the prefix "client-" or "peer-".
constexpr std::pair<std::string_view, std::string_view PortFlags::*> kPortNames[] = {
    {"auth", &PortFlags::auth},
    {"cert-auth", &PortFlags::auth},
    {"ca-file", &PortFlags::ca},
    {"trusted-ca", &PortFlags::ca},
    {"trusted-ca-file", &PortFlags::ca},
    {"crl", &PortFlags::crl},
    {"crl-file", &PortFlags::crl},
    {"allowed-cn", &PortFlags::allowed_names},
    {"cert-allowed-cn", &PortFlags::allowed_names},
    {"allowed-hostname", &PortFlags::allowed_hosts},
    {"cert-allowed-hostname", &PortFlags::allowed_hosts}};

bool RemovePrefix(std::string& name, std::string_view prefix) {
  if (!name.starts_with(prefix)) return false;
  name.erase(0, prefix.size());
  return true;
}

/// A short name must be exact, because it resembles unrelated names.
bool Resembles(std::string_view written, std::string_view name) {
  constexpr size_t kMinInexactBytes = 13;
  constexpr size_t kMaxMistakes = 2;
  return written == name ||
         (name.size() >= kMinInexactBytes && written.size() <= name.size() + kMaxMistakes &&
          EditDistance(written, name) <= kMaxMistakes);
}

/// REQUIRES: the flag is a protection
bool IsSet(const Config& config, std::string_view name) {
  const Target& target = FindFlag(name)->target;
  if (const auto* const truth = std::get_if<bool Config::*>(&target)) return config.**truth;
  if (const auto* const text = std::get_if<std::string Config::*>(&target)) return !(config.**text).empty();
  return !(config.*std::get<std::vector<std::string> Config::*>(target)).empty();
}

/// Empty if none is set.
std::string_view FirstSet(const Config& config, std::initializer_list<std::string_view> names) {
  const auto* const found =
      std::ranges::find_if(names, [&](std::string_view name) { return IsSet(config, name); });
  return found == names.end() ? std::string_view() : *found;
}

bool HasTls(const std::vector<Url>& urls) { return std::ranges::any_of(urls, &Url::IsSecure); }

std::string AdviceForRunningCluster() {
  return "To add certificates to a running cluster, follow " +
         InManual("Encrypt a running cluster", "guide/security.md");
}

/// REQUIRES: the port has TLS
absl::Status CheckCa(const Config& config, const PortFlags& port) {
  const std::string_view flag =
      FirstSet(config, {port.auth, port.crl, port.allowed_names, port.allowed_hosts});
  if (flag.empty() || IsSet(config, port.ca)) return absl::OkStatus();
  if (!IsSet(config, port.auth)) {
    return absl::InvalidArgumentError(
        fmt::format("--{} has no effect, because no certificate is required: set --{}", flag, port.ca));
  }
  // A public CA issues a certificate only to the owner of the name.
  if (!FirstSet(config, {port.allowed_names, port.allowed_hosts}).empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      fmt::format("--{} would admit any certificate of a public CA: set --{}", port.auth, port.ca));
}

/// Refuses a URL on which other machines could avoid the check of `flag`.
absl::Status CheckPlainUrls(std::string_view flag, const std::vector<Url>& urls, std::string_view urls_flag) {
  const auto is_open = [](const Url& url) { return !url.IsSecure() && !IsLoopback(url); };
  const auto open = std::ranges::find_if(urls, is_open);
  if (flag.empty() || open == urls.end()) return absl::OkStatus();
  return absl::InvalidArgumentError(fmt::format(
      "--{} has no effect on http://{}, so anybody could connect there: use https in --{}, or listen "
      "without TLS only on localhost. {}",
      flag, open->host, urls_flag, AdviceForRunningCluster()));
}

/// The first flag that checks peers, or empty.
std::string_view PeerCheck(const Config& config) {
  const PortFlags& port = kPeerPort;
  return FirstSet(config, {port.auth, port.ca, port.crl, port.allowed_names, port.allowed_hosts});
}

absl::Status RefuseCheckOfAutoTls(const Config& config) {
  const std::string_view flag = PeerCheck(config);
  if (!config.peer_auto_tls || !config.peer_cert_file.empty() || flag.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(fmt::format(
      "no member would pass --{}, because no CA has signed the certificates of --peer-auto-tls: replace "
      "--peer-auto-tls with --peer-cert-file, --peer-key-file and --peer-trusted-ca-file, or remove "
      "every check of peer certificates",
      flag));
}

absl::Status CheckPeerPort(const Config& config) {
  const PortFlags& port = kPeerPort;
  if (HasTls(config.listen_peer_urls)) {
    if (absl::Status has_ca = CheckCa(config, port); !has_ca.ok()) {
      KVORUM_RETURN_IF_ERROR(RefuseCheckOfAutoTls(config));
      return has_ca;
    }
  }
  // A single member often keeps the default peer URL, which no other machine can reach.
  return CheckPlainUrls(PeerCheck(config), config.listen_peer_urls, port.urls);
}

bool RequiresPeerCertificate(const Config& config) {
  return !config.peer_trusted_ca_file.empty() && std::ranges::all_of(config.listen_peer_urls, &Url::IsSecure);
}

absl::Status CheckJoinSecret(const Config& config) {
  const bool is_open_on_purpose = std::ranges::contains(config.disable_abilities, "peer-encryption");
  if (config.join_secret_file.empty() || EncryptsBySecret(config) || RequiresPeerCertificate(config) ||
      is_open_on_purpose)
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      "--join-secret-file does not protect a peer port that has TLS settings, so anybody could act as a "
      "member: remove --peer-auto-tls, the peer certificates and https, or use only https with "
      "--peer-trusted-ca-file. While you move a running cluster to certificates, set --disable-abilities to "
      "peer-encryption");
}

absl::Status CheckRootPassword(const Config& config) {
  if (config.root_password_file.empty() || (config.proxy == "off" && !config.is_shadow()))
    return absl::OkStatus();
  return absl::InvalidArgumentError(fmt::format(
      "--root-password-file has no effect on a {}: turn authentication on in the cluster, and remove "
      "the setting here",
      config.is_shadow() ? "shadow" : "proxy"));
}

}  // namespace

bool IsProtection(const Flag& flag) {
  const auto is_of = [&flag](const PortFlags& port) {
    return flag.name == port.auth || flag.name == port.ca || flag.name == port.crl ||
           flag.name == port.allowed_names || flag.name == port.allowed_hosts;
  };
  return is_of(kClientPort) || is_of(kPeerPort) || std::ranges::contains(kSecretFlags, flag.name);
}

bool MeansProtection(std::string_view written, const Flag& similar) {
  // Many configurations still have the ca-file and peer-ca-file of etcd 3.3, which resemble crl-file.
  const bool is_old_ca_file =
      similar.name.ends_with("crl-file") && !absl::AsciiStrToLower(std::string(written)).contains("crl");
  return IsProtection(similar) && !is_old_ca_file;
}

const Flag* ProtectionNamed(std::string_view written, bool is_of_peers) {
  std::string name = absl::AsciiStrToLower(std::string(written));
  std::ranges::replace(name, '_', '-');
  RemovePrefix(name, "etcd-");
  for (const std::string_view flag : kSecretFlags) {
    if (Resembles(name, flag) || name + "-file" == flag) return FindFlag(flag);
  }
  if (name == "auth") return nullptr;  // a usual name of a section
  const PortFlags& port = RemovePrefix(name, "peer-") || is_of_peers ? kPeerPort : kClientPort;
  RemovePrefix(name, "client-");
  for (const auto& [known, flag] : kPortNames) {
    if (Resembles(name, known)) return FindFlag(port.*flag);
  }
  return nullptr;
}

std::vector<absl::Status> FindIgnoredProtections(const Config& config, const std::vector<Note>& notes) {
  const bool has_local_peer_port =
      !HasTls(config.listen_peer_urls) && std::ranges::all_of(config.listen_peer_urls, IsLoopback);
  const auto is_in_effect = [&](std::string_view flag) {
    if (has_local_peer_port && flag.starts_with("peer-")) return true;  // see CheckPeerPort
    // A trusted CA makes the port require certificates too.
    return IsSet(config, flag) || (flag == kClientPort.auth && IsSet(config, kClientPort.ca)) ||
           (flag == kPeerPort.auth && IsSet(config, kPeerPort.ca));
  };
  std::vector<absl::Status> errors;
  for (const Note& note : notes) {
    const auto flag = std::ranges::find_if_not(note.protections, is_in_effect);
    if (flag == note.protections.end()) continue;
    errors.push_back(absl::InvalidArgumentError(
        note.mistake.empty()
            ? fmt::format("{} has no effect as a flag or variable beside a configuration file: set {} in {}",
                          *flag, FindFlag(*flag)->file_key, config.config_file)
            : fmt::format("a security setting would be ignored: {}", note.mistake)));
  }
  return errors;
}

std::vector<absl::Status> FindIneffectiveProtections(const Config& config) {
  const bool is_proxy = config.proxy != "off";
  std::vector<absl::Status> errors = {CheckClientCertificates(config, "use https in --listen-client-urls"),
                                      CheckJoinSecret(config), CheckRootPassword(config)};
  if (!is_proxy) errors.push_back(CheckPeerPort(config));
  std::erase(errors, absl::OkStatus());
  return errors;
}

absl::Status CheckClientCertificates(const Config& config, std::string_view how_to_use_tls) {
  const PortFlags& port = kClientPort;
  std::string_view flag = FirstSet(config, {port.auth, port.allowed_names, port.allowed_hosts});
  // --proxy also verifies the members with these files.
  if (flag.empty() && config.proxy == "off") flag = FirstSet(config, {port.ca, port.crl});
  if (!HasTls(config.listen_client_urls) && !HasTls(config.listen_client_http_urls) &&
      !HasTls(config.listen_metrics_urls)) {
    if (flag.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError(
        fmt::format("--{} has no effect without TLS, so anybody could connect: {}, or remove the setting",
                    flag, how_to_use_tls));
  }
  KVORUM_RETURN_IF_ERROR(CheckCa(config, port));
  KVORUM_RETURN_IF_ERROR(CheckPlainUrls(flag, config.listen_client_urls, port.urls));
  return CheckPlainUrls(flag, config.listen_client_http_urls, "listen-client-http-urls");
}

absl::Status CheckNewCluster(const Config& config) {
  if ((!config.peer_cert_file.empty() || config.peer_auto_tls) && !HasTls(config.listen_peer_urls) &&
      !HasTls(config.initial_advertise_peer_urls) &&
      !std::ranges::all_of(config.listen_peer_urls, IsLoopback)) {
    return absl::InvalidArgumentError(fmt::format(
        "--{} has no effect, because no peer URL begins with https, so the members would send all data in "
        "plain text: use https in all peer URLs, or remove the setting",
        config.peer_cert_file.empty() ? "peer-auto-tls" : "peer-cert-file"));
  }
  // An existing cluster may trust the very certificates that its members have generated.
  if (HasTls(config.listen_peer_urls) && ExpectsPeers(config))
    KVORUM_RETURN_IF_ERROR(RefuseCheckOfAutoTls(config));
  if (config.root_password_file.empty() || !AdmitsLocalPrograms(config)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "with --join, any program on this machine could become a member and read all data without the password "
      "of --root-password-file: set --join-secret-file, or accept the risk with --join-trust-network");
}

bool AdmitsLocalPrograms(const Config& config) {
  return !config.join.empty() && config.join_secret_file.empty() && !config.join_trust_network &&
         !RequiresPeerCertificate(config);
}

bool ExpectsPeers(const Config& config) {
  const auto members = InitialCluster(config);
  return !config.join.empty() || config.initial_cluster_state == "existing" || !members.ok() ||
         members->size() != 1;
}

bool EncryptsBySecret(const Config& config) {
  return !config.join_secret_file.empty() && config.peer_cert_file.empty() && !config.peer_auto_tls &&
         config.peer_trusted_ca_file.empty() && !HasTls(config.listen_peer_urls) &&
         !HasTls(config.initial_advertise_peer_urls);
}

}  // namespace kvorum::config
