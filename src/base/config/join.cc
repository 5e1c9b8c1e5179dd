#include "base/config/join.h"

#include <arpa/inet.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "base/config/go_text.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::config {
namespace {

constexpr uint64_t kMaxVoters = 15;
constexpr std::chrono::milliseconds kMinPromoteAfter(100);
constexpr std::string_view kDefaultPeerPort = "2380";

absl::Status Invalid(const std::string& text) { return absl::InvalidArgumentError(text); }

/// The entries of `list` that are this machine, or else the local source addresses for reaching the entries.
absl::StatusOr<std::vector<Url>> OwnPeerUrls(const Sources& sources, const Config& config, const Url& like,
                                             const JoinList& list) {
  std::vector<Url> own = list.fixed;
  std::erase_if(own, [&](const Url& url) {
    return !sources.is_local || !sources.is_local(url.Hostname()) ||
           (config.listen_peer_urls_given && url.Port() != like.Port());
  });
  if (own.size() > 1) {
    return Invalid(fmt::format(
        "--join lists this machine several times ({}): choose one address with --listen-peer-urls",
        JoinUrls(own)));
  }
  if (!own.empty() || !sources.sources_towards) return own;
  for (const std::vector<Url>* urls : {&list.fixed, &list.names}) {
    for (const Url& url : *urls) {
      if (url.IsSocket() || (!IsAddress(url) && !config.dns_server.empty())) continue;
      for (const std::string& source : sources.sources_towards(url.Hostname()))
        own.push_back(At(like, source));
    }
  }
  std::erase_if(own, IsLoopback);
  return own;
}

/// Keeps `present` if that URL is still a candidate.
absl::StatusOr<Url> OwnPeerUrl(const Sources& sources, const Config& config, const Url* present) {
  KVORUM_ASSIGN_OR_RETURN(const JoinList list, ParseJoin(config));
  const Url& like = config.listen_peer_urls_given ? config.listen_peer_urls.front()
                    : list.fixed.empty()          ? list.names.front()
                                                  : list.fixed.front();
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Url> own, OwnPeerUrls(sources, config, like, list));
  if (present != nullptr &&
      (own.empty() ? sources.is_local(present->Hostname()) : std::ranges::contains(own, *present)))
    return *present;
  const std::string host = sources.default_host();
  // Any candidate may be unreachable for the other members, so prefer the default host, and then IPv4.
  if (!own.empty() && !std::ranges::contains(own, At(like, host)))
    return *std::ranges::min_element(own, {}, [](const Url& url) { return url.host.starts_with('['); });
  if (host.empty())
    return Invalid("cannot find this machine's address in --join: set --initial-advertise-peer-urls");
  return At(like, host);
}

/// An IPv6 address without a port needs no brackets.
void AddBrackets(std::string& entry) {
  const size_t begin = entry.find("://") + 3;
  in6_addr address{};
  if (inet_pton(AF_INET6, entry.substr(begin).c_str(), &address) == 1)
    entry.insert(begin, "[").push_back(']');
}

absl::Status DeriveUrls(const Sources& sources, absl::FunctionRef<bool(std::string_view)> given,
                        Config& config) {
  KVORUM_RETURN_IF_ERROR(ParseJoin(config).status());
  config.listen_peer_urls_given = given("listen-peer-urls");
  if (!given("initial-advertise-peer-urls")) {
    const Url& listens = config.listen_peer_urls.front();
    config.finds_own_address = !config.listen_peer_urls_given || IsWildcard(listens);
    KVORUM_ASSIGN_OR_RETURN(Url own,
                            config.finds_own_address ? OwnPeerUrl(sources, config, nullptr) : listens);
    config.initial_advertise_peer_urls = {std::move(own)};
  }
  const Url own = config.initial_advertise_peer_urls.front();
  if (own.IsSocket()) return absl::OkStatus();
  if (!given("listen-peer-urls")) {
    const bool is_ours = IsAddress(own) && (!sources.is_local || sources.is_local(own.Hostname()));
    config.listen_peer_urls = {is_ours ? own : At(own, "0.0.0.0")};
  }
  // Clients on other machines are let in only on request.
  if (!given("listen-client-urls") && IsLoopback(own)) {
    config.listen_client_urls = {At(config.listen_client_urls.front(), own.Hostname())};
  }
  if (!given("advertise-client-urls")) {
    config.advertise_client_urls = config.listen_client_urls;
    for (Url& url : config.advertise_client_urls) {
      if (!url.IsSocket() && IsWildcard(url)) url = At(url, own.Hostname());
    }
  }
  if (given("name")) return absl::OkStatus();
  // The directory must not change with the address.
  if (config.data_dir.empty()) config.data_dir = config.name + ".etcd";
  config.name = own.Port() == kDefaultPeerPort ? own.Hostname() : own.host;
  return absl::OkStatus();
}

absl::Status CheckJoinSecurity(const Config& config) {
  const bool requires_certificate = !config.peer_trusted_ca_file.empty() && !config.peer_cert_file.empty();
  const auto is_guarded = [&](const Url& url) {
    return IsLoopback(url) || (url.IsSecure() && requires_certificate);
  };
  if (config.join_trust_network || !config.join_secret_file.empty() ||
      std::ranges::all_of(config.listen_peer_urls, is_guarded))
    return absl::OkStatus();
  return Invalid(
      "with --join, anyone who can reach the peer port could become a member and read all data: set "
      "--join-secret-file, use https with --peer-trusted-ca-file, or accept the risk with "
      "--join-trust-network");
}

}  // namespace

