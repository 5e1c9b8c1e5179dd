#include <atomic>
#include <chrono>
#include <iostream>
#include <map>

#include "absl/cleanup/cleanup.h"
#include "api/client/encryption.h"
#include "api/client/watcher.h"
#include "base/counted.h"
#include "base/random.h"
#include "base/status.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/password.h"
#include "cmd/cli/terminal.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/command.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

constexpr std::chrono::seconds kReportInterval(30);
constexpr std::chrono::seconds kUndoInterval(1);
constexpr int64_t kProbeSeconds = 60;

/// Connects to the destination with the --dest-… flags.
absl::StatusOr<std::unique_ptr<cli::Connection>> Destination(Session& session, const cli::Settings& source) {
  cli::Settings settings = source;
  client::ClusterOptions& cluster = settings.cluster;
  cluster.endpoints = cli::EndpointsIn(session.words()[0]);
  if (cluster.endpoints.empty()) return BadArguments("no destination is given");
  cluster.tls = nullptr;
  cluster.token.clear();
  cluster.user = session.Text("dest-user");
  cluster.password = session.Text("dest-password");
  if (cluster.user.empty() && !cluster.password.empty())
    return BadArguments("--dest-password needs --dest-user");
  if (const size_t colon = cluster.user.find(':'); cluster.password.empty() && colon != std::string::npos) {
    cluster.password = cluster.user.substr(colon + 1);
    cluster.user.resize(colon);
  } else if (cluster.password.empty() && !cluster.user.empty()) {
    KVORUM_ASSIGN_OR_RETURN(cluster.password, cli::PromptPassword("Destination Password: "));
  }
  http::TlsOptions tls;
  tls.cert_file = session.Text("dest-cert");
  tls.key_file = session.Text("dest-key");
  tls.trusted_ca_file = session.Text("dest-cacert");
  if (tls.cert_file.empty() != tls.key_file.empty())
    return BadArguments("--dest-cert and --dest-key must be given together");
  if (!tls.cert_file.empty() || !tls.trusted_ca_file.empty()) {
    absl::StatusOr<std::shared_ptr<const http::TlsContext>> context = http::TlsContext::ForClient(tls);
    if (!context.ok()) return BadArguments(MessageView(context.status()));
    cluster.tls = *std::move(context);
  } else if (!session.IsOn("dest-insecure-transport")) {
    cluster.tls = http::TlsContext::SystemClient();
  }
  if (const absl::Status encrypted = client::CheckAllUseTls(cluster.endpoints);
      cluster.tls && !encrypted.ok())
    return BadArguments(MessageView(encrypted));
  return cli::Connection::Open(settings);
}

/// What to do about keys of the destination that the source lacks.
enum class ExtraKeys : uint8_t { kRefuse, kKeep, kDelete };

/// Copies the existing keys and then each change, until a permanent error. Changes are copied on the source
/// connection's thread, so a slow or unavailable destination applies backpressure.
class Mirror {
 public:
  Mirror(cli::Connection& from, cli::Connection& to, std::string prefix, std::string new_prefix,
         size_t max_ops)
      : from_(from),
        to_(to),
        batch_(to, max_ops, cli::TimeLimit::kRetryForever),
        prefix_(std::move(prefix)),
        new_prefix_(std::move(new_prefix)) {}

