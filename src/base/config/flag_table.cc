#include "base/config/flag_table.h"

#include <tuple>

#include "absl/strings/ascii.h"
#include "base/check.h"

namespace kvorum::config {
namespace {

constexpr std::string_view kRotationDefault =
    R"({"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false})";

/// A flag of a part that is not built; `part` as the refusal names it.
Flag NotBuilt(std::string_view name, Kind kind, std::string_view default_text, std::string_view file_key,
              std::string_view part, Target target = {}) {
  return {.name = name,
          .kind = kind,
          .default_text = default_text,
          .file_key = file_key,
          .target = target,
          .help = part,
          .built = false};
}

Flag Choice(std::string_view name, std::string_view default_text, std::string Config::* target,
            std::string_view choices, std::string_view help) {
  return {.name = name,
          .kind = Kind::kString,
          .default_text = default_text,
          .file_key = name,
          .target = target,
          .help = help,
          .choices = choices};
}

Flag Renamed(std::string_view name, std::string_view replaced_by) {
  return {.name = name,
          .kind = Kind::kString,  // read as the flag that replaces it
          .default_text = "",
          .file_key = name,
          .target = {},
          .help = "",
          .replaced_by = replaced_by};
}

Flag RenamedGate(std::string_view name, std::string_view default_text, std::string_view gate) {
  return {.name = name,
          .kind = Kind::kBool,
          .default_text = default_text,
          .file_key = name,
          .target = {},
          .help = "",
          .replaced_by_gate = gate};
}

Flag Ignored(std::string_view name) {
  return {.name = name, .kind = Kind::kIgnored, .default_text = "", .file_key = "", .target = {}, .help = ""};
}

FlagSection MemberSection() {
  return {
      "Member",
      {
          {"name", Kind::kString, "default", "name", &Config::name, "Human-readable name of this member."},
          {"data-dir", Kind::kPath, "", "data-dir", &Config::data_dir,
           "Data directory (empty: the member's name plus '.etcd')."},
          {"wal-dir", Kind::kPath, "", "wal-dir", &Config::wal_dir,
           "Separate directory for the write-ahead log (empty: in the data directory)."},
          {"snapshot-count", Kind::kUint, "10000", "snapshot-count", &Config::snapshot_count,
           "Take a snapshot after this many applied entries, or after 64 MB of them."},
          {"snapshot-catchup-entries", Kind::kUint, "5000", "snapshot-catchup-entries",
           &Config::snapshot_catchup_entries,
           "Entries to keep in memory after a snapshot, so that slow followers can catch up."},
          {"heartbeat-interval", Kind::kUint, "100", "heartbeat-interval", &Config::heartbeat_interval_ms,
           "Time between heartbeats of the leader, in milliseconds."},
          {"election-timeout", Kind::kUint, "1000", "election-timeout", &Config::election_timeout_ms,
           "Time without a leader before an election starts, in milliseconds."},
          {"initial-election-tick-advance", Kind::kBool, "true", "initial-election-tick-advance",
           &Config::initial_election_tick_advance, "Shorten the wait for the first election after startup."},
          {"listen-peer-urls", Kind::kUrls, "http://localhost:2380", "listen-peer-urls",
           &Config::listen_peer_urls, "URLs to listen on for other members."},
          {"listen-client-urls", Kind::kUrls, "http://localhost:2379", "listen-client-urls",
           &Config::listen_client_urls, "URLs to listen on for clients (gRPC and HTTP)."},
          {"listen-client-http-urls", Kind::kOptionalUrls, "", "listen-client-http-urls",
           &Config::listen_client_http_urls,
           "Separate URLs for HTTP clients. The client URLs then serve only gRPC."},
          {"max-snapshots", Kind::kUint, "5", "max-snapshots", &Config::max_snapshots,
           "Number of snapshot files to keep (0: all)."},
          {"max-wals", Kind::kUint, "5", "max-wals", &Config::max_wals,
           "Number of write-ahead log files to keep (0: all)."},
          {"memory-mlock", Kind::kBool, "false", "memory-mlock", &Config::memory_mlock,
           "Lock the database in memory, so that it is never swapped out."},
          {"compression", Kind::kBool, "true", "compression", &Config::compression,
           "Compress values in a new cluster. False also keeps this member's WAL readable by etcd's tools. "
           "In a cluster without the setting compression, the database is compressed only if this flag is "
           "given as true."},
          {"quota-backend-bytes", Kind::kInt, "0", "quota-backend-bytes", &Config::quota_backend_bytes,
           "Maximum size of the database in bytes. Beyond it, an alarm is raised and writes are refused (0: "
           "2 GiB; negative: no limit). A cluster setting: most members need the same value."},
          {"backend-bbolt-freelist-type", Kind::kString, "", "backend-bbolt-freelist-type",
           &Config::backend_bbolt_freelist_type,
           "'array' or 'map'. Accepted for compatibility with etcd, but has no effect.", true, "|array|map"},
          {"backend-batch-interval", Kind::kDuration, "0s", "backend-batch-interval",
           &Config::backend_batch_interval,
           "Maximum time before the database commits its writes (0: 100ms, or 500ms if there are only a few "
           "writes)."},
          {"backend-batch-limit", Kind::kInt, "0", "backend-batch-limit", &Config::backend_batch_limit,
           "Maximum number of writes before the database commits them (0: 10000)."},
          {"max-txn-ops", Kind::kUint, "128", "max-txn-ops", &Config::max_txn_ops,
           "Maximum number of operations in each part of a transaction (compare, success, failure)."},
          {"max-request-bytes", Kind::kUint, "1572864", "max-request-bytes", &Config::max_request_bytes,
           "Maximum size of a client request in bytes."},
          {"max-concurrent-streams", Kind::kUint32, "4294967295", "max-concurrent-streams",
           &Config::max_concurrent_streams,
           "Maximum number of streams that a client may have open on one connection."},
          {"grpc-keepalive-min-time", Kind::kDuration, "5s", "grpc-keepalive-min-time",
           &Config::grpc_keepalive_min_time,
           "Minimum time between pings from a client. As in etcd, a TLS port that also serves HTTP accepts "
           "more."},
          {"grpc-keepalive-interval", Kind::kDuration, "2h0m0s", "grpc-keepalive-interval",
           &Config::grpc_keepalive_interval, "Idle time before the server pings a client (0: never)."},
          {"grpc-keepalive-timeout", Kind::kDuration, "20s", "grpc-keepalive-timeout",
           &Config::grpc_keepalive_timeout, "Time to wait for the response to a ping (0: forever)."},
          {"socket-reuse-port", Kind::kBool, "false", "socket-options.reuse-port", &Config::socket_reuse_port,
           "Set SO_REUSEPORT on listening sockets."},
          {"socket-reuse-address", Kind::kBool, "false", "socket-options.reuse-address",
           &Config::socket_reuse_address, "Set SO_REUSEADDR on listening sockets."},
          {"io-threads", Kind::kUint, "0", "io-threads", &Config::io_threads,
           "Number of threads that serve connections (0: one per core that the process may use)."},
          {"memory-budget-bytes", Kind::kUint, "0", "memory-budget-bytes", &Config::memory_budget_bytes,
           "Memory for connections, requests, responses and queues, such as 256MiB (0: half of the memory "
           "that the process may use)."},
          NotBuilt("raft-read-timeout", Kind::kDuration, "5s", "",
                   "configurable timeouts for connections between members"),
          NotBuilt("raft-write-timeout", Kind::kDuration, "5s", "",
                   "configurable timeouts for connections between members"),
      }};
}

