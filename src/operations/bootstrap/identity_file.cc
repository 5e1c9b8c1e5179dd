#include "operations/bootstrap/identity_file.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "base/crc32c.h"
#include "base/file_state.h"
#include "base/status.h"
#include "base/wire.h"
#include "consensus/replication/errors.h"
#include "operations/bootstrap/set_aside.h"
#include "proto/record.pb.h"

namespace kvorum::bootstrap {
namespace {

enum FileField : uint8_t { kChecksum = 1, kData };

std::string Seal(std::string_view data) {
  std::string content;
  wire::AppendUint(content, kChecksum, Crc32c(0, data));
  wire::AppendBytes(content, kData, data);
  return content;
}

std::optional<std::string> Unseal(std::string_view content) {
  wire::Reader reader(content);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == kData && Seal(field.bytes) == content) return std::string(field.bytes);
  }
  return std::nullopt;
}

template <typename Message>
std::optional<Message> Parse(std::string_view content) {
  const std::optional<std::string> data = Unseal(content);
  Message message;
  return data && message.ParseFromString(*data) ? std::optional(message) : std::nullopt;
}

/// Returns nothing if the file is missing, and an empty string if two reads fail.
absl::StatusOr<std::optional<std::string>> ReadSmallFile(Env& env, const std::string& path) {
  absl::StatusOr<std::string> content = env.ReadFile(path);
  if (Classify(content.status()) == FileState::kUnreadable) content = env.ReadFile(path);
  if (Classify(content.status()) == FileState::kUnreadable) return std::string();
  if (Classify(content.status()) == FileState::kAbsent) return std::nullopt;
  KVORUM_RETURN_IF_ERROR(content.status());
  return *std::move(content);
}

absl::Status Replace(Env& env, const std::string& path, std::string_view content) {
  KVORUM_ASSIGN_OR_RETURN(const auto file, env.OpenForWriting(path + ".tmp", Env::Create::kTruncate));
  KVORUM_RETURN_IF_ERROR(file->Append(content));
  KVORUM_RETURN_IF_ERROR(file->Sync());
  KVORUM_RETURN_IF_ERROR(env.Rename(path + ".tmp", path));
  return env.SyncDirectory(ParentDirectory(path));
}

void Encode(const Peers& peers, kvorumpb::RecordedPeers& out) {
  for (const auto& [id, peer] : peers.others) {
    kvorumpb::RecordedPeers::Peer& message = *out.add_others();
    message.set_id(id.value());
    message.mutable_urls()->Add(peer.urls.begin(), peer.urls.end());
    message.set_votes(peer.votes);
    message.set_acked_index(peer.acked_index);
    message.set_repairs(peer.repairs);
    message.set_has_force_flag(peer.has_force_flag);
  }
  out.mutable_own_urls()->Add(peers.own_urls.begin(), peers.own_urls.end());
  out.set_compresses(peers.compresses);
  out.set_has_v2_keys(peers.has_v2_keys);
  out.set_only_voter_since(peers.only_voter_since);
  out.set_removed_members(peers.removed_members);
  out.set_applied_index(peers.applied_index);
}

Peers Decode(const kvorumpb::RecordedPeers& in) {
  Peers peers{.own_urls = {in.own_urls().begin(), in.own_urls().end()},
              .compresses = in.compresses(),
              .has_v2_keys = in.has_v2_keys(),
              .only_voter_since = in.only_voter_since(),
              .removed_members = in.removed_members(),
              .applied_index = in.applied_index()};
  for (const kvorumpb::RecordedPeers::Peer& message : in.others()) {
    peers.others[MemberId(message.id())] = {.urls = {message.urls().begin(), message.urls().end()},
                                            .votes = message.votes(),
                                            .acked_index = message.acked_index(),
                                            .repairs = message.repairs(),
                                            .has_force_flag = message.has_force_flag()};
  }
  return peers;
}