  /// Copies the changes from `revision` on. 0 copies the existing keys first.
  absl::Status Run(int64_t revision, ExtraKeys extra) {
    if (revision == 0) {
      etcdserverpb::RangeRequest existing = PrefixRange(prefix_);
      if (extra != ExtraKeys::kKeep) {
        KVORUM_ASSIGN_OR_RETURN(const int64_t compared, HandleExtraKeys(extra));
        existing.set_revision(compared);
      }
      client::PairReader pairs = from_.ReadPairs(existing, cli::TimeLimit::kRetryForever);
      KVORUM_RETURN_IF_ERROR(pairs.ForEach([&](mvccpb::KeyValue& pair) -> absl::Status {
        KVORUM_ASSIGN_OR_RETURN(std::string key, Renamed(pair.key()));
        return batch_.Put(std::move(key), std::move(*pair.mutable_value()));
      }));
      KVORUM_RETURN_IF_ERROR(batch_.Flush());
      written_ = batch_.written();
      revision = pairs.revision() + 1;
    }
    const etcdserverpb::RangeRequest range = PrefixRange(prefix_);
    etcdserverpb::WatchCreateRequest request;
    request.set_key(range.key());
    request.set_range_end(range.range_end());
    request.set_start_revision(revision);
    client::Watcher::Callbacks callbacks;
    callbacks.on_response = [this](etcdserverpb::WatchResponse& response) { End(OnResponse(response)); };
    callbacks.on_error = [this](const absl::Status& status) { End(from_.Explain(status)); };
    const auto watcher = client::Watcher::Start(from_.cluster(), std::move(request), std::move(callbacks));
    ScheduleUndoLatePuts();
    while (!ended_.WaitFor(kReportInterval)) {
      std::cout << written_ << std::endl;  // NOLINT(performance-avoid-endl): is read now
    }
    watcher->End();
    from_.cluster()->Stop();
    return ended_.Wait();
  }

 private:
  static client::PairReader ReadKeys(cli::Connection& connection, const std::string& prefix) {
    etcdserverpb::RangeRequest range = PrefixRange(prefix);
    range.set_keys_only(true);
    return connection.ReadPairs(range, cli::TimeLimit::kRetryForever);
  }

  /// Returns the revision of the source that was compared.
  absl::StatusOr<int64_t> HandleExtraKeys(ExtraKeys extra) {
    client::PairReader source = ReadKeys(from_, prefix_);
    client::PairReader copies = ReadKeys(to_, new_prefix_);
    KVORUM_ASSIGN_OR_RETURN(const mvccpb::KeyValue* original, source.Next());
    uint64_t count = 0;
    std::string example;
    const absl::Status compared = copies.ForEach([&](mvccpb::KeyValue& copy) -> absl::Status {
      const std::string key = prefix_ + copy.key().substr(new_prefix_.size());
      while (original != nullptr && original->key() < key) {
        KVORUM_ASSIGN_OR_RETURN(original, source.Next());
      }
      if (original != nullptr && original->key() == key) return absl::OkStatus();
      if (count++ == 0) example = copy.key();
      return extra == ExtraKeys::kDelete ? batch_.Delete(copy.key()) : absl::OkStatus();
    });
    if (!compared.ok())
      return cli::WithAdvice(compared, "--keep-extra starts the mirror without reading the destination.");
    if (count == 0 || extra == ExtraKeys::kDelete) return source.revision();
    return cli::ExitWith(cli::kExitError,
                         fmt::format("the destination has {} that the source lacks, such as {}",
                                     Counted(count, "key"), Quoted(example)),
                         "Nothing was copied. Add --delete-extra to delete such keys, or --keep-extra.");
  }

  void ScheduleUndoLatePuts() {
    from_.cluster()->loop().Post([this] {
      from_.cluster()->loop().PostAfter(kUndoInterval, [this] {
        if (ended_.IsSet()) return;
        End(batch_.UndoLatePuts());
        ScheduleUndoLatePuts();
      });
    });
  }

  absl::StatusOr<std::string> Renamed(const std::string& key) const {
    if (!new_prefix_.empty() || key != prefix_) return new_prefix_ + key.substr(prefix_.size());
    return cli::ExitWith(cli::kExitError,
                         fmt::format("the key {} would be empty after its prefix is removed", Quoted(key)));
  }