FlagSection AutopilotSection() {
  return {
      "Autopilot",
      {
          {"join", Kind::kList, "", "join", &Config::join,
           "The machines of the cluster, separated by commas: bare IP addresses, peer URLs, or a DNS name "
           "that resolves to them. Turns autopilot on. Use the same value on every machine, at every start."},
          {"join-secret-file", Kind::kPath, "", "join-secret-file", &Config::join_secret_file,
           "File with the join secret, which admits new members and, without peer certificates, encrypts "
           "peer traffic. Secrets on further lines are also accepted, for rotation."},
          {"join-trust-network", Kind::kBool, "false", "join-trust-network", &Config::join_trust_network,
           "Allow any machine that can reach the peer port to join."},
          {"voters", Kind::kUint, "3", "voters", &Config::voters,
           "Number of voters, with --join (0: 3, 5 or 7, depending on the number of members). The other "
           "members are standbys. Without this flag, a cluster that has more voters keeps them. A cluster "
           "setting: most members need the same value."},
          {"replace-after", Kind::kDuration, "5m0s", "replace-after", &Config::replace_after,
           "How long a voter must be unhealthy before a standby replaces it, with --join."},
          {"promote-after", Kind::kDuration, "10s", "promote-after", &Config::promote_after,
           "How long a standby must be healthy before it can be promoted to voter. A leadership transfer by "
           "--leader-priority waits three times as long."},
          {"restore-from", Kind::kString, "", "restore-from", &Config::restore_from,
           "With --join: bootstrap a new cluster from this archive, snapshot file or data directory."},
          {"restore-cluster", Kind::kString, "", "restore-cluster", &Config::restore_cluster,
           "ID of the cluster to restore, if the archive has several."},
          {"restore-timeline", Kind::kString, "", "restore-timeline", &Config::restore_timeline,
           "Timeline to restore, as shown by `kvorumutl list` (empty: the newest)."},
          {"restore-key-file", Kind::kString, "", "restore-key-file", &Config::restore_key_file,
           "File with the keys of the archive to restore, or 'none' if that archive is not encrypted (empty: "
           "--archive-key-file)."},
          {"restore-to-index", Kind::kUint, "0", "restore-to-index", &Config::restore_to_index,
           "Index of the last Raft log entry to restore, instead of --restore-to."},
          {"restore-to", Kind::kString, "", "restore-to", &Config::restore_to,
           "Revision or time for a point-in-time restore (empty: the newest)."},
          {"zone", Kind::kString, "", "zone", &Config::zone,
           "Failure zone of this member. With --join, autopilot spreads the voters over the zones."},
          {"leader-priority", Kind::kUint32, "1", "leader-priority", &Config::leader_priority,
           "The voter with the highest priority becomes leader (0: an arbiter, which transfers leadership "
           "within seconds if elected)."},
          Choice("role", "member", &Config::role, "member|replica|shadow",
                 "'member', 'replica' or 'shadow'. A replica serves all requests, but never votes. A shadow "
                 "compares its data with the voters', and changes nothing."),
          {"auto-maintenance", Kind::kBool, "false", "auto-maintenance", &Config::auto_maintenance,
           "Compact, defragment and clear the NOSPACE alarm as needed to stay within the quota. On by "
           "default with --join. A cluster setting: most members need the same value."},
      }};
}