void Encode(const Repair& repair, kvorumpb::RecordedRepair& out) {
  out.set_stage(static_cast<uint32_t>(repair.stage));
  out.set_cause(static_cast<uint32_t>(repair.cause));
  out.set_evidence(static_cast<uint32_t>(repair.evidence));
  out.set_count(repair.last.count);
  out.set_unix_seconds(static_cast<uint64_t>(repair.last.time.time_since_epoch() / std::chrono::seconds(1)));
  out.set_reason(repair.last.reason);
  out.set_interrupts(repair.interrupts);
  out.set_is_guess(repair.is_guess);
  out.set_is_mismatch(repair.is_mismatch);
  out.set_term(repair.term.value());
  out.set_min_log_end_term(repair.min_log_end.term.value());
  out.set_min_log_end_index(repair.min_log_end.index.value());
  out.set_erases(repair.erases);
}

std::optional<Repair> Decode(const kvorumpb::RecordedRepair& in) {
  constexpr uint64_t kLastSecond = INT64_MAX / 1'000'000'000;  // the limit of WallTime
  if (in.stage() > static_cast<uint32_t>(Repair::Stage::kDone) ||
      in.evidence() > static_cast<uint32_t>(Repair::Evidence::kStale))
    return std::nullopt;
  // Release 0.2 records this evidence only in the text of the reason.
  const bool is_forgotten =
      in.evidence() == 0 && in.reason().starts_with(std::string(replication::kForgottenPrefix));
  return Repair{
      .stage = static_cast<Repair::Stage>(in.stage()),
      .cause = in.cause() == 0 ? Repair::Cause::kDatabase : Repair::Cause::kLog,
      .evidence = is_forgotten ? Repair::Evidence::kStale : static_cast<Repair::Evidence>(in.evidence()),
      .last = {.count = in.count(),
               .time = WallTime(std::chrono::seconds(std::min(in.unix_seconds(), kLastSecond))),
               .reason = in.reason()},
      .interrupts = in.interrupts(),
      .is_guess = in.is_guess(),
      .is_mismatch = in.is_mismatch(),
      .term = raft::Term(in.term()),
      .min_log_end = {.term = raft::Term(in.min_log_end_term()),
                      .index = raft::Index(in.min_log_end_index())},
      .erases = in.erases()};
}

/// The bounds of a repair may have been lost with the file, so another repair is needed.
Repair GuessedRepair(const std::string& path) {
  return {.stage = Repair::Stage::kDetected,
          .last = {.reason = path + " is corrupt"},
          .interrupts = true,
          .is_guess = true};
}

/// A side file names its member. The identity file may be older, because release 0.2 wrote that file only
/// with --join.
void TakeOwner(uint64_t id, uint64_t cluster, IdentityRecord& record) {
  if (record.stage == IdentityRecord::Stage::kEmpty || record.id != MemberId(id) ||
      record.cluster != ClusterId(cluster))
    record = {.stage = IdentityRecord::Stage::kMember, .id = MemberId(id), .cluster = ClusterId(cluster)};
}

}  // namespace

std::string EncodeIdentity(const IdentityRecord& record) {
  kvorumpb::Record out;
  const auto stage = static_cast<uint32_t>(record.stage);
  record.peer_urls.empty() ? out.set_stage_without_join(stage) : out.set_stage(stage);
  out.set_id(record.id.value());
  out.set_cluster(record.cluster.value());
  if (!record.history.empty()) out.set_history(identity::Encode(record.history));
  out.mutable_ancestors()->Add(record.ancestors.begin(), record.ancestors.end());
  out.set_is_forcing(record.is_forcing);
  out.set_spends_force_flag(record.spends_force_flag);
  out.set_token(record.token);
  out.set_requires_tls(record.requires_tls);
  out.mutable_peer_urls()->Add(record.peer_urls.begin(), record.peer_urls.end());
  out.set_proposal(record.proposal.value());
  for (const cluster::Member& member : record.initial_members) out.add_first_members(cluster::ToJson(member));
  out.set_owes_restore(record.is_restore_pending);
  if (record.peers) Encode(*record.peers, *out.mutable_peers());
  if (record.repair != Repair()) Encode(record.repair, *out.mutable_repair());
  out.set_copied_at(record.copied_at);
  out.set_yielded_to(record.yielded_to.value());
  out.set_yielded_to_url(record.yielded_to_url);
  out.set_is_forced_out(record.is_forced_out);
  out.mutable_served_beside()->Add(record.served_beside.begin(), record.served_beside.end());
  for (const health::RevisionAge& sample : record.revision_ages) {
    kvorumpb::Record::RevisionAge& added = *out.add_revision_ages();
    added.set_revision(sample.revision);
    added.set_nanoseconds(sample.age.count());
  }
  return Seal(out.SerializeAsString());
}

