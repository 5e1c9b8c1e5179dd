#include "sim/node.h"

#include <utility>

#include "base/check.h"
#include "base/status.h"
#include "node/member/inspect.h"
#include "operations/archive/format/catalog.h"
#include "operations/bootstrap/force_flag.h"
#include "operations/bootstrap/repair.h"
#include "operations/restore/at_start.h"
#include "sim/storage/memory_databases.h"

namespace kvorum::sim {

namespace {

constexpr char kDataDirectory[] = "/data";
/// Has the name of one of the database's files, so that a repair moves the marker aside.
constexpr const char* kDatabaseMarker = "/data/member/backend/lock.mdb";
constexpr uint64_t kSegmentBytes = 64 << 10;
constexpr size_t kKeepSegments = 3;
constexpr std::chrono::seconds kBaseInterval(10);
constexpr Instant kClosePatience = 5'000'000'000;
/// The check walks over all keys.
constexpr uint64_t kTasksPerStateCheck = 64;

wal::Options WalOptions(testing::FaultEnv* env, const Clock* clock) {
  return {.env = env, .clock = clock, .segment_size_bytes = kSegmentBytes};
}

}  // namespace

Node::Node(sim::Network* network, Tap* tap, Options options)
    : scheduler_(&network->scheduler()),
      host_(network->NewHost()),
      tap_(*tap),
      options_(std::move(options)),
      id_(options_.joins_as != MemberId(0) ? options_.joins_as
                                           : cluster::MemberIdOf({options_.peer_url}, "etcd-cluster")),
      clock_(scheduler_),
      disk_(scheduler_, options_.disk),
      backend_(backend::MemoryBackend::CreateCompressing()) {
  SetPeerUrls({options_.peer_url});
}

Node::~Node() { Kill(false); }

void Node::SetPeerUrls(std::vector<std::string> urls) {
  if (urls == peer_urls_) return;
  peer_urls_ = std::move(urls);
  std::vector<std::string> names;
  for (const std::string& url : peer_urls_) {
    const size_t begin = url.find("//") + 2;
    names.push_back(url.substr(begin, url.rfind(':') - begin));
  }
  host_.network().SetNames(host_, names);
}

// ---- The start.

void Node::Start(absl::AnyInvocable<void(absl::Status)> done) {
  KVORUM_CHECK(!up() && !starting());
  ++starts_;
  // A process does not read its flags again.
  if (bootstrap_ && (bootstrap_->initial_cluster != options_.initial_cluster ||
                     bootstrap_->force_new_cluster != force_new_cluster_))
    Kill(false);
  if (!waiting_since_) waiting_since_ = scheduler_->now();
  on_started_ = std::move(done);
  if (!std::exchange(rests_, false)) {
    BeginProcess();
    starter_ = std::make_unique<Fiber>([this] {
      prepared_ = bootstrap::Start(*bootstrap_, [this](const absl::Status& waiting,
                                                       std::chrono::nanoseconds) { return Rest(waiting); });
    });
  }
  ResumeStart();
}

absl::Status Node::Start() {
  constexpr Instant kStep = 100'000;
  std::optional<absl::Status> result;
  Start([&result](absl::Status status) { result = std::move(status); });
  while (!result) scheduler_->RunUntil(scheduler_->now() + kStep);
  return *result;
}

void Node::BeginProcess() {
  fatal_ = absl::OkStatus();
  removed_ = terminating_ = terminated_ = damaged_ = dropped_ = apply_hangs_ = false;
  host_.PowerOn();
  for (auto& thread : threads_) thread = std::make_unique<SimExecutor>(&host_, &clock_);
  threads_[kRaft]->AfterEachTask([this] {
    if (up()) member::Inspect::CheckReplication(*member_);
    if (!starter_awaits_ || !(*starter_awaits_)()) return;
    starter_awaits_.reset();
    scheduler_->After(0, [this, start = starts_] {
      if (starts_ == start && starting()) ResumeStart();
    });
  });
  metrics_ = std::make_unique<metrics::Registry>();
  Endpoints::Parts parts{.host = &host_,
                         .tap = &tap_,
                         .disk = &disk_,
                         .metrics = metrics_.get(),
                         .logger = &logger_,
                         .peer_loop = threads_[kRaft].get(),
                         .client_loop = threads_[kIo].get(),
                         .bulk = threads_[kBulk].get(),
                         .snapshots = threads_[kSnapshots].get(),
                         .overloaded = options_.overloaded};
  if (options_.join) {
    parts.greet = [this](const member::Greeting& other) {
      return up() ? assembly_->maintenance().Answer(other) : greetings_->Answer(other);
    };
  }
  endpoints_ = std::make_unique<Endpoints>(std::move(parts));
  options_.member.name = options_.name;
  options_.member.profile.peer_urls = peer_urls_;
  greetings_ = std::make_unique<bootstrap::Greetings>(&clock_);
  bootstrap_ = BootstrapOptions();
}

bootstrap::JoinOptions Node::JoinOptions() {
  const member::MemberOptions& member = options_.member;
  bootstrap::JoinOptions join{
      .self = {.id = {},
               .cluster = {},
               .incarnation = scheduler_->chance().Next(),
               .name = member.name,
               .profile = member.profile,
               .abilities = member.abilities},
      .greetings = greetings_.get(),
      .list =
          [this] {
            return bootstrap::JoinList{
                .fixed = options_.is_join_fixed ? options_.join() : std::vector<std::string>(),
                .machines = options_.join()};
          },
      .terms = [this] { return member::Terms{.restore_place = options_.restore != nullptr ? "backup" : ""}; },
      .restore = std::bind_front(&Node::Restore, this)};
  return join;
}

absl::Status Node::Restore(const bootstrap::Place& place) {
  config::Config config = config::Defaults();
  config.data_dir = kDataDirectory;
  config.restore_from = Vault::kPlace;
  MemoryDatabases databases;
  KVORUM_RETURN_IF_ERROR(
      restore::RestoreAtStart(config, options_.restore->PortsWith(env(), clock_, databases), place));
  PutDatabase(databases.Take());
  return env().CreateDirectories(kDatabaseMarker);
}

bootstrap::Options Node::BootstrapOptions() {
  bootstrap::Options options;
  options.name = options_.name;
  options.data_dir = kDataDirectory;
  options.initial_cluster = options_.initial_cluster;
  options.advertise_peer_urls = {options_.peer_url};
  options.force_new_cluster = force_new_cluster_;
  options.entropy = [this] { return scheduler_->chance().Next(); };
  options.wal = WalOptions(&disk_.env(), &clock_);
  if (options_.joins_as != MemberId(0)) options.initial_cluster_state = bootstrap::ClusterState::kExisting;
  options.calls = endpoints_->first_calls();
  options.election_timeout = options_.member.election_timeout;
  if (options_.join) options.join = JoinOptions();
  if (checks_archive_ && options_.vault != nullptr && options_.vault != options_.restore)
    options.find_archived = [this] { return archive::FindCluster(*options_.vault->NewTarget()); };
  if (options_.vault != nullptr) options.open_archive = [this] { return OpenArchive(); };
  options.abandon_revision = abandon_revision_;
  options.advertise_client_urls = {"http://" + options_.name + ":2379"};
  options.verify_database = [this](const std::string&) -> absl::StatusOr<uint64_t> {
    if (!rotten_.empty()) return absl::DataLossError("a record is damaged");
    return backend_->applied().index;
  };
  options.wait = [this](absl::FunctionRef<bool()> condition) { Wait(condition); };
  options.on_waiting = [this](const health::Report& report) { endpoints_->SetWaiting(report); };
  return options;
}

/// Whoever has started the process says when its next attempt is.
bool Node::Rest(const absl::Status& waiting) {
  if (on_started_ == nullptr) return false;
  rests_ = true;
  prepared_ = waiting;
  starter_->Yield();
  return on_started_ != nullptr;
}

void Node::Wait(absl::FunctionRef<bool()> condition) {
  if (on_started_ == nullptr || condition()) return;
  starter_awaits_.emplace(condition);
  starter_->Yield();
}

void Node::ResumeStart() {
  if (!starter_->Resume()) {
    if (rests_) std::exchange(on_started_, nullptr)(std::exchange(prepared_, std::nullopt)->status());
    return;
  }
  starter_.reset();
  absl::StatusOr<bootstrap::Prepared> prepared = *std::exchange(prepared_, std::nullopt);
  const absl::Status status = prepared.ok() ? Open(*std::move(prepared)) : prepared.status();
  has_run_ = has_run_ || status.ok();
  auto done = std::exchange(on_started_, nullptr);
  if (!status.ok()) Kill(false);
  done(status);
}

absl::Status Node::Open(bootstrap::Prepared prepared) {
  waiting_since_.reset();
  if (rehearses_) return absl::AlreadyExistsError("it would run");
  // The database is not in the simulated files, but goes with its marker.
  if ((prepared.is_being_repaired || options_.join) && !env().Exists(kDatabaseMarker).value())
    EmptyDatabase();
  KVORUM_RETURN_IF_ERROR(env().CreateDirectories(kDatabaseMarker));
  if (options_.join) {
    if (tap_.Runs(prepared.start.id))
      return absl::AlreadyExistsError("it runs beside another process with its ID");
    id_ = prepared.start.id;
  }
  // Whoever was asked has not heard yet that the member at this URL was replaced. Started under the old id
  // the process would soon be told that it was removed; the operator empties its disk and starts it once
  // more.
  if (prepared.start.id != id_)
    return absl::FailedPreconditionError("the cluster knows this machine as another member");

  random_ = std::make_unique<Random>(scheduler_->chance().Next());
  server::Assembly::Options parts{.member = options_.member,
                                  .maintenance = options_.maintenance,
                                  .repair = options_.repair,
                                  .keep_segments = kKeepSegments,
                                  .archive_base_interval = kBaseInterval,
                                  .archive_keep = options_.archive_keep,
                                  .archive_in_zstd = options_.name.back() % 2 == 0};
  parts.repair.save_interval = std::chrono::seconds(1);
  if (!profile().is_shadow) parts.member.advertise_client_urls = {"http://" + options_.name + ":2379"};
  assembly_ = std::make_unique<server::Assembly>(
      std::move(parts), static_cast<Platform*>(this),
      server::Assembly::Owner{.logger = &logger_,
                              .metrics = metrics_.get(),
                              .on_fatal = [this](absl::Status status) { fatal_ = std::move(status); },
                              .on_corruption =
                                  [this](bool can_stop) {
                                    damaged_ = true;
                                    Reopen(can_stop);
                                  },
                              .on_removed = [this] { removed_ = true; },
                              .on_compact =
                                  [this](int64_t revision) {
                                    if (options_.on_compact) options_.on_compact(*this, revision);
                                  },
                              .on_displaced = [this](bool can_stop) { Reopen(can_stop); }});
  KVORUM_RETURN_IF_ERROR(assembly_->Open(*bootstrap_, std::move(prepared)));
  member_ = &assembly_->member();
  threads_[kApply]->AfterEachTask([this] { CheckState(); });
  threads_[kMaintenance]->AfterEachTask([this] { assembly_->maintenance().scheduler().CheckInvariants(); });
  endpoints_->ServePeers(member_);
  assembly_->Start([this] {
    if (options_.wire != nullptr) endpoints_->ServeClients(member_);
    ready_ = true;
  });
  return absl::OkStatus();
}

void Node::Init() {
  if (greetings_ != nullptr) greetings_->RequestInit();
}

void Node::Reopen(bool can_stop) {
  dropped_ = dropped_ || !can_stop;
  scheduler_->After(0, [this, start = starts_] {
    if (starts_ == start && !dropped_) Terminate();
  });
  scheduler_->After(kClosePatience, [this, start = starts_] { dropped_ = dropped_ || starts_ == start; });
}

void Node::CheckState() {
  member::Inspect::CheckReplication(*member_);
  if (++apply_tasks_ % kTasksPerStateCheck != 0) return;
  member::Inspect::Store(*member_).CheckInvariants();
  member_->lessor().CheckInvariants();
}

// ---- The platform of the process.

server::Platform::Threads Node::threads() {
  return {.raft = threads_[kRaft].get(),
          .apply = threads_[kApply].get(),
          .background = threads_[kBackground].get(),
          .maintenance = threads_[kMaintenance].get(),
          .archive = threads_[kArchive].get()};
}

absl::StatusOr<backend::Backend*> Node::OpenBackend(const bootstrap::Prepared& prepared, BackendHooks hooks) {
  applied_at_start_ = backend_->applied().index;
  KVORUM_RETURN_IF_ERROR(FinishInstall(prepared.start));
  if (options_.wrap_database) wrapped_ = options_.wrap_database(backend_.get());
  database_ = std::make_unique<RecordingBackend>(wrapped_ != nullptr ? wrapped_.get() : backend_.get(),
                                                 tap_.recorder(), id_, &durable_, &rotten_,
                                                 std::move(hooks.on_corruption));
  return database_.get();
}

/// What bootstrap::Finish does with the file of a database that came with a snapshot.
absl::Status Node::FinishInstall(const member::StartState& start) {
  const raft::Index noted = start.log->FirstIndex() - 1;
  if (noted.value() <= backend_->applied().index) return absl::OkStatus();
  backend::MemoryBackend* database = disk_.database(noted);
  if (database == nullptr) return absl::DataLossError("the database of the snapshot is not there");
  KVORUM_ASSIGN_OR_RETURN(const raft::Term term, start.log->GetTerm(noted));
  absl::Status result;
  backend_->Replace(database->NewReadView(), {.index = noted.value(), .term = term.value()},
                    [&result](absl::Status status) { result = std::move(status); });
  return result;
}

absl::StatusOr<std::unique_ptr<archive::Target>> Node::OpenArchive() {
  return options_.vault == nullptr ? nullptr : options_.vault->NewTarget();
}

wal::LogStorage* Node::OpenLog(bootstrap::Prepared& prepared, size_t keep_segments) {
  Recorder* const recorder = tap_.recorder();
  recorder->Started(id_, *prepared.start.log, applied_at_start_, durable_);
  const backend::AppliedPosition now = backend_->applied();
  if (now.index != applied_at_start_) recorder->Installed(id_, now.index, now.term);
  database_->BeginRecording();
  disk_.Record(recorder, id_);
  disk_.Attach(std::move(prepared.wal), prepared.layout, keep_segments, threads_[kRaft].get());
  return &disk_;
}

server::Platform::Network Node::OpenNetwork(const bootstrap::Prepared& prepared) {
  return endpoints_->Open(prepared.start, peer_urls_);
}

// ---- What happens to the machine.

std::optional<Instant> Node::ran_at() const {
  return paused_ || member_ == nullptr ? halted_at_ : scheduler_->now();
}

void Node::Kill(bool power_cut) {
  halted_at_ = ran_at();
  host_.EndProcess(power_cut);
  on_started_ = nullptr;
  if (endpoints_ != nullptr) {
    for (auto& thread : threads_) thread->Halt();
    // Its stack has to be unwound. To the disk that looks as if no more answers had come before the end.
    starter_awaits_.reset();
    if (starter_ != nullptr) KVORUM_CHECK(starter_->Resume());
    rests_ = false;
    starter_.reset();
    prepared_.reset();
    endpoints_->Close();
    host_.ForgetProcess();
  }
  disk_.Detach(true, power_cut);
  member_ = nullptr;
  assembly_.reset();
  endpoints_.reset();
  bootstrap_.reset();
  greetings_.reset();
  for (auto& thread : threads_) thread.reset();
  lock_.reset();
  database_.reset();
  wrapped_.reset();
  metrics_.reset();
  if (backend_ != nullptr) backend_ = backend_->Crash();
  ready_ = false;
  paused_ = false;
}

void Node::Terminate() {
  if (!up() || std::exchange(terminating_, true)) return;
  assembly_->StopServing([this] {
    ready_ = false;
    assembly_->Stop([this] { threads_[kArchive]->Post([this] { terminated_ = true; }); });
  });
}

void Node::Pause() {
  if (!up() || paused_) return;
  halted_at_ = ran_at();
  paused_ = true;
  for (auto& thread : threads_) thread->Pause();
}

void Node::Resume() {
  if (!up() || !paused_) return;
  paused_ = false;
  for (auto& thread : threads_) thread->Resume();
  if (apply_hangs_) threads_[kApply]->Pause();
}

void Node::HangApply(bool hangs) {
  if (std::exchange(apply_hangs_, hangs) == hangs || paused_) return;
  hangs ? threads_[kApply]->Pause() : threads_[kApply]->Resume();
}

void Node::Slow(size_t thread, Instant lag) {
  if (up()) threads_.at(thread)->SetLag(lag);
}

void Node::CommitDatabase() {
  if (!up() || disk_.hangs()) return;
  if (!disk_.env().full()) {
    backend_->CommitNow();
    durable_ = backend_->committed().index;
    return;
  }
  if (fatal_.ok()) fatal_ = absl::ResourceExhaustedError("the database cannot be committed: no space");
}

void Node::Wipe() {
  KVORUM_CHECK(!up());
  if (endpoints_ != nullptr) Kill(false);
  disk_.Wipe();
  has_run_ = false;
  EmptyDatabase();
}

void Node::EmptyDatabase() {
  backend_ = backend::MemoryBackend::CreateCompressing();
  durable_ = 0;
  rotten_.clear();
  tap_.recorder()->Forgot(id_);
}

void Node::JoinAgain() {
  options_.joins_as = id_;
  options_.peer_url = peer_urls_.front();
}

Node::Image Node::TakeImage() {
  return {.files = disk_.CopyFiles(),
          .database = CopyDatabase(),
          .last_index = member_->condition().log.last_index};
}

void Node::PutImage(Image image) {
  Wipe();
  has_run_ = true;
  disk_.PutFiles(image.files);
  KVORUM_CHECK(env().CreateDirectories(kDatabaseMarker).ok());
  PutDatabase(std::move(image.database));
}

void Node::SetFlagSpent(bool is_spent) {
  KVORUM_CHECK(!up());
  bootstrap::Options options;
  options.wal.env = &env();
  const auto change = is_spent ? &bootstrap::MarkFlagSpent : &bootstrap::ClearSpentFlag;
  KVORUM_CHECK(change(options, bootstrap::LayoutOf(kDataDirectory, "")).ok());
}

recovery::IdentityRecord Node::SavedRecord() {
  const std::string path = bootstrap::LayoutOf(kDataDirectory, "").member_dir + "/identity";
  return bootstrap::DecodeIdentity(env().ReadFile(path).value_or("")).value_or(recovery::IdentityRecord());
}

uint64_t Node::SavedAckedIndexOf(MemberId id) {
  return SavedRecord().peers.value_or(recovery::Peers()).others[id].acked_index;
}

void Node::RotRecord() {
  const std::unique_ptr<backend::MemoryBackend> on_disk = CopyDatabase();
  const std::unique_ptr<backend::ReadView> committed = on_disk->NewReadView();
  uint64_t seen = 0;
  const auto draw = [&](std::string_view key, std::string_view) {
    if (committed->Get(backend::Bucket::kKey, key).value_or(std::nullopt) &&
        scheduler_->chance().OneIn(1, ++seen))
      rotten_ = key;
    return true;
  };
  KVORUM_CHECK(backend_->NewReadView()->Scan(backend::Bucket::kKey, "", "", draw).ok());
}

bool Node::is_sick() const {
  return !published() || damaged_ || !rotten_.empty() || database_->damages_next_value() ||
         member_->condition().log.is_refilling;
}

void Node::PutDatabase(std::unique_ptr<backend::MemoryBackend> database) {
  KVORUM_CHECK(!up());
  backend_ = std::move(database);
  durable_ = backend_->applied().index;
}

}  // namespace kvorum::sim