FlagSection ClusteringSection() {
  return {
      "Clustering",
      {
          {"initial-advertise-peer-urls", Kind::kUrls, "http://localhost:2380", "initial-advertise-peer-urls",
           &Config::initial_advertise_peer_urls, "URLs that other members use to reach this member."},
          {"initial-cluster", Kind::kString, "default=http://localhost:2380", "initial-cluster",
           &Config::initial_cluster, "Initial members of the cluster, as 'name=url,name=url'."},
          Choice("initial-cluster-state", "new", &Config::initial_cluster_state, "new|existing",
                 "'new' to start a new cluster, 'existing' to join one."),
          {"initial-cluster-token", Kind::kString, "etcd-cluster", "initial-cluster-token",
           &Config::initial_cluster_token,
           "Token of the new cluster. It keeps the cluster's IDs different from those of other clusters."},
          {"advertise-client-urls", Kind::kUrls, "http://localhost:2379", "advertise-client-urls",
           &Config::advertise_client_urls,
           "URLs that clients use to reach this member. Without --join, required if --listen-client-urls is "
           "set."},
          {"pre-vote", Kind::kBool, "true", "pre-vote", &Config::pre_vote,
           "Before starting an election, check that this member could win it."},
          {"auto-compaction-retention", Kind::kString, "0", "auto-compaction-retention",
           &Config::auto_compaction_retention,
           "How much history to keep: hours, a duration, or a number of revisions in 'revision' mode (0: "
           "all). A cluster setting: most members need the same value."},
          Choice("auto-compaction-mode", "periodic", &Config::auto_compaction_mode, "",
                 "What --auto-compaction-retention means: 'periodic' for a time, 'revision' for a number of "
                 "revisions."),
          Choice("cluster-version-limit", "", &Config::cluster_version_limit, "|3.4|3.5|3.6",
                 "Keep the cluster version at or below this release, so that etcd members of that release "
                 "can join or come back."),
          {"older-clients", Kind::kBool, "false", "older-clients", &Config::older_clients,
           "For clients of older etcd releases: give the member list to callers without a login, and add "
           "the field 'error' to JSON errors."},
          {"json-error-field", Kind::kBool, "false", "json-error-field", &Config::json_error_field,
           "Add the field 'error' to JSON errors, as etcd 3.4 and 3.5 do. Unlike --older-clients, this "
           "leaves "
           "the member list closed."},
          {"leave-for-etcd", Kind::kBool, "false", "leave-for-etcd", &Config::leave_for_etcd,
           "At each stop, convert the data directory so that etcd can start from it, and never raise the "
           "cluster version. This is the default if the program is named etcd, but then only a database of "
           "up to 256 MiB is converted."},
          {"disable-abilities", Kind::kList, "", "disable-abilities", &Config::disable_abilities,
           "Capabilities that this member does not announce, so that the cluster stops using them."},
          {"enable-v2", Kind::kBool, "true", "enable-v2", &Config::enable_v2,
           "Serve the v2 API. Its keys are replicated either way. A cluster that began on etcd serves the "
           "API only if this flag is given."},
          Choice("v2-deprecation", kV2NotYet, &Config::v2_deprecation,
                 "not-yet|write-only|write-only-skip-check|write-only-drop-data|gone",
                 "Stage of the v2 API's removal. From 'write-only' on, the API is turned off, as with "
                 "--enable-v2=false."),
          {"strict-reconfig-check", Kind::kBool, "true", "strict-reconfig-check",
           &Config::strict_reconfig_check, "Refuse membership changes that would put the quorum at risk."},
          {"max-learners", Kind::kInt, "1", "max-learners", &Config::max_learners,
           "Maximum number of learners in the cluster."},
          {"discovery", Kind::kString, "", "discovery", &Config::discovery,
           "URL of the new cluster's token at a discovery service (v2 protocol)."},
          {"discovery-proxy", Kind::kString, "", "discovery-proxy", &Config::discovery_proxy,
           "HTTP proxy for requests to the v2 discovery service."},
          Choice("discovery-fallback", "exit", &Config::discovery_fallback, "exit|proxy",
                 "What to do if the v2 discovery cluster is already full: 'exit', or run as a 'proxy'."),
          {"discovery-token", Kind::kString, "", "discovery-config.token", &Config::discovery_token,
           "Token of the new cluster at a discovery service (v3 protocol)."},
          {"discovery-endpoints", Kind::kList, "", "discovery-config.client.endpoints",
           &Config::discovery_endpoints, "Client URLs of the v3 discovery service."},
          {"discovery-dial-timeout", Kind::kDuration, "2s", "discovery-config.client.dial-timeout",
           &Config::discovery_dial_timeout, "Timeout for connecting to the v3 discovery service."},
          {"discovery-request-timeout", Kind::kDuration, "5s", "discovery-config.client.request-timeout",
           &Config::discovery_request_timeout, "Timeout for requests to the v3 discovery service."},
          {"discovery-keepalive-time", Kind::kDuration, "2s", "discovery-config.client.keepalive-time",
           &Config::discovery_keepalive_time, "Idle time before the v3 discovery service is pinged."},
          {"discovery-keepalive-timeout", Kind::kDuration, "6s", "discovery-config.client.keepalive-timeout",
           &Config::discovery_keepalive_timeout,
           "Time to wait for the v3 discovery service to answer a ping."},
          {"discovery-insecure-transport", Kind::kBool, "true",
           "discovery-config.client.secure.insecure-transport", &Config::discovery_insecure_transport,
           "Connect to the v3 discovery service without TLS."},
          {"discovery-insecure-skip-tls-verify", Kind::kBool, "false",
           "discovery-config.client.secure.insecure-skip-tls-verify",
           &Config::discovery_insecure_skip_tls_verify,
           "Do not verify the certificate of the v3 discovery service."},
          {"discovery-cert", Kind::kPath, "", "discovery-config.client.secure.cert", &Config::discovery_cert,
           "Client certificate for the v3 discovery service."},
          {"discovery-key", Kind::kPath, "", "discovery-config.client.secure.key", &Config::discovery_key,
           "Private key of that certificate."},
          {"discovery-cacert", Kind::kPath, "", "discovery-config.client.secure.cacert",
           &Config::discovery_cacert, "CA certificate that the v3 discovery service is verified with."},
          {"discovery-user", Kind::kString, "", "discovery-config.client.auth.username",
           &Config::discovery_user, "User name at the v3 discovery service, or 'user:password'."},
          {"discovery-password", Kind::kString, "", "discovery-config.client.auth.password",
           &Config::discovery_password, "Password of that user."},
          {"discovery-srv", Kind::kString, "", "discovery-srv", &Config::discovery_srv,
           "DNS domain whose SRV records list the initial members."},
          {"discovery-srv-name", Kind::kString, "", "discovery-srv-name", &Config::discovery_srv_name,
           "Suffix of the service name in the SRV records."},
          {"dns-server", Kind::kString, "", "dns-server", &Config::dns_server,
           "DNS server to use, as 'host:port' (empty: the system's)."},
          {"serve-discovery", Kind::kBool, "false", "serve-discovery", &Config::serve_discovery,
           "Run a discovery service. GET /new?size=N on the client URLs creates a token."},
      }};
}