std::optional<IdentityRecord> DecodeIdentity(std::string_view content) {
  const std::optional<kvorumpb::Record> in = Parse<kvorumpb::Record>(content);
  if (!in) return std::nullopt;
  const uint32_t stage = std::max(in->stage(), in->stage_without_join());
  const std::optional<Repair> repair = in->has_repair() ? Decode(in->repair()) : Repair();
  if (stage > static_cast<uint32_t>(IdentityRecord::Stage::kLeaving) || !repair) return std::nullopt;
  IdentityRecord record{.stage = static_cast<IdentityRecord::Stage>(stage),
                        .id = MemberId(in->id()),
                        .cluster = ClusterId(in->cluster()),
                        .history = identity::ParseHistoryId(in->history()).value_or(identity::HistoryId()),
                        .ancestors = {in->ancestors().begin(), in->ancestors().end()},
                        .is_forcing = in->is_forcing(),
                        .spends_force_flag = in->spends_force_flag(),
                        .token = in->token(),
                        .requires_tls = in->requires_tls(),
                        .peer_urls = {in->peer_urls().begin(), in->peer_urls().end()},
                        .proposal = ClusterId(in->proposal()),
                        .is_restore_pending = in->owes_restore(),
                        .repair = *repair,
                        .copied_at = in->copied_at(),
                        .yielded_to = MemberId(in->yielded_to()),
                        .yielded_to_url = in->yielded_to_url(),
                        .is_forced_out = in->is_forced_out(),
                        .served_beside = {in->served_beside().begin(), in->served_beside().end()}};
  for (const kvorumpb::Record::RevisionAge& sample : in->revision_ages())
    record.revision_ages.push_back({sample.revision(), std::chrono::nanoseconds(sample.nanoseconds())});
  if (in->has_peers()) record.peers = Decode(in->peers());
  for (const std::string& json : in->first_members()) {
    record.initial_members.push_back(cluster::MemberFromJson(json).value_or(cluster::Member()));
    if (record.initial_members.back().id == MemberId(0)) return std::nullopt;
  }
  return record;
}

IdentityFile::IdentityFile(const Options& options, const std::string& member_dir)
    : env_(*options.wal.env),
      layout_(LayoutOf(options.data_dir, options.wal_dir, member_dir)),
      path_(layout_.member_dir + "/identity"),
      on_change_(options.on_record) {}

absl::StatusOr<std::shared_ptr<IdentityFile>> IdentityFile::Open(const Options& options,
                                                                 const std::string& member_dir) {
  auto file = std::make_shared<IdentityFile>(options, member_dir);
  KVORUM_RETURN_IF_ERROR(file->Load());
  return file;
}

absl::Status IdentityFile::Load() {
  const absl::MutexLock lock(&mutex_);
  KVORUM_ASSIGN_OR_RETURN(const auto content, ReadSmallFile(env_, path_));
  const std::optional<IdentityRecord> record = content ? DecodeIdentity(*content) : IdentityRecord();
  record_ = record.value_or(IdentityRecord());
  KVORUM_RETURN_IF_ERROR(LoadSideFiles(record_));
  if (!record && !has_side_files_) {
    has_lost_peers_ = true;
    record_.copied_at = 1;
    KVORUM_ASSIGN_OR_RETURN(const bool was_repaired, HasAside(env_, layout_));
    if (was_repaired) record_.repair = GuessedRepair(path_);
  }
  if (on_change_) on_change_(record_);
  return absl::OkStatus();
}

