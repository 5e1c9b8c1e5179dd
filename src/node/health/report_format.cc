#include "node/health/report_format.h"

#include <algorithm>
#include <chrono>

#include "base/utf8.h"
#include "fmt/format.h"
#include "node/health/problems.h"
#include "node/health/summary.h"
#include "store/settings/quota_rules.h"

namespace kvorum::health {
namespace {

using std::chrono::milliseconds;

constexpr size_t kMaxSummaryBytes = 2 << 10;

int64_t UnixSeconds(WallTime time) {
  return std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count();
}

WallTime TimeOf(int64_t unix_seconds) {
  constexpr int64_t kLastSecond = INT64_MAX / 1'000'000'000;  // the last that fits in 64-bit nanoseconds
  return WallTime(std::chrono::seconds(std::clamp<int64_t>(unix_seconds, 0, kLastSecond)));
}

uint32_t Milliseconds(std::chrono::nanoseconds time) {
  return static_cast<uint32_t>(std::min<int64_t>(time / milliseconds(1), UINT32_MAX));
}

void Encode(const Stall& stall, kvorumpb::Stall& encoded) {
  encoded.set_part(static_cast<uint32_t>(stall.part));
  encoded.set_degree(static_cast<uint32_t>(stall.degree));
  encoded.set_milliseconds(Milliseconds(stall.time));
  encoded.set_longest_milliseconds(Milliseconds(stall.recent_max));
  encoded.set_why(std::string(stall.Why()));
}

Stall Decode(const kvorumpb::Stall& encoded) {
  return {
      .part = static_cast<Stall::Part>(std::min(encoded.part(), static_cast<uint32_t>(Stall::Part::kRaft))),
      .degree =
          static_cast<Stall::Degree>(std::min(encoded.degree(), static_cast<uint32_t>(Stall::Degree::kHung))),
      .time = milliseconds(encoded.milliseconds()),
      .recent_max = milliseconds(encoded.longest_milliseconds())};
}

void Encode(const Integrity& integrity, kvorumpb::Integrity& encoded) {
  encoded.set_is_copy(integrity.is_copy);
  encoded.set_is_disputed(integrity.has_hash_mismatch);
  encoded.set_claims_repair(integrity.claims_repair);
  encoded.set_is_doomed(integrity.is_doomed);
  encoded.set_differs_from_voter(integrity.differs_from_voter);
  encoded.set_etcd_check(static_cast<uint32_t>(integrity.etcd));
}

Integrity Decode(const kvorumpb::Integrity& encoded) {
  return {.is_copy = encoded.is_copy(),
          .has_hash_mismatch = encoded.is_disputed(),
          .claims_repair = encoded.claims_repair(),
          .is_doomed = encoded.is_doomed(),
          .differs_from_voter = encoded.differs_from_voter(),
          .etcd = static_cast<EtcdCheck>(
              std::min(encoded.etcd_check(), static_cast<uint32_t>(EtcdCheck::kOutvoted)))};
}

void Encode(const Stages& stages, kvorumpb::Latency::Stages& encoded) {
  encoded.set_admission(stages.admission);
  encoded.set_wal(stages.wal);
  encoded.set_replication(stages.replication);
  encoded.set_apply(stages.apply);
}

Stages Decode(const kvorumpb::Latency::Stages& encoded) {
  return {.admission = encoded.admission(),
          .wal = encoded.wal(),
          .replication = encoded.replication(),
          .apply = encoded.apply()};
}

void Encode(const Latency& latency, kvorumpb::Latency& encoded) {
  encoded.set_reads(latency.reads);
  encoded.set_mean_read(latency.mean_read);
  encoded.set_writes(latency.writes);
  Encode(latency.mean_write, *encoded.mutable_mean_write());
  encoded.set_slow_requests(latency.slow_requests);
  Encode(latency.mean_slow, *encoded.mutable_mean_slow());
  encoded.set_large_requests(latency.large_requests);
  encoded.set_mean_large(latency.mean_large);
  encoded.set_is_lasting(latency.is_lasting);
  encoded.set_thread_delay(latency.thread_delay);
  encoded.set_throttled_share(latency.throttled_share);
}

Latency Decode(const kvorumpb::Latency& encoded) {
  return {.reads = encoded.reads(),
          .mean_read = encoded.mean_read(),
          .writes = encoded.writes(),
          .mean_write = Decode(encoded.mean_write()),
          .slow_requests = encoded.slow_requests(),
          .mean_slow = Decode(encoded.mean_slow()),
          .large_requests = encoded.large_requests(),
          .mean_large = encoded.mean_large(),
          .is_lasting = encoded.is_lasting(),
          .thread_delay = encoded.thread_delay(),
          .throttled_share = encoded.throttled_share()};
}

void Encode(const Vitals& vitals, kvorumpb::Vitals& encoded) {
  encoded.set_mean_sync(vitals.mean_sync);
  encoded.set_p99_sync(vitals.p99_sync);
  encoded.set_mean_commit(vitals.mean_commit);
  encoded.set_refused_requests(vitals.refused_requests);
  encoded.set_refused_connections(vitals.refused_connections);
  encoded.set_open_files(vitals.open_files);
  encoded.set_max_files(vitals.max_files);
  encoded.set_awaits_repair(vitals.awaits_repair);
  encoded.set_keeps_mismatched_files(vitals.keeps_mismatched_files);
  encoded.set_keeps_imported_database(vitals.keeps_imported_database);
  encoded.set_keeps_dictionaries(vitals.keeps_dictionaries);
  encoded.set_serves_older_clients(vitals.serves_older_clients);
  encoded.set_older_client_calls(vitals.older_client_calls);
  encoded.set_older_clients_idle(vitals.older_clients_idle);
  encoded.set_compresses(vitals.compresses);
  encoded.set_is_archive_failing(vitals.is_archive_failing);
  encoded.set_awaits_base_backup(vitals.awaits_base_backup);
  for (const std::string& side : vitals.rejected_tls_files) encoded.add_rejected_tls_files(side);
  encoded.set_is_archive_cut_short(vitals.is_archive_cut_short);
  encoded.set_archive_ahead_revision(vitals.archive_ahead_revision);
  encoded.set_lacks_archive(vitals.lacks_archive);
  encoded.set_is_peer_issuer_valid(vitals.is_peer_issuer_valid);
  encoded.set_prefix_quota_rules(vitals.prefix_quota_rules);
  encoded.set_fullest_prefix_percent(vitals.fullest_prefix_percent);
  encoded.set_archive_lag(vitals.archive_lag);
  encoded.set_archive_cannot_delete(vitals.archive_cannot_delete);
  encoded.set_leader_changes(vitals.trends.leader_changes);
  encoded.set_failed_proposals(vitals.trends.failed_proposals);
  encoded.set_round_trip(vitals.trends.round_trip);
  encoded.set_disk_bytes_lost(vitals.trends.disk_bytes_lost);
  Encode(vitals.latency, *encoded.mutable_latency());
  for (const auto& [kind, certificate] : vitals.certificates) {
    kvorumpb::Vitals::Certificate& added = *encoded.add_certificates();
    added.set_kind(kind);
    added.set_seconds_left(certificate.seconds_left);
    added.set_lifetime_seconds(certificate.lifetime_seconds);
  }
}

Vitals Decode(const kvorumpb::Vitals& encoded) {
  Vitals vitals{.mean_sync = encoded.mean_sync(),
                .p99_sync = encoded.p99_sync(),
                .mean_commit = encoded.mean_commit(),
                .refused_requests = encoded.refused_requests(),
                .refused_connections = encoded.refused_connections(),
                .open_files = encoded.open_files(),
                .max_files = encoded.max_files(),
                .awaits_repair = encoded.awaits_repair(),
                .keeps_mismatched_files = encoded.keeps_mismatched_files(),
                .keeps_imported_database = encoded.keeps_imported_database(),
                .keeps_dictionaries = encoded.keeps_dictionaries(),
                .serves_older_clients = encoded.serves_older_clients(),
                .older_client_calls = encoded.older_client_calls(),
                .older_clients_idle = encoded.older_clients_idle(),
                .compresses = encoded.compresses(),
                .is_archive_failing = encoded.is_archive_failing(),
                .awaits_base_backup = encoded.awaits_base_backup(),
                .is_archive_cut_short = encoded.is_archive_cut_short(),
                .archive_ahead_revision = encoded.archive_ahead_revision(),
                .lacks_archive = encoded.lacks_archive(),
                .archive_lag = encoded.archive_lag(),
                .is_peer_issuer_valid = encoded.is_peer_issuer_valid(),
                .prefix_quota_rules = encoded.prefix_quota_rules(),
                .fullest_prefix_percent = encoded.fullest_prefix_percent(),
                .archive_cannot_delete = encoded.archive_cannot_delete(),
                .latency = Decode(encoded.latency()),
                .trends = {.leader_changes = encoded.leader_changes(),
                           .failed_proposals = encoded.failed_proposals(),
                           .round_trip = encoded.round_trip(),
                           .disk_bytes_lost = encoded.disk_bytes_lost()}};
  for (const auto& certificate : encoded.certificates())
    vitals.certificates[certificate.kind()] = {certificate.seconds_left(), certificate.lifetime_seconds()};
  vitals.rejected_tls_files = {encoded.rejected_tls_files().begin(), encoded.rejected_tls_files().end()};
  return vitals;
}

void Encode(const Disks& disks, kvorumpb::MemberReport& encoded) {
  if (!disks.free_bytes) return;
  encoded.mutable_disk()->set_free_bytes(*disks.free_bytes);
  if (disks.wal_free_bytes) encoded.mutable_wal_disk()->set_free_bytes(*disks.wal_free_bytes);
  (disks.wal_free_bytes ? encoded.mutable_wal_disk() : encoded.mutable_disk())
      ->set_wal_growth_bytes(disks.wal_growth_bytes);
}

Disks DisksOf(const kvorumpb::MemberReport& encoded) {
  if (!encoded.has_disk()) return {};
  if (!encoded.has_wal_disk())
    return {encoded.disk().free_bytes(), std::nullopt, encoded.disk().wal_growth_bytes()};
  return {encoded.disk().free_bytes(), encoded.wal_disk().free_bytes(),
          encoded.wal_disk().wal_growth_bytes()};
}

kvorumpb::Progress Encode(MemberId id, const Progress& progress) {
  kvorumpb::Progress encoded;
  encoded.set_id(id.value());
  encoded.set_silent_milliseconds(Milliseconds(progress.since_contact));
  encoded.set_behind_milliseconds(Milliseconds(progress.behind_for));
  encoded.set_is_heard(progress.is_heard);
  encoded.set_confirms(progress.confirms);
  return encoded;
}

Progress Decode(const kvorumpb::Progress& encoded) {
  return {.since_contact = milliseconds(encoded.silent_milliseconds()),
          .behind_for = milliseconds(encoded.behind_milliseconds()),
          .is_heard = encoded.is_heard(),
          .confirms = encoded.confirms()};
}

kvorumpb::EtcdFacts Encode(const EtcdFacts& facts) {
  kvorumpb::EtcdFacts encoded;
  encoded.set_quota_bytes(facts.quota_bytes.value_or(0));
  encoded.set_database_bytes(facts.database_bytes.value_or(0));
  encoded.set_database_bytes_in_use(facts.database_bytes_in_use.value_or(0));
  encoded.set_resident_memory_bytes(facts.resident_memory_bytes.value_or(0));
  encoded.set_error(ToUtf8(facts.error));
  return encoded;
}

EtcdFacts Decode(const kvorumpb::EtcdFacts& encoded) {
  const auto known = [](int64_t bytes) { return bytes == 0 ? std::nullopt : std::optional(bytes); };
  return {.quota_bytes = known(encoded.quota_bytes()),
          .database_bytes = known(encoded.database_bytes()),
          .database_bytes_in_use = known(encoded.database_bytes_in_use()),
          .resident_memory_bytes = known(encoded.resident_memory_bytes()),
          .error = encoded.error()};
}

void AddReport(const kvorumpb::MemberReport& encoded, MemberHealth& member) {
  member.answers = encoded.answers();
  member.error = encoded.error();
  member.is_waiting = encoded.is_waiting();
  if (encoded.error().empty()) member.report = DecodeReport(encoded);
  if (encoded.has_profile()) member.last_profile = DecodeProfile(encoded.profile());
  if (encoded.has_progress()) member.progress = Decode(encoded.progress());
  if (encoded.has_etcd()) member.etcd = Decode(encoded.etcd());
  if (!encoded.version().empty() || !encoded.api_version().empty())
    member.versions = Versions{.server = encoded.api_version(),
                               .kvorum = encoded.version(),
                               .abilities = {encoded.abilities().begin(), encoded.abilities().end()}};
}

void Encode(const LastSnapshot& snapshot, kvorumpb::LastSnapshot& encoded) {
  encoded.set_unix_milliseconds(snapshot.time.time_since_epoch() / std::chrono::milliseconds(1));
  encoded.set_is_unconfirmed(snapshot.is_unconfirmed);
  encoded.set_lacks_v2_keys(snapshot.lacks_v2_keys);
}

LastSnapshot Decode(const kvorumpb::LastSnapshot& encoded) {
  const int64_t milliseconds = encoded.unix_milliseconds();
  return {.time = TimeOf(milliseconds / 1000) + std::chrono::milliseconds(milliseconds % 1000),
          .is_unconfirmed = encoded.is_unconfirmed(),
          .lacks_v2_keys = encoded.lacks_v2_keys()};
}

}  // namespace

std::vector<std::string> Abridged(std::vector<std::string> ignored_settings) {
  constexpr size_t kMaxSettings = 8;
  constexpr size_t kMaxBytes = 200;
  if (const size_t count = ignored_settings.size(); count > kMaxSettings) {
    ignored_settings.resize(kMaxSettings);
    ignored_settings.back() = fmt::format("{} more settings", count - kMaxSettings + 1);
  }
  for (std::string& setting : ignored_settings) setting.resize(std::min(setting.size(), kMaxBytes));
  return ignored_settings;
}

kvorumpb::Profile EncodeProfile(const Profile& profile) {
  kvorumpb::Profile encoded;
  for (const std::string& url : profile.peer_urls) encoded.add_peer_urls(ToUtf8(url));
  encoded.set_zone(profile.zone);
  encoded.set_leader_priority(profile.leader_priority);
  encoded.set_is_replica(profile.is_replica);
  encoded.set_is_shadow(profile.is_shadow);
  encoded.set_has_force_flag(profile.has_force_flag);
  encoded.set_voters(profile.voters);
  encoded.set_maintains_space(profile.maintains_space);
  encoded.set_are_voters_given(profile.are_voters_given);
  encoded.set_retention(profile.retention);
  encoded.set_quota_bytes(profile.quota_bytes);
  encoded.set_is_after_0_2(profile.is_reported);
  for (const std::string& name : profile.absent_flags) encoded.add_absent_flags(name);
  encoded.set_config_file(ToUtf8(profile.config_file));
  for (const std::string& setting : profile.ignored_settings) encoded.add_ignored_settings(ToUtf8(setting));
  return encoded;
}

Profile DecodeProfile(const kvorumpb::Profile& encoded) {
  return {
      .peer_urls = {encoded.peer_urls().begin(), encoded.peer_urls().end()},
      .zone = encoded.zone(),
      .leader_priority = encoded.leader_priority(),
      .is_replica = encoded.is_replica(),
      .voters = encoded.voters(),
      .maintains_space = encoded.maintains_space(),
      .are_voters_given = encoded.are_voters_given(),
      .retention = encoded.retention(),
      .quota_bytes = encoded.quota_bytes(),
      .is_reported = encoded.is_after_0_2(),
      .absent_flags = {encoded.absent_flags().begin(), encoded.absent_flags().end()},
      .config_file = encoded.config_file(),
      .ignored_settings = Abridged({encoded.ignored_settings().begin(), encoded.ignored_settings().end()}),
      .is_shadow = encoded.is_shadow(),
      .has_force_flag = encoded.has_force_flag()};
}

kvorumpb::MemberReport EncodeReport(const MemberHealth& member) {
  kvorumpb::MemberReport encoded;
  encoded.set_id(member.id.value());
  encoded.set_answers(member.answers);
  if (member.versions) encoded.set_version(ToUtf8(member.versions->kvorum));
  if (!member.report) {
    encoded.set_error(ToUtf8(member.error));
    if (member.last_profile) *encoded.mutable_profile() = EncodeProfile(*member.last_profile);
    return encoded;
  }
  const Report& report = *member.report;
  encoded.set_leader(report.leader.value());
  encoded.set_term(report.term);
  encoded.set_committed_index(report.committed_index);
  encoded.set_applied_index(report.applied_index);
  encoded.set_database_bytes(report.database_bytes);
  encoded.set_database_bytes_in_use(report.database_bytes_in_use);
  encoded.set_quota_bytes(report.quota_bytes);
  encoded.set_started_unix_seconds(UnixSeconds(report.started));
  if (!report.log) return encoded;
  kvorumpb::LogReach& log = *encoded.mutable_log();
  log.set_last_term(report.log->last_term);
  log.set_last_index(report.log->last_index);
  log.set_mark(report.log->acked_index);
  encoded.set_cluster_id(report.cluster.value());
  log.set_is_waiting(report.log->is_waiting);
  log.set_is_refilling(report.log->is_refilling);
  log.set_membership_index(report.log->membership_index);
  Encode(report.stall, *encoded.mutable_stall());
  *encoded.mutable_profile() = EncodeProfile(report.profile);
  encoded.set_is_starting(report.is_starting);
  encoded.set_is_defragmenting(report.is_defragmenting);
  for (const std::string& activity : report.activities) encoded.add_activities(ToUtf8(activity));
  for (const auto& [id, progress] : report.followers) *encoded.add_followers() = Encode(id, progress);
  Encode(report.disks, encoded);
  encoded.set_compact_revision(report.compact_revision);
  if (report.history_from) encoded.set_history_from_unix_seconds(UnixSeconds(*report.history_from));
  encoded.set_awaits_vote(report.awaits_vote);
  for (const MemberId id : report.unreached) encoded.add_unreached(id.value());
  for (const Digest& digest : report.digests) {
    kvorumpb::Digest& added = *encoded.add_digests();
    added.set_index(digest.index);
    added.set_hash(digest.hash);
  }
  encoded.set_is_hashing(report.is_hashing);
  Encode(report.integrity, *encoded.mutable_integrity());
  encoded.set_etcd_detail(ToUtf8(report.etcd_detail));
  if (report.history) encoded.set_history(identity::Encode(*report.history));
  for (const std::string& conflict : report.conflicts) encoded.add_conflicts(ToUtf8(conflict));
  encoded.set_data_summary(ToUtf8(report.data_summary));
  encoded.mutable_ancestors()->Add(report.ancestors.begin(), report.ancestors.end());
  encoded.set_settings(settings::Encode(report.settings));
  if (report.vitals) Encode(*report.vitals, *encoded.mutable_vitals());
  encoded.set_clock_unix_seconds(UnixSeconds(report.clock));
  encoded.set_makes_room(report.space.is_reclaimed);
  encoded.set_is_short_of_space(report.space.is_short);
  encoded.set_overrides_retention(report.space.overrides_retention);
  encoded.set_uncompressed_live_bytes(report.space.uncompressed_live_bytes);
  for (const RevisionAge& age : report.revision_ages) {
    kvorumpb::RevisionAge& added = *encoded.add_revision_ages();
    added.set_revision(age.revision);
    added.set_nanoseconds(age.age.count());
  }
  if (report.last_snapshot) Encode(*report.last_snapshot, *encoded.mutable_last_snapshot());
  if (report.repair.count == 0) return encoded;
  kvorumpb::Repair& repair = *encoded.mutable_repair();
  repair.set_count(report.repair.count);
  repair.set_unix_seconds(UnixSeconds(report.repair.time));
  repair.set_reason(ToUtf8(report.repair.reason));
  return encoded;
}

Report DecodeReport(const kvorumpb::MemberReport& encoded) {
  const kvorumpb::LogReach& log = encoded.log();
  const LogReach reach{.last_term = log.last_term(),
                       .last_index = log.last_index(),
                       .acked_index = log.mark(),
                       .is_waiting = log.is_waiting(),
                       .is_refilling = log.is_refilling(),
                       .membership_index = log.membership_index()};
  std::map<MemberId, Progress> followers;
  for (const kvorumpb::Progress& progress : encoded.followers())
    followers[MemberId(progress.id())] = Decode(progress);
  std::vector<MemberId> unreached;
  for (const uint64_t id : encoded.unreached()) unreached.emplace_back(id);
  std::vector<Digest> digests;
  for (const kvorumpb::Digest& digest : encoded.digests()) digests.push_back({digest.index(), digest.hash()});
  RevisionAges revision_ages;
  for (const kvorumpb::RevisionAge& age : encoded.revision_ages())
    revision_ages.push_back({age.revision(), std::chrono::nanoseconds(age.nanoseconds())});
  const int64_t history_from = encoded.history_from_unix_seconds();
  return {.leader = MemberId(encoded.leader()),
          .term = encoded.term(),
          .committed_index = encoded.committed_index(),
          .applied_index = encoded.applied_index(),
          .database_bytes = encoded.database_bytes(),
          .database_bytes_in_use = encoded.database_bytes_in_use(),
          .quota_bytes = encoded.quota_bytes(),
          .started = TimeOf(encoded.started_unix_seconds()),
          .log = encoded.has_log() ? std::optional(reach) : std::nullopt,
          .stall = Decode(encoded.stall()),
          .repair = {.count = encoded.repair().count(),
                     .time = TimeOf(encoded.repair().unix_seconds()),
                     .reason = encoded.repair().reason()},
          .cluster = ClusterId(encoded.cluster_id()),
          .id = MemberId(encoded.id()),
          .profile = encoded.has_profile() ? DecodeProfile(encoded.profile()) : Profile(),
          .is_starting = encoded.is_starting(),
          .is_defragmenting = encoded.is_defragmenting(),
          .activities = {encoded.activities().begin(), encoded.activities().end()},
          .followers = std::move(followers),
          .disks = DisksOf(encoded),
          .compact_revision = encoded.compact_revision(),
          .history_from = history_from == 0 ? std::nullopt : std::optional(TimeOf(history_from)),
          .awaits_vote = encoded.awaits_vote(),
          .unreached = std::move(unreached),
          .digests = std::move(digests),
          .is_hashing = encoded.is_hashing(),
          .integrity = Decode(encoded.integrity()),
          .history = identity::ParseHistoryId(encoded.history()),
          .conflicts = {encoded.conflicts().begin(), encoded.conflicts().end()},
          .data_summary = encoded.data_summary().substr(0, kMaxSummaryBytes),
          .ancestors = {encoded.ancestors().begin(), encoded.ancestors().end()},
          .settings = settings::Decode(encoded.settings()).value_or(settings::Settings()),
          .clock = TimeOf(encoded.clock_unix_seconds()),
          .vitals = encoded.has_vitals() ? std::optional(Decode(encoded.vitals())) : std::nullopt,
          .space = {.is_reclaimed = encoded.makes_room(),
                    .is_short = encoded.is_short_of_space(),
                    .overrides_retention = encoded.overrides_retention(),
                    .uncompressed_live_bytes = encoded.uncompressed_live_bytes()},
          .revision_ages = std::move(revision_ages),
          .last_snapshot =
              encoded.has_last_snapshot() ? std::optional(Decode(encoded.last_snapshot())) : std::nullopt,
          .etcd_detail = encoded.etcd_detail().substr(0, kMaxSummaryBytes)};
}

kvorumpb::MembersResponse EncodeView(const ClusterHealth& health) {
  kvorumpb::MembersResponse view;
  view.set_quorum(static_cast<int32_t>(health.quorum()));
  view.set_failure_tolerance(health.FailureTolerance());
  view.set_is_paused(health.is_paused());
  // Every user may ask for the view.
  view.set_settings(settings::Encode(settings::WithoutQuotaRules(health.settings)));
  view.set_runs_itself(health.runs_itself());
  view.set_service(std::string(NameOf(health.service())));
  view.set_summary(ToUtf8(Summary(health)));
  for (const Alarm& alarm : health.alarms) {
    view.add_alarms(alarm.name);
    view.add_alarm_members(alarm.member.value());
  }
  const std::vector<Problem> problems = FindProblems(health);
  for (const Problem& problem : problems) {
    kvorumpb::Problem& added = *view.add_problems();
    added.set_code(std::string(NameOf(problem.code)));
    added.set_severity(std::string(NameOf(problem.severity)));
    added.set_member(problem.member.value());
    added.set_what(ToUtf8(problem.what));
    added.set_remedy(ToUtf8(problem.Advice()));
  }
  int32_t number = 0;
  for (const std::vector<size_t>& group : GroupByCause(problems)) {
    ++number;
    for (const size_t i : group) view.mutable_problems(static_cast<int>(i))->set_group(number);
  }
  for (const MemberHealth& member : health.members) {
    kvorumpb::MemberReport& report = *view.add_members() = EncodeReport(member);
    report.clear_followers();
    if (!report.settings().empty())
      report.set_settings(settings::Encode(settings::WithoutQuotaRules(member.report->settings)));
    report.set_may_stop(health.MayStop(member));
    report.set_state(std::string(NameOf(StateOf(health, member))));
    report.set_role(std::string(RoleOf(health, member)));
    if (member.progress) *report.mutable_progress() = Encode(member.id, *member.progress);
    report.set_is_waiting(member.is_waiting);
    if (member.etcd) *report.mutable_etcd() = Encode(*member.etcd);
    if (!member.versions) continue;
    report.set_api_version(ToUtf8(member.versions->server));
    for (const std::string& name : member.versions->abilities) report.add_abilities(ToUtf8(name));
  }
  return view;
}

ClusterHealth DecodeView(const kvorumpb::MembersResponse& view,
                         const etcdserverpb::MemberListResponse& list) {
  ClusterHealth health;
  health.local.id = MemberId(list.header().member_id());
  health.local.report.cluster = ClusterId(list.header().cluster_id());
  health.settings = settings::Decode(view.settings()).value_or(settings::Settings());
  if (view.is_paused()) health.settings.Set(settings::kPaused, {.number = 1, .is_by_command = true});
  for (int i = 0; i < view.alarms_size(); ++i) {
    const MemberId member(i < view.alarm_members_size() ? view.alarm_members(i) : 0);
    health.alarms.push_back({.member = member, .name = view.alarms(i)});
  }
  if (view.runs_itself()) health.abilities_in_use.emplace(cluster::kAutopilot);
  for (const etcdserverpb::Member& listed : list.members()) {
    MemberHealth& member = health.members.emplace_back();
    member.id = MemberId(listed.id());
    member.name = listed.name();
    member.role = listed.islearner() ? cluster::Role::kLearner : cluster::Role::kVoter;
    member.peer_urls = {listed.peerurls().begin(), listed.peerurls().end()};
    member.client_urls = {listed.clienturls().begin(), listed.clienturls().end()};
    const auto report = std::ranges::find(view.members(), listed.id(), &kvorumpb::MemberReport::id);
    if (report != view.members().end()) AddReport(*report, member);
    if (member.id == health.local.id && member.report) health.local.report.profile = member.report->profile;
  }
  return health;
}

}  // namespace kvorum::health