FlagSection ProxySection() {
  return {
      "Proxy",
      {
          Choice("proxy", "off", &Config::proxy, "off|readonly|on",
                 "Run as a proxy to the cluster instead of as a member: 'on', or 'readonly' for reads only."),
          {"proxy-failure-wait", Kind::kUint, "5000", "proxy-failure-wait", &Config::proxy_failure_wait_ms,
           "Time before a failed member is tried again, in milliseconds."},
          {"proxy-refresh-interval", Kind::kUint, "30000", "proxy-refresh-interval",
           &Config::proxy_refresh_interval_ms, "Time between updates of the member list, in milliseconds."},
          {"proxy-dial-timeout", Kind::kUint, "1000", "proxy-dial-timeout", &Config::proxy_dial_timeout_ms,
           "Timeout for connecting to a member, in milliseconds (0: none)."},
          {"proxy-write-timeout", Kind::kUint, "5000", "proxy-write-timeout", &Config::proxy_write_timeout_ms,
           "Timeout for a member that stops accepting data, in milliseconds (0: none)."},
          {"proxy-read-timeout", Kind::kUint, "0", "proxy-read-timeout", &Config::proxy_read_timeout_ms,
           "Timeout for a member that stops sending data, in milliseconds (0: none, which watches need)."},
      }};
}