  absl::Status OnResponse(etcdserverpb::WatchResponse& response) {
    if (ended_.IsSet()) return absl::OkStatus();
    if (response.compact_revision() != 0) {
      return cli::ExitWith(
          cli::kExitError, "etcdserver: mvcc: required revision has been compacted",
          "The destination is missing changes. Start the mirror again, with --delete-extra.");
    }
    if (response.canceled()) return from_.Explain(client::RefusalOf(response));
    // The changes of one revision are written together. A revision may delete and put the same key, but a
    // transaction may not name a key twice, so only the last change is copied.
    std::map<std::string, int> last_of_key;
    for (int first = 0, end = 0; first < response.events_size(); first = end) {
      const int64_t revision = response.events(first).kv().mod_revision();
      last_of_key.clear();
      for (; end < response.events_size() && response.events(end).kv().mod_revision() == revision; ++end)
        last_of_key[response.events(end).kv().key()] = end;
      for (int i = first; i < end; ++i) {
        if (last_of_key[response.events(i).kv().key()] == i)
          KVORUM_RETURN_IF_ERROR(Copy(*response.mutable_events(i)));
      }
      KVORUM_RETURN_IF_ERROR(batch_.Flush());
    }
    written_ = batch_.written();
    return absl::OkStatus();
  }

  absl::Status Copy(mvccpb::Event& event) {
    KVORUM_ASSIGN_OR_RETURN(std::string key, Renamed(event.kv().key()));
    return event.type() == mvccpb::Event::PUT
               ? batch_.Put(std::move(key), std::move(*event.mutable_kv()->mutable_value()))
               : batch_.Delete(std::move(key));
  }

  void End(absl::Status status) {
    if (!status.ok()) ended_.Set(std::move(status));
  }

  cli::Connection& from_;
  cli::Connection& to_;
  Batch batch_;
  const std::string prefix_;
  const std::string new_prefix_;
  std::atomic<uint64_t> written_{0};
  cli::Ending ended_;
};

