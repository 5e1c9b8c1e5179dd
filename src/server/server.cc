#include "server/server.h"
#include "server/archive_lookup.h"

#include <thread>
#include <utility>

#include "absl/synchronization/notification.h"
#include "absl/time/clock.h"
#include "base/cpu_limit.h"
#include "base/shell_word.h"
#include "base/status.h"
#include "fmt/ranges.h"
#include "node/health/report_format.h"
#include "node/peer/calls.h"
#include "operations/bootstrap/shadow_directory.h"
#include "server/certificate_metrics.h"
#include "server/cpu_metrics.h"
#include "server/initial_cluster.h"
#include "server/settings.h"

namespace kvorum::server {
namespace {

/// How long running requests may take at a stop. Streams that never end are closed then.
constexpr std::chrono::seconds kShutdownGrace(1);

/// Calls `begin(done)`, and waits until `done` was called.
void Await(absl::FunctionRef<void(absl::AnyInvocable<void()>)> begin) {
  absl::Notification finished;
  begin([&finished] { finished.Notify(); });
  finished.WaitForNotification();
}

}  // namespace

absl::StatusOr<std::unique_ptr<Server>> Server::Open(const config::Config& config, Host host) {
  KVORUM_ASSIGN_OR_RETURN(ProcessTls tls, MakeProcessTls(config, /*is_proxy=*/false, host.logger));
  KVORUM_ASSIGN_OR_RETURN(peer::JoinSecrets secrets, ReadJoinSecrets(config));
  KVORUM_RETURN_IF_ERROR(AddSecretTls(config, secrets.all(), host.logger, tls));
  std::unique_ptr<Server> server(new Server(config, std::move(tls), std::move(secrets), std::move(host)));
  KVORUM_RETURN_IF_ERROR(server->OpenParts());
  return server;
}

Server::Server(const config::Config& config, ProcessTls tls, peer::JoinSecrets secrets, Host host)
    : config_(config),
      tls_(std::move(tls)),
      secrets_(std::move(secrets)),
      host_(std::move(host)),
      loops_(config.io_threads > 0 ? config.io_threads : CpuLimit()),
      peer_loops_(1, "peer-io"),
      listeners_(config, tls_, &loops_, &peer_loops_, host_.client_descriptors,
                 NewAdmission(config, loops_.size(), host_.logger, &metrics_), host_.logger),
      platform_({.config = &config,
                 .peer_loop = &peer_loops_.at(0),
                 .peer_tls = tls_.peers.client,
                 .client_tls = tls_.clients.client,
                 .logger = host_.logger,
                 .metrics = &metrics_,
                 .join_secrets = secrets_,
                 .on_fatal = host_.on_fatal}) {}

Server::~Server() { platform_.StopThreads(); }

absl::Status Server::OpenParts() {
  KVORUM_ASSIGN_OR_RETURN(Assembly::Options options, AssemblyOptions(config_));
  KVORUM_ASSIGN_OR_RETURN(std::string root_password, ReadRootPassword(config_));
  KVORUM_RETURN_IF_ERROR(listeners_.Bind());
  if (config_.tracing) {
    tracing_.reset(new api_v3::Tracing{.exporter{{.address = config_.tracing_address,
                                                  .service_name = config_.tracing_service_name,
                                                  .instance_id = config_.tracing_instance_id,
                                                  .sampled_per_million = config_.tracing_sampling_rate},
                                                 host_.logger,
                                                 &metrics_}});
  }

  bootstrap::Options bootstrap = BootstrapOptions(config_, host_.logger, &metrics_);
  const std::unique_ptr<member::PeerCalls> first_calls = platform_.NewCalls(ClusterId(0));
  bootstrap.needs_etcd_quota = config_.quota_backend_bytes == 0 && config_.role == "member";
  bootstrap.calls = first_calls.get();
  bootstrap.is_reopened = host_.is_reopened;
  bootstrap.find_archived = ArchiveLookup(&config_);
  bootstrap.resolve = host_.resolve;
  bootstrap.election_timeout = options.member.election_timeout;
  if (options.member.abilities.contains(cluster::kPeerEncryption))
    bootstrap.on_record = [this](const recovery::IdentityRecord& record) {
      RequireTls(tls_, record.requires_tls, *host_.logger);
    };
  bootstrap.on_waiting = [this](const health::Report& report) {
    waiting_.id = report.id;
    waiting_.report = report;
  };
  if (!config_.join.empty()) {
    KVORUM_ASSIGN_OR_RETURN(joining_, Joining::Open(config_, secrets_));
    bootstrap.join.emplace(joining_->Options(options.member)).restore = host_.restore;
  }
  listeners_.StartPeers(joining_.get());
  if (joining_ == nullptr)
    KVORUM_RETURN_IF_ERROR(SetFirstMembers(config_, &peer_loops_.at(0), host_.logger, &bootstrap));
  KVORUM_ASSIGN_OR_RETURN(bootstrap::Prepared prepared, Prepare(bootstrap));
  if (host_.on_prepared) host_.on_prepared(prepared.initialized);

  KVORUM_ASSIGN_OR_RETURN(login_, OpenLogin(config_, *host_.logger));
  assembly_ = std::make_unique<Assembly>(
      std::move(options), &platform_,
      Assembly::Owner{.logger = host_.logger,
                      .metrics = &metrics_,
                      .on_fatal = host_.on_fatal,
                      .on_corruption = host_.on_corruption,
                      .on_removed = host_.on_removed,
                      .on_serving = [this](bool serving) { apis_->SetServing(serving); },
                      .on_displaced = host_.on_displaced,
                      .stage_times = &stage_times_});
  KVORUM_RETURN_IF_ERROR(assembly_->Open(bootstrap, std::move(prepared)));
  if (!root_password.empty()) {
    root_account_ =
        std::make_unique<RootAccount>(std::move(root_password), static_cast<int>(config_.bcrypt_cost),
                                      &member(), platform_.threads(), host_.logger);
  }
  apis_ = std::make_unique<Apis>(Apis::Parts{.config = &config_,
                                             .assembly = assembly_.get(),
                                             .platform = &platform_,
                                             .login = &login_,
                                             .tracing = tracing_.get(),
                                             .stage_times = &stage_times_,
                                             .logger = host_.logger,
                                             .metrics = &metrics_,
                                             .arguments = host_.arguments});
  return absl::OkStatus();
}

absl::StatusOr<bootstrap::Prepared> Server::Prepare(const bootstrap::Options& options) {
  constexpr std::chrono::seconds kWarningInterval(10);
  std::string last_logged;
  MonotonicTime next_warning;
  const auto rest = [&](const absl::Status& waiting, std::chrono::nanoseconds span) {
    const std::string reason = WithNoteOnFlags(config_, std::string(waiting.message()));
    listeners_.Excuse(reason, waiting_.report ? health::EncodeReport(waiting_).SerializeAsString() : "");
    if (std::exchange(last_logged, reason) != reason || SystemClock().Now() >= next_warning) {
      next_warning = SystemClock().Now() + kWarningInterval;
      KVORUM_LOG(*host_.logger, kWarn, reason);
      if (host_.on_waiting) host_.on_waiting(reason);
    }
    absl::SleepFor(absl::FromChrono(span));
    return true;
  };
  KVORUM_RETURN_IF_ERROR(bootstrap::CheckShadowDirectory(options));
  KVORUM_ASSIGN_OR_RETURN(bootstrap::Prepared prepared, bootstrap::Start(options, rest));
  KVORUM_RETURN_IF_ERROR(bootstrap::CreateShadowDirectory(options));
  if (prepared.is_being_repaired || !last_logged.empty())
    listeners_.Excuse(prepared.is_being_repaired ? "the member is being repaired" : "the member is starting",
                      "");
  return prepared;
}

std::vector<Executor*> Server::QuickExecutors() {
  std::vector<Executor*> executors = {platform_.threads().maintenance, platform_.threads().raft};
  for (size_t i = 0; i < loops_.size(); ++i) executors.push_back(&loops_.at(i));
  return executors;
}

void Server::Start(absl::AnyInvocable<void()> ready) {
  PublishCertificateExpiry(&tls_, &metrics_, platform_.threads().background);
  if (!config_.peer_trusted_ca_file.empty() && tls_.peers.server != nullptr) {
    peer_ca_removal_.emplace(PeerCaRemoval::Parts{.peers = &tls_.peers,
                                                  .cluster = &member().cluster(),
                                                  .loop = &peer_loops_.at(0),
                                                  .executor = platform_.threads().background,
                                                  .is_refused = &RejectedTlsFiles(metrics_).With({"peer-ca"}),
                                                  .logger = host_.logger});
  }
  std::vector<Executor*> serving = {&peer_loops_.at(0)};
  for (size_t i = 0; i < loops_.size(); ++i) serving.push_back(&loops_.at(i));
  PublishCpuMetrics(serving, &metrics_);
  FollowMemoryLimit(member().options().memory, host_.logger, platform_.threads().background);
  vitals_.emplace(&metrics_, &tls_, &member().notices(), platform_.threads().background, host_.logger);
  listeners_.StartInner(apis_->handlers());
  KVORUM_LOG(*host_.logger, kInfo, "now serving peer/client/metrics",
             LogField::Id("local-member-id", member().id().value()),
             {"initial-advertise-peer-urls", config::Texts(config_.initial_advertise_peer_urls)},
             {"listen-peer-urls", config::Texts(config_.listen_peer_urls)},
             {"advertise-client-urls", config::Texts(config_.advertise_client_urls)},
             {"listen-client-urls", config::Texts(config_.listen_client_urls)},
             {"listen-metrics-urls", config::Texts(config_.listen_metrics_urls)});
  platform_.transport().Start(&member().peers(), &member().cluster());
  if (joining_ != nullptr) joining_->OnRunning(&assembly_->maintenance());
  // A member that nobody reaches may never become ready.
  platform_.threads().maintenance->PostAfter(member().options().request_timeout(),
                                             [this] { WarnOfPeerUrls(); });
  // The clients of a new cluster wait for their connection, as with etcd.
  const std::optional<cluster::Member> self = member().cluster().Find(member().id());
  const bool has_served = self && bootstrap::HasPublished(*self, config_.is_shadow());
  if (has_served) platform_.threads().maintenance->Post([this] { AwaitLeader(0); });
  auto serve = [this, ready = std::move(ready)]() mutable {
    WarnOfPeerUrls();
    apis_->Start();
    listeners_.StartClients();
    ready();
  };
  auto secure = [this, serve = std::move(serve)]() mutable {
    root_account_ == nullptr ? serve() : root_account_->Ensure(std::move(serve));
  };
  assembly_->Start([this, has_served, secure = std::move(secure)]() mutable {
    const bool may_have_lost_data = !has_served && config_.peer_urls_given && joining_ == nullptr &&
                                    member().cluster().members().size() == 1;
    may_have_lost_data ? ListenForOldCluster(SystemClock().Now(), std::move(secure)) : secure();
  });
}

void Server::ListenForOldCluster(MonotonicTime since, absl::AnyInvocable<void()> then) {
  if (is_closing_.load()) return;
  const member::MemberOptions& options = member().options();
  // Members that have made contact may still have to elect a leader.
  const std::chrono::nanoseconds span =
      assembly_->has_met_conflict() ? 5 * options.election_timeout : 3 * options.heartbeat_interval;
  if (SystemClock().Now() - since >= span) return then();
  platform_.threads().maintenance->PostAfter(
      options.heartbeat_interval,
      [this, since, then = std::move(then)]() mutable { ListenForOldCluster(since, std::move(then)); });
}

void Server::AwaitLeader(int rounds_without) {
  constexpr int kRoundsToWait = 3;
  if (is_closing_.load() || member().status().ready) return;
  const bool has_leader = member().status().leader != MemberId(0);
  if (rounds_without >= kRoundsToWait)
    listeners_.ServeDiagnostics(has_leader ? "the member is catching up" : "the member has no leader yet");
  const int rounds = rounds_without >= kRoundsToWait ? rounds_without : has_leader ? 0 : rounds_without + 1;
  platform_.threads().maintenance->PostAfter(member().options().election_timeout,
                                             [this, rounds] { AwaitLeader(rounds); });
}

void Server::WarnOfPeerUrls() {
  const std::optional<cluster::Member> self = member().cluster().Find(member().id());
  if (!self || !config_.peer_urls_given || joining_ != nullptr || std::exchange(peer_urls_checked_, true))
    return;
  const std::vector<std::string> given = config::Texts(config_.initial_advertise_peer_urls);
  if (std::ranges::is_permutation(given, self->peer_urls)) return;
  KVORUM_LOG(*host_.logger, kWarn,
             "the peer URLs that the cluster has for this member differ from --initial-advertise-peer-urls",
             {"cluster-has", self->peer_urls}, {"initial-advertise-peer-urls", given},
             {"if-it-has-moved", fmt::format("kvorumctl member update {:x} --peer-urls={}", self->id.value(),
                                             ShellWord(fmt::format("{}", fmt::join(given, ","))))});
}

void Server::Close() {
  LogClosing("closing etcd server");
  is_closing_.store(true);
  if (root_account_ != nullptr) root_account_->Stop();
  Await([this](auto done) { assembly_->StopServing(std::move(done)); });
  listeners_.ShutdownClients(kShutdownGrace);
  Await([this](auto done) { assembly_->Stop(std::move(done)); });
  platform_.StopThreads();
  apis_->StopWorkers();
  listeners_.ShutdownInner(kShutdownGrace);
  platform_.StopClients();
  loops_.Stop();
  peer_loops_.Stop();
  apis_->StopReads();
  loops_.DropWaiting();  // a range that waits for the disk has a view of the database
  if (const absl::Status closed = platform_.CloseBackend(); !closed.ok()) {
    KVORUM_LOG(*host_.logger, kError, "failed to close the backend", {"error", closed});
  }
  LogClosing("closed etcd server");
}

void Server::LogClosing(std::string_view message) const {
  KVORUM_LOG(*host_.logger, kInfo, message, {"name", config_.name}, {"data-dir", config_.data_dir},
             {"advertise-peer-urls", config::Texts(config_.initial_advertise_peer_urls)},
             {"advertise-client-urls", config::Texts(config_.advertise_client_urls)});
}

}  // namespace kvorum::server