FlagSection SecuritySection() {
  return {
      "Security",
      {
          {"cors", Kind::kOrigins, "", "cors", &Config::cors,
           "Other origins whose web pages may send requests ('*': all)."},
          {"host-whitelist", Kind::kList, "", "host-whitelist", &Config::host_whitelist,
           "Host names that requests without TLS may use, besides IP addresses, localhost and the advertised "
           "names ('*': all; empty: only browsers are checked)."},
          {"cert-file", Kind::kPath, "", "client-transport-security.cert-file", &Config::cert_file,
           "Server certificate for clients (PEM, with its chain). It is reloaded when it changes."},
          {"key-file", Kind::kPath, "", "client-transport-security.key-file", &Config::key_file,
           "Private key of that certificate."},
          {"client-cert-file", Kind::kPath, "", "client-transport-security.client-cert-file",
           &Config::client_cert_file,
           "Certificate that a proxy presents to members, instead of the one in --cert-file. Members do not "
           "need it."},
          {"client-key-file", Kind::kPath, "", "client-transport-security.client-key-file",
           &Config::client_key_file, "Private key of that certificate."},
          {"client-cert-auth", Kind::kBool, "false", "client-transport-security.client-cert-auth",
           &Config::client_cert_auth, "Require a certificate from clients."},
          {"client-crl-file", Kind::kPath, "", "client-transport-security.crl-file", &Config::client_crl_file,
           "List of revoked client certificates (PEM or DER)."},
          {"client-cert-allowed-cn", Kind::kList, "", "client-transport-security.allowed-cn",
           &Config::client_cert_allowed_cn,
           "Accept only client certificates with one of these common names."},
          {"client-cert-allowed-hostname", Kind::kList, "", "client-transport-security.allowed-hostname",
           &Config::client_cert_allowed_hostname,
           "Accept only client certificates that are valid for one of these host names."},
          {"trusted-ca-file", Kind::kPath, "", "client-transport-security.trusted-ca-file",
           &Config::trusted_ca_file,
           "CA certificates that clients are verified with. If set, clients must present a certificate."},
          {"auto-tls", Kind::kBool, "false", "client-transport-security.auto-tls", &Config::auto_tls,
           "Generate a server certificate for clients if none is given."},
          {"peer-cert-file", Kind::kPath, "", "peer-transport-security.cert-file", &Config::peer_cert_file,
           "Server certificate for other members. It is reloaded when it changes."},
          {"peer-key-file", Kind::kPath, "", "peer-transport-security.key-file", &Config::peer_key_file,
           "Private key of that certificate."},
          {"peer-client-cert-file", Kind::kPath, "", "peer-transport-security.client-cert-file",
           &Config::peer_client_cert_file,
           "Certificate for connections to other members, instead of the one in --peer-cert-file."},
          {"peer-client-key-file", Kind::kPath, "", "peer-transport-security.client-key-file",
           &Config::peer_client_key_file, "Private key of that certificate."},
          {"peer-client-cert-auth", Kind::kBool, "false", "peer-transport-security.client-cert-auth",
           &Config::peer_client_cert_auth, "Require a certificate from other members."},
          {"peer-trusted-ca-file", Kind::kPath, "", "peer-transport-security.trusted-ca-file",
           &Config::peer_trusted_ca_file,
           "CA certificates that other members are verified with. If set, they must present a certificate."},
          {"peer-auto-tls", Kind::kBool, "false", "peer-transport-security.auto-tls", &Config::peer_auto_tls,
           "Generate a certificate for other members if none is given, and accept any certificate from "
           "them."},
          {"self-signed-cert-validity", Kind::kUint, "1", "self-signed-cert-validity",
           &Config::self_signed_cert_validity, "Validity of generated certificates, in years."},
          {"peer-crl-file", Kind::kPath, "", "peer-transport-security.crl-file", &Config::peer_crl_file,
           "List of revoked member certificates (PEM or DER)."},
          {"peer-cert-allowed-cn", Kind::kList, "", "peer-transport-security.allowed-cn",
           &Config::peer_cert_allowed_cn, "Accept only member certificates with one of these common names."},
          {"peer-cert-allowed-hostname", Kind::kList, "", "peer-transport-security.allowed-hostname",
           &Config::peer_cert_allowed_hostname,
           "Accept only member certificates that are valid for one of these host names."},
          {"peer-skip-client-san-verification", Kind::kBool, "false",
           "peer-transport-security.skip-client-san-verification", &Config::peer_skip_client_san_verification,
           "Accept members from addresses that are not in their certificate."},
          {"cipher-suites", Kind::kList, "", "cipher-suites", &Config::cipher_suites,
           "Allowed cipher suites for TLS 1.2, by their Go names (empty: the library's default). Suites that "
           "OpenSSL lacks are skipped."},
          {"tls-min-version", Kind::kString, "TLS1.2", "tls-min-version", &Config::tls_min_version,
           "Minimum TLS version: 'TLS1.2' or 'TLS1.3'."},
          {"tls-max-version", Kind::kString, "", "tls-max-version", &Config::tls_max_version,
           "Maximum TLS version: 'TLS1.2' or 'TLS1.3' (empty: the newest)."},
          {"auth-token", Kind::kString, "simple", "auth-token", &Config::auth_token,
           "Type of the tokens that users get: 'simple' or 'jwt,sign-method=…,priv-key=…,pub-key=…,ttl=…' "
           "(empty: no tokens)."},
          {"root-password-file", Kind::kPath, "", "root-password-file", &Config::root_password_file,
           "Before serving clients, give the user root the password in this file, unless root had that "
           "password before, and turn authentication on."},
          {"bcrypt-cost", Kind::kUint, "10", "bcrypt-cost", &Config::bcrypt_cost,
           "Cost of hashing passwords with bcrypt, from 4 to 31."},
          {"auth-token-ttl", Kind::kUint, "300", "auth-token-ttl", &Config::auth_token_ttl_seconds,
           "Time before an unused token expires, in seconds."},
          {"auth-limits", Kind::kString, "", "auth-limits", &Config::auth_limits,
           "Requests, and optionally bytes, that each user may send to this member per second: "
           "'web=500,bulk=100/BYTES,*=5000'."},
          Choice("audit-log", "off", &Config::audit_log, "off|changes|all",
                 "Calls to record in the audit log: 'off', 'changes' or 'all'."),
          {"audit-log-file", Kind::kPath, "", "audit-log-file", &Config::audit_log_file,
           "File for the audit log (empty: audit.log in the data directory)."},
      }};
}