absl::Status IdentityFile::LoadSideFiles(IdentityRecord& record) {
  KVORUM_ASSIGN_OR_RETURN(const auto peers, ReadSmallFile(env_, layout_.member_dir + "/peers"));
  KVORUM_ASSIGN_OR_RETURN(const auto repair, ReadSmallFile(env_, layout_.member_dir + "/repair"));
  KVORUM_ASSIGN_OR_RETURN(const auto copy, ReadSmallFile(env_, layout_.member_dir + "/copy"));
  has_side_files_ = peers || repair || copy;
  if (peers) {
    const auto in = Parse<kvorumpb::RecordedPeers>(*peers);
    has_lost_peers_ = !in;
    if (in) TakeOwner(in->id(), in->cluster(), record);
    if (in) record.peers = Decode(*in);
  }
  if (repair) {
    const auto in = Parse<kvorumpb::RecordedRepair>(*repair);
    const Repair read =
        (in ? Decode(*in) : std::nullopt).value_or(GuessedRepair(layout_.member_dir + "/repair"));
    if (read.is_under_way()) TakeOwner(in->id(), in->cluster(), record);
    if (read.stage != Repair::Stage::kDone || in->id() == record.id.value()) record.repair = read;
  }
  if (copy && !absl::SimpleAtoi(Unseal(*copy).value_or(""), &record.copied_at)) record.copied_at = 1;
  return absl::OkStatus();
}

IdentityRecord IdentityFile::Get() const {
  const absl::MutexLock lock(&mutex_);
  return record_;
}

absl::Status IdentityFile::Update(absl::FunctionRef<void(IdentityRecord&)> change) {
  const absl::MutexLock lock(&mutex_);
  const IdentityRecord before = record_;
  change(record_);
  CheckStep(before, record_);
  const std::string content = EncodeIdentity(record_);
  if (on_change_) on_change_(record_);
  if (!is_saved_ || env_.ReadFile(path_).value_or("") != content) {
    const absl::Status written = Replace(env_, path_, content);
    is_saved_ = written.ok();
    KVORUM_RETURN_IF_ERROR(written);
  }
  if (!has_side_files_) return absl::OkStatus();
  for (const char* name : {"/peers", "/repair", "/copy"}) {
    if (const absl::Status removed = env_.RemoveFile(layout_.member_dir + name); !absl::IsNotFound(removed))
      KVORUM_RETURN_IF_ERROR(removed);
  }
  KVORUM_RETURN_IF_ERROR(env_.SyncDirectory(layout_.member_dir));
  has_side_files_ = false;
  return absl::OkStatus();
}

absl::StatusOr<std::string> ReadSealedFile(Env& env, const std::string& path) {
  KVORUM_ASSIGN_OR_RETURN(const std::string content, env.ReadFile(path));
  std::optional<std::string> data = Unseal(content);
  if (!data) return absl::DataLossError("the checksum does not match");
  return *std::move(data);
}

absl::Status WriteSealedFile(Env& env, const std::string& path, std::string_view data) {
  return Replace(env, path, Seal(data));
}

absl::StatusOr<std::string> ReadOrigin(Env& env, const std::string& member_dir) {
  KVORUM_ASSIGN_OR_RETURN(const auto content, ReadSmallFile(env, member_dir + "/origin"));
  return Unseal(content.value_or("")).value_or("");
}

absl::Status WriteOrigin(Env& env, const std::string& member_dir, std::string_view origin) {
  return Replace(env, member_dir + "/origin", Seal(origin));
}

}  // namespace kvorum::bootstrap