/// Whether both connections reach the same keyspace. Two clusters can share an ID, but not a lease.
absl::StatusOr<bool> ShareKeyspace(cli::Connection& a, cli::Connection& b, const std::string& prefix) {
  const auto is_of_a = [&a](const std::string& endpoint) {
    return std::ranges::contains(a.settings().cluster.endpoints, endpoint);
  };
  if (std::ranges::any_of(b.settings().cluster.endpoints, is_of_a)) return true;
  etcdserverpb::LeaseTimeToLiveRequest lookup;
  lookup.set_id(static_cast<int64_t>(SystemEntropy() >> 1 | 1));
  const auto look_up = [&lookup](cli::Connection& connection) {
    return connection.Read<etcdserverpb::LeaseTimeToLiveResponse>("/etcdserverpb.Lease/LeaseTimeToLive",
                                                                  lookup, cli::TimeLimit::kRetryForever);
  };
  KVORUM_ASSIGN_OR_RETURN(const auto of_a, look_up(a));
  KVORUM_ASSIGN_OR_RETURN(const auto of_b, look_up(b));
  if (of_a.header().cluster_id() != of_b.header().cluster_id()) return false;
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(lookup.id());
  grant.set_ttl(kProbeSeconds);
  KVORUM_RETURN_IF_ERROR(
      b.Write<etcdserverpb::LeaseGrantResponse>("/etcdserverpb.Lease/LeaseGrant", grant).status());
  const absl::Cleanup revoke = [&b, &lookup] {
    etcdserverpb::LeaseRevokeRequest request;
    request.set_id(lookup.id());
    b.Write<etcdserverpb::LeaseRevokeResponse>("/etcdserverpb.Lease/LeaseRevoke", request).IgnoreError();
  };
  KVORUM_ASSIGN_OR_RETURN(const auto granted, look_up(a));
  if (granted.grantedttl() <= 0) return false;
  // Proxies may show different namespaces of one cluster.
  etcdserverpb::PutRequest probe;
  probe.set_key(fmt::format("{}make-mirror-{:x}", prefix, lookup.id()));
  probe.set_lease(lookup.id());
  KVORUM_RETURN_IF_ERROR(b.Write<etcdserverpb::PutResponse>("/etcdserverpb.KV/Put", probe).status());
  etcdserverpb::RangeRequest range;
  range.set_key(probe.key());
  KVORUM_ASSIGN_OR_RETURN(const auto found,
                          a.Read<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", range));
  return found.count() > 0;
}

absl::Status MakeMirror(Session& session) {
  if (session.words().size() != 1) return BadArguments("make-mirror takes one destination argument");
  const std::string& prefix = session.Text("prefix");
  const bool bare = session.IsOn("no-dest-prefix");
  if (bare && !session.Text("dest-prefix").empty()) {
    return BadArguments("`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one");
  }
  KVORUM_ASSIGN_OR_RETURN(const int64_t revision, IntegerOf(session.arguments(), "rev"));
  const ExtraKeys extra = session.IsOn("delete-extra") ? ExtraKeys::kDelete
                          : session.IsOn("keep-extra") ? ExtraKeys::kKeep
                                                       : ExtraKeys::kRefuse;
  if (extra == ExtraKeys::kDelete && (session.IsOn("keep-extra") || revision > 0))
    return BadArguments("--delete-extra cannot be used with --keep-extra or --rev");
  KVORUM_ASSIGN_OR_RETURN(const size_t max_ops, CountOf(session.arguments(), "max-txn-ops"));
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  KVORUM_ASSIGN_OR_RETURN(const auto to, Destination(session, *settings));
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * from, session.Connect());
  std::string new_prefix = session.Text("dest-prefix");
  if (new_prefix.empty() && !bare) new_prefix = prefix;
  KVORUM_ASSIGN_OR_RETURN(const bool loops,
                          new_prefix.starts_with(prefix) ? ShareKeyspace(*from, *to, new_prefix) : false);
  if (loops)
    return BadArguments("the mirror would copy its own output: choose another cluster or --dest-prefix");
  if (extra == ExtraKeys::kDelete && prefix.starts_with(new_prefix) && prefix != new_prefix) {
    KVORUM_ASSIGN_OR_RETURN(const bool is_shared, ShareKeyspace(*from, *to, new_prefix));
    if (is_shared) return BadArguments("--delete-extra would delete the source, which is in the destination");
  }
  return Mirror(*from, *to, prefix, new_prefix, max_ops).Run(std::max<int64_t>(revision, 0), extra);
}

}  // namespace

std::vector<Command> MirrorCommands() {
  return {{.name = "make-mirror",
           .usage = "ENDPOINT",
           .summary = "Copies keys to another cluster, and then every change until you stop the command",
           .example = "make-mirror --prefix config/ 10.1.0.1:2379",
           .group = Group::kUtility,
           .flags = {{"prefix", "", "Copy only keys with this prefix"},
                     {"rev", "0", "Copy only changes from this revision on"},
                     {"delete-extra", "false",
                      "Delete the keys that only the other cluster has under the prefix", true},
                     {"keep-extra", "false", "Keep such keys, instead of failing", true},
                     {"max-txn-ops", "128",
                      "Maximum number of keys per transaction (at most --max-txn-ops of the other cluster)"},
                     {"dest-prefix", "", "Replace the prefix with this one in the other cluster"},
                     {"no-dest-prefix", "false", "Remove the prefix in the other cluster", true},
                     {"dest-cert", "", "Like --cert, for the other cluster"},
                     {"dest-key", "", "Like --key, for the other cluster"},
                     {"dest-cacert", "", "Like --cacert, for the other cluster"},
                     {"dest-insecure-transport", "true", "Like --insecure-transport, for the other cluster",
                      true},
                     {"dest-user", "", "Like --user, for the other cluster"},
                     {"dest-password", "", "Like --password, for the other cluster"}},
           .run = &MakeMirror}};
}

}  // namespace kvorum::ctl