FlagSection ArchiveSection() {
  return {"Archive",
          {
              {"scrub-interval", Kind::kDuration, "30s", "scrub-interval", &Config::scrub_interval,
               "Minimum time between scrubs, which verify all stored data and compare its hash with the "
               "other members (0: never)."},
              {"archive", Kind::kString, "", "archive", &Config::archive,
               "Directory or S3 bucket (s3://BUCKET/PREFIX) in which every committed change is kept."},
              {"archive-key-file", Kind::kString, "", "archive-key-file", &Config::archive_key_file,
               "File with the keys that encrypt the archive, one per line. The first is used for writing."},
              {"archive-base-interval", Kind::kDuration, "24h0m0s", "archive-base-interval",
               &Config::archive_base_interval, "Time between base backups in the archive."},
              {"archive-keep", Kind::kDuration, "0s", "archive-keep", &Config::archive_keep,
               "How far back the archive must reach. Older changes are deleted (0: keep everything). Without "
               "this flag and --archive-keep-bytes, a new archive keeps 30 days."},
              {"archive-keep-bytes", Kind::kUint, "0", "archive-keep-bytes", &Config::archive_keep_bytes,
               "Maximum size of the archive in bytes. The oldest part is deleted first (0: no limit)."},
          }};
}

FlagSection MonitoringSection() {
  return {"Monitoring",
          {
              Choice("metrics", "basic", &Config::metrics, "",
                     "'basic', or 'extensive' to add a histogram for each gRPC method."),
              {"listen-metrics-urls", Kind::kOptionalUrls, "", "listen-metrics-urls",
               &Config::listen_metrics_urls, "Additional URLs for /metrics and the health endpoints."},
              {"console", Kind::kBool, "true", "console", &Config::console,
               "Serve the web console at /console on the client URLs. By default, it is not served to other "
               "machines over plain HTTP while authentication is off."},
              {"enable-pprof", Kind::kBool, "false", "enable-pprof", &Config::enable_pprof,
               "Accepted for compatibility with etcd, but has no effect. To profile Kvorum, use perf."},
          }};
}

FlagSection LoggingSection() {
  return {"Logging",
          {
              {"logger", Kind::kString, "zap", "logger", &Config::logger,
               "Type of the logger. 'zap' is the only one."},
              {"log-outputs", Kind::kPaths, "default", "log-outputs", &Config::log_outputs,
               "Where to write the log: 'stderr', 'stdout', 'systemd/journal' or file names. 'default' is "
               "the journal under systemd, and otherwise stderr."},
              {"log-level", Kind::kString, "info", "log-level", &Config::log_level,
               "Lowest level to log: 'debug', 'info', 'warn', 'error', 'panic' or 'fatal'."},
              {"log-format", Kind::kString, "json", "log-format", &Config::log_format,
               "Format of the log lines: 'json' or 'console'."},
              {"enable-log-rotation", Kind::kBool, "false", "enable-log-rotation",
               &Config::enable_log_rotation, "Rotate the log. --log-outputs must then be a single file."},
              {"log-rotation-config-json", Kind::kString, kRotationDefault, "log-rotation-config-json",
               &Config::log_rotation_config_json,
               "How to rotate the log: file size in MiB, days and number of old files to keep (0: all), "
               "local time in file names, gzip."},
              {"warning-apply-duration", Kind::kDuration, "100ms", "warning-apply-duration",
               &Config::warning_apply_duration, "Log a warning if applying an entry takes longer than this."},
              {"warning-unary-request-duration", Kind::kDuration, "300ms", "warning-unary-request-duration",
               &Config::warning_unary_request_duration, "Log a warning if a request takes longer than this."},
          }};
}