bool IsAddress(const Url& url) { return CheckBindUrls({url}).ok(); }

bool IsLoopback(const Url& url) {
  const std::string host = url.Hostname();
  return url.IsSocket() ||
         (IsAddress(url) && (host == "localhost" || host == "::1" || host.starts_with("127.")));
}

bool IsWildcard(const Url& url) {
  return url.Hostname() == "0.0.0.0" || url.Hostname() == "::" || url.Hostname().empty();
}

Url At(const Url& like, std::string host) {
  if (host.contains(':') && !host.starts_with('[')) host = "[" + host + "]";
  return {.scheme = like.scheme, .host = host + ":" + like.Port()};
}

std::optional<Url> BetterPeerUrl(const Sources& sources, const Config& config) {
  const Url& present = config.initial_advertise_peer_urls.front();
  // A DNS name stays valid when the address changes.
  if (present.IsSocket() || !IsAddress(present)) return std::nullopt;
  const Url own = OwnPeerUrl(sources, config, &present).value_or(present);
  return own == present ? std::nullopt : std::optional(own);
}

absl::StatusOr<JoinList> ParseJoin(const Config& config) {
  const bool is_secure = !config.peer_cert_file.empty() || config.peer_auto_tls;
  const Url& own = config.listen_peer_urls.front();
  JoinList list;
  for (const std::string& given : config.join) {
    std::string entry(absl::StripAsciiWhitespace(given));
    while (entry.ends_with('/')) entry.pop_back();
    if (entry.empty()) continue;
    const size_t scheme_end = entry.find("://");
    if (!absl::AsciiStrToLower(entry).starts_with("unix")) absl::AsciiStrToLower(&entry);
    if (scheme_end == std::string::npos) entry.insert(0, is_secure ? "https://" : "http://");
    AddBrackets(entry);
    absl::StatusOr<Url> url = ParseUrl(entry);
    if (!url.ok())
      url =
          ParseUrl(fmt::format("{}:{}", entry, own.IsSocket() ? std::string(kDefaultPeerPort) : own.Port()));
    if (!url.ok() || entry.contains('=') || (!url->IsSocket() && IsWildcard(*url)))
      return Invalid(fmt::format(
          "--join: {} is not an IP address, a peer URL such as http://10.0.0.1:2380, or a DNS name",
          Quoted(given)));
    (scheme_end != std::string::npos || IsAddress(*url) ? list.fixed : list.names).push_back(*std::move(url));
  }
  if (list.fixed.empty() && list.names.empty()) return Invalid("--join must list at least one machine");
  std::ranges::sort(list.fixed);
  list.fixed.erase(std::unique(list.fixed.begin(), list.fixed.end()), list.fixed.end());
  return list;
}

absl::Status SettleJoin(const Sources& sources, absl::FunctionRef<bool(std::string_view flag)> given,
                        Config& config) {
  if (config.voters > kMaxVoters) return Invalid(fmt::format("--voters must be at most {}", kMaxVoters));
  if (config.restore_from.empty() && !(config.restore_cluster.empty() && config.restore_to.empty()))
    return Invalid("--restore-cluster and --restore-to need --restore-from");
  if (config.restore_from.empty() && (!config.restore_timeline.empty() || config.restore_to_index != 0))
    return Invalid("--restore-timeline and --restore-to-index need --restore-from");
  if (config.restore_from.empty() && !config.restore_key_file.empty())
    return Invalid("--restore-key-file needs --restore-from");
  if (!config.restore_to.empty() && config.restore_to_index != 0)
    return Invalid("use only one of --restore-to and --restore-to-index");
  if (config.promote_after < kMinPromoteAfter) return Invalid("--promote-after must be at least 100ms");
  if (given("join") && config.join.empty()) return Invalid("--join must list at least one machine");
  if (config.join.empty()) {
    const Config defaults = Defaults();
    const bool needs_join = !config.join_secret_file.empty() || config.join_trust_network ||
                            !config.restore_from.empty() || config.voters != defaults.voters ||
                            config.replace_after != defaults.replace_after;
    return needs_join ? Invalid(
                            "--voters, --replace-after, --restore-from, --join-secret-file and "
                            "--join-trust-network need --join")
                      : absl::OkStatus();
  }
  if (!config.discovery.empty() || !config.discovery_srv.empty() || !config.discovery_token.empty() ||
      config.proxy != "off")
    return Invalid("--join cannot be used with discovery or --proxy");
  if (config.replace_after < std::chrono::milliseconds(config.election_timeout_ms))
    return Invalid("--replace-after must be at least --election-timeout, with a unit, such as 5m");
  if (!given("auto-maintenance")) config.auto_maintenance = true;
  KVORUM_RETURN_IF_ERROR(DeriveUrls(sources, given, config));
  if (std::ranges::any_of(config.initial_advertise_peer_urls,
                          [](const Url& url) { return !url.IsSocket() && IsWildcard(url); }))
    return Invalid(
        "--initial-advertise-peer-urls must be an address at which the other members can reach this machine");
  return CheckJoinSecurity(config);
}

}  // namespace kvorum::config