FlagSection FeatureSection() {
  return {
      "Features",
      {
          {"feature-gates", Kind::kGates, "", "feature-gates", &Config::feature_gates,
           "Turn etcd's feature gates on or off, as in 'Gate=true,Gate=false'."},
          {"enable-grpc-gateway", Kind::kBool, "true", "enable-grpc-gateway", &Config::enable_grpc_gateway,
           "Serve the v3 API as JSON over HTTP, under /v3/."},
          {"compaction-batch-limit", Kind::kInt, "0", "compaction-batch-limit",
           &Config::compaction_batch_limit,
           "Maximum number of revisions that a compaction removes in one step (0: 1000)."},
          {"compaction-sleep-interval", Kind::kDuration, "0s", "compaction-sleep-interval",
           &Config::compaction_sleep_interval,
           "Pause between the steps of a compaction (0: long enough to leave most of the time for writes)."},
          {"watch-progress-notify-interval", Kind::kDuration, "0s", "watch-progress-notify-interval",
           &Config::watch_progress_notify_interval,
           "Time between progress notifications to watchers (0: 10m)."},
          {"bootstrap-defrag-threshold-megabytes", Kind::kUint, "0", "bootstrap-defrag-threshold-megabytes",
           &Config::bootstrap_defrag_threshold_megabytes,
           "Defragment the database at startup if this frees at least this many megabytes (0: never)."},
          {"corrupt-check-time", Kind::kDuration, "0s", "corrupt-check-time", &Config::corrupt_check_time,
           "Time between checks that all members have the same data (0: never, but a shadow or a learner "
           "beside etcd waits between 5m and 24h, depending on how long a check takes)."},
          {"compact-hash-check-time", Kind::kDuration, "1m0s", "compact-hash-check-time",
           &Config::compact_hash_check_time,
           "Time between comparisons of the members' hashes after compactions. Needs the feature gate "
           "CompactHashCheck."},
          {"downgrade-check-time", Kind::kDuration, "5s", "downgrade-check-time",
           &Config::downgrade_check_time, "Time between checks whether a downgrade has finished."},
          {"enable-distributed-tracing", Kind::kBool, "false", "enable-distributed-tracing", &Config::tracing,
           "Send spans of calls to an OpenTelemetry collector."},
          {"distributed-tracing-address", Kind::kString, "localhost:4317", "distributed-tracing-address",
           &Config::tracing_address,
           "Address of the collector's OTLP port for gRPC; with https://, TLS is used."},
          {"distributed-tracing-service-name", Kind::kString, "etcd", "distributed-tracing-service-name",
           &Config::tracing_service_name, "Name of the service in spans. The same on all members."},
          {"distributed-tracing-instance-id", Kind::kString, "", "distributed-tracing-instance-id",
           &Config::tracing_instance_id, "Name of this member in spans."},
          {"distributed-tracing-sampling-rate", Kind::kInt, "0", "distributed-tracing-sampling-rate",
           &Config::tracing_sampling_rate,
           "Number of calls per million to trace if the caller sends no trace context. Otherwise the "
           "caller's sampling decision applies."},
      }};
}

FlagSection UnsafeSection() {
  return {
      "Unsafe",
      {
          {"force-new-cluster", Kind::kBool, "false", "force-new-cluster", &Config::force_new_cluster,
           "Start a new single-member cluster from the data directory, to recover from quorum loss. The "
           "flag works once, until a start without the flag."},
          {"abandon-revision", Kind::kInt, "0", "abandon-revision", &Config::abandon_revision,
           "Give up the writes that only the archive has, if they end at this revision. A refused start or "
           "`kvorumctl doctor` names the revision."},
          {"unsafe-no-fsync", Kind::kBool, "false", "unsafe-no-fsync", &Config::unsafe_no_fsync,
           "Do not wait for writes to reach the disk. Acknowledged data may be lost in a crash."},
      }};
}

/// Names of releases up to 3.6, and what of older ones is known by name.
FlagSection OlderSection() {
  constexpr std::string_view kV2v3 = "v2 API that stores its keys in the v3 API";
  return {"",
          {
              Renamed("experimental-compact-hash-check-time", "compact-hash-check-time"),
              Renamed("experimental-corrupt-check-time", "corrupt-check-time"),
              Renamed("experimental-compaction-batch-limit", "compaction-batch-limit"),
              Renamed("experimental-watch-progress-notify-interval", "watch-progress-notify-interval"),
              Renamed("experimental-warning-apply-duration", "warning-apply-duration"),
              Renamed("experimental-bootstrap-defrag-threshold-megabytes",
                      "bootstrap-defrag-threshold-megabytes"),
              Renamed("experimental-memory-mlock", "memory-mlock"),
              Renamed("experimental-snapshot-catchup-entries", "snapshot-catchup-entries"),
              Renamed("experimental-compaction-sleep-interval", "compaction-sleep-interval"),
              Renamed("experimental-downgrade-check-time", "downgrade-check-time"),
              Renamed("experimental-peer-skip-client-san-verification", "peer-skip-client-san-verification"),
              Renamed("experimental-enable-distributed-tracing", "enable-distributed-tracing"),
              Renamed("experimental-distributed-tracing-address", "distributed-tracing-address"),
              Renamed("experimental-distributed-tracing-service-name", "distributed-tracing-service-name"),
              Renamed("experimental-distributed-tracing-instance-id", "distributed-tracing-instance-id"),
              Renamed("experimental-distributed-tracing-sampling-rate", "distributed-tracing-sampling-rate"),
              Renamed("experimental-warning-unary-request-duration", "warning-unary-request-duration"),
              Renamed("experimental-max-learners", "max-learners"),
              Renamed("experimental-backend-bbolt-freelist-type", "backend-bbolt-freelist-type"),
              {"debug", Kind::kBool, "false", "debug", {}, ""},
              {"log-package-levels", Kind::kString, "", "log-package-levels", {}, ""},
              RenamedGate("experimental-initial-corrupt-check", "false", "InitialCorruptCheck"),
              RenamedGate("experimental-compact-hash-check-enabled", "false", "CompactHashCheck"),
              RenamedGate("experimental-enable-lease-checkpoint", "false", "LeaseCheckpoint"),
              RenamedGate("experimental-enable-lease-checkpoint-persist", "false", "LeaseCheckpointPersist"),
              RenamedGate("experimental-txn-mode-write-with-shared-buffer", "true",
                          "TxnModeWriteWithSharedBuffer"),
              RenamedGate("experimental-stop-grpc-service-on-defrag", "false", "StopGRPCServiceOnDefrag"),
              NotBuilt("experimental-enable-v2v3", Kind::kString, "", "experimental-enable-v2v3", kV2v3),
              Ignored("cluster-active-size"),
              Ignored("cluster-remove-delay"),
              Ignored("cluster-sync-interval"),
              Ignored("config"),
              Ignored("force"),
              Ignored("max-result-buffer"),
              Ignored("max-retry-attempts"),
              Ignored("peer-heartbeat-interval"),
              Ignored("peer-election-timeout"),
              Ignored("retry-interval"),
              Ignored("snapshot"),
              Ignored("v"),
              Ignored("vv"),
              Ignored("test.coverprofile"),
              Ignored("test.outputdir"),
          }};
}

}  // namespace

std::string Flag::EnvironmentName() const {
  std::string name_in_capitals = absl::AsciiStrToUpper(std::string(name));
  std::replace(name_in_capitals.begin(), name_in_capitals.end(), '-', '_');
  return "ETCD_" + name_in_capitals;
}

const std::vector<FlagSection>& FlagSections() {
  static const auto* const sections = new std::vector<FlagSection>{
      MemberSection(),   AutopilotSection(), ClusteringSection(), ProxySection(),
      SecuritySection(), ArchiveSection(),   MonitoringSection(), LoggingSection(),
      FeatureSection(),  UnsafeSection(),    OlderSection()};
  return *sections;
}

const Flag* FindFlag(std::string_view name) {
  static const auto* const by_name = [] {
    auto* map = new std::map<std::string_view, const Flag*>();
    for (const FlagSection& section : FlagSections()) {
      for (const Flag& flag : section.flags) {
        KVORUM_CHECK(map->emplace(flag.name, &flag).second, "two flags are named {}", flag.name);
      }
    }
    return map;
  }();
  const auto found = by_name->find(name);
  return found == by_name->end() ? nullptr : found->second;
}

const Gates& DefaultGates() {
  static const auto* const gates = new Gates{{"AllAlpha", false},
                                             {"AllBeta", false},
                                             {"CompactHashCheck", false},
                                             {"FastLeaseKeepAlive", true},
                                             {"InitialCorruptCheck", false},
                                             {"LeaseCheckpoint", false},
                                             {"LeaseCheckpointPersist", false},
                                             {"NonBlockingDefrag", true},
                                             {"PriorityRequest", false},
                                             {"SetMemberLocalAddr", false},
                                             {"StopGRPCServiceOnDefrag", false},
                                             {"TxnModeWriteWithSharedBuffer", true}};
  return *gates;
}

std::string_view StageOfGate(std::string_view gate) {
  const bool beta = gate == "AllBeta" || gate == "FastLeaseKeepAlive" || gate == "NonBlockingDefrag" ||
                    gate == "TxnModeWriteWithSharedBuffer";
  return beta ? "BETA" : "ALPHA";
}

std::string_view WhyWithoutEffect(std::string_view gate, bool value) {
  static constexpr std::tuple<std::string_view, bool, std::string_view> kReasons[] = {
      {"FastLeaseKeepAlive", true, "lease renewals wait for earlier writes, as reads do"},
      {"LeaseCheckpoint", false, "leases keep the time they have left when the leader changes"},
      {"LeaseCheckpointPersist", false, "leases keep the time they have left when a member starts again"},
      {"NonBlockingDefrag", false, "a defragmentation never blocks requests"},
      {"SetMemberLocalAddr", true,
       "the operating system chooses the local address for connections to other members"},
      {"TxnModeWriteWithSharedBuffer", false, "transactions never copy the write buffer"},
  };
  for (const auto& [name, without, reason] : kReasons) {
    if (name == gate && without == value) return reason;
  }
  return {};
}

}  // namespace kvorum::config
