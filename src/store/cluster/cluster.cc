#include "store/cluster/cluster.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/check.h"
#include "base/status.h"
#include "boost/json/parse.hpp"
#include "fmt/format.h"
#include "store/cluster/members_json.h"
#include "store/cluster/missing_v2_keys.h"
#include "store/cluster/stored_settings.h"

namespace kvorum::cluster {
namespace {

using backend::Bucket;

constexpr std::string_view kVersionKey = "clusterVersion";
constexpr std::string_view kDowngradeKey = "downgrade";
constexpr std::string_view kAbilitiesKey = "kvorumAbilities";
constexpr std::string_view kRemovedValue = "removed";
constexpr std::string_view kReplacedValue = "replaced";

std::optional<uint64_t> ParseId(std::string_view text) {
  uint64_t id = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), id, 16);
  if (error != std::errc() || end != text.data() + text.size() || id == 0) return std::nullopt;
  return id;
}

absl::Status NotFound() { return absl::NotFoundError("membership: ID not found"); }
absl::Status Removed() { return absl::NotFoundError("membership: ID removed"); }
absl::Status MalformedChange() { return absl::InvalidArgumentError("membership: malformed change"); }

std::string DowngradeJson(const Downgrade& downgrade) {
  return fmt::format(R"({{"target-version":"{}","enabled":{}}})", downgrade.target_version,
                     downgrade.enabled);
}

absl::StatusOr<Downgrade> DowngradeFromJson(std::string_view text) {
  boost::system::error_code error;
  const boost::json::value value = boost::json::parse({text.data(), text.size()}, error);
  if (error || !value.is_object()) return absl::DataLossError("the downgrade record is not a JSON object");
  Downgrade downgrade;
  if (const auto* target = value.get_object().if_contains("target-version"); target && target->is_string()) {
    downgrade.target_version.assign(target->get_string().data(), target->get_string().size());
  }
  if (const auto* enabled = value.get_object().if_contains("enabled"); enabled && enabled->is_bool()) {
    downgrade.enabled = enabled->get_bool();
  }
  return downgrade;
}

}  // namespace

std::string IdText(uint64_t id) { return fmt::format("{:x}", id); }

bool AllHave(const std::vector<Member>& members, std::string_view ability) {
  const auto has = [ability](const Member& one) { return one.abilities.contains(ability); };
  return std::ranges::any_of(members, has) && std::ranges::all_of(members, [&](const Member& one) {
           return has(one) || (one.abilities.empty() && one.client_urls.empty());
         });
}

absl::Status Cluster::Load() {
  std::map<MemberId, Member> members;
  std::set<MemberId> removed;
  std::set<MemberId> replaced;
  absl::Status bad;
  const std::unique_ptr<backend::ReadView> view = backend_->NewReadView();
  KVORUM_RETURN_IF_ERROR(
      view->Scan(Bucket::kMembers, {}, {}, [&](std::string_view key, std::string_view value) {
        absl::StatusOr<Member> member = MemberFromJson(value);
        const std::optional<uint64_t> id = ParseId(key);
        if (!member.ok() || !id || member->id.value() != *id) {
          bad = absl::DataLossError(fmt::format("the record of member {} cannot be read", key));
          return false;
        }
        members[member->id] = *std::move(member);
        return true;
      }));
  KVORUM_RETURN_IF_ERROR(
      view->Scan(Bucket::kMembersRemoved, {}, {}, [&](std::string_view key, std::string_view value) {
        const std::optional<uint64_t> id = ParseId(key);
        if (!id) {
          bad = absl::DataLossError(fmt::format("the record of removed member {} cannot be read", key));
          return false;
        }
        removed.insert(MemberId(*id));
        if (value == kReplacedValue) replaced.insert(MemberId(*id));
        return true;
      }));
  KVORUM_RETURN_IF_ERROR(bad);
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string_view> version,
                          view->Get(Bucket::kCluster, kVersionKey));
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string_view> downgrade_json,
                          view->Get(Bucket::kCluster, kDowngradeKey));
  Downgrade downgrade;
  if (downgrade_json) {
    KVORUM_ASSIGN_OR_RETURN(downgrade, DowngradeFromJson(*downgrade_json));
  }
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string_view> abilities_json,
                          view->Get(Bucket::kCluster, kAbilitiesKey));
  AbilityState abilities;
  if (abilities_json) {
    KVORUM_ASSIGN_OR_RETURN(abilities, AbilityStateFromJson(*abilities_json));
  }
  // A release without abilities that ran on this database has left the record as it was, but not its own.
  for (const auto& [id, member] : members) abilities.in_use = Common(abilities.in_use, member.abilities);
  KVORUM_ASSIGN_OR_RETURN(settings::Settings settings, ReadSettings(*view, id_));
  // SetSettings has put the capability into each record, so an earlier release has seen a member give it up.
  const auto is_plain = [](const auto& one) {
    return !one.second.client_urls.empty() && !one.second.abilities.contains(kPeerEncryption);
  };
  if (settings.Number(settings::kPeerEncryption) != 0 && std::ranges::any_of(members, is_plain))
    settings.values.erase(std::string(settings::kPeerEncryption));
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string_view> history_text,
                          view->Get(Bucket::kCluster, kHistoryKey));
  const std::optional<identity::HistoryId> history =
      history_text ? identity::ParseHistoryId(*history_text) : identity::HistoryId();
  if (!history) return absl::DataLossError("the history ID cannot be read");
  KVORUM_ASSIGN_OR_RETURN(const auto missing_v2_keys, view->Get(Bucket::kCluster, kMissingV2Key));

  absl::MutexLock lock(&mutex_);
  lacks_v2_keys_.store(missing_v2_keys == kV2KeysWithheld);
  awaits_raise_.store(abilities.in_use.contains(kRaiseByTerm));
  is_paused_.store(settings.Number(settings::kPaused) != 0);
  settings_ = std::move(settings);
  history_ = *history;
  replaced_ = std::move(replaced);
  abilities_ = std::move(abilities);
  members_ = std::move(members);
  RefreshLocal();
  removed_ = std::move(removed);
  version_ = version.value_or(std::string_view());
  NoteVersionChange();
  downgrade_ = std::move(downgrade);
  return absl::OkStatus();
}

void Cluster::Store(const Member& member) {
  backend_->Put(Bucket::kMembers, IdText(member.id.value()), Bytes::Copy(ToJson(member)));
}

void Cluster::AddMember(const Member& member, Persist persist) {
  KVORUM_CHECK(member.id != MemberId(0));
  Member sorted = member;
  std::sort(sorted.peer_urls.begin(), sorted.peer_urls.end());
  if (persist == Persist::kYes) Store(sorted);
  absl::MutexLock lock(&mutex_);
  members_[member.id] = std::move(sorted);
  RefreshLocal();
}

void Cluster::RefreshLocal() {
  const auto local = members_.find(local_);
  local_role_.store(local != members_.end() ? local->second.role : Role::kVoter, std::memory_order_release);
  changes_.fetch_add(1, std::memory_order_release);
}

void Cluster::NoteVersionChange() {
  version_changes_.fetch_add(1, std::memory_order_release);
  changes_.fetch_add(1, std::memory_order_release);
}

void Cluster::RemoveMember(MemberId id, Persist persist, Removal removal) {
  if (persist == Persist::kYes) {
    backend_->Delete(Bucket::kMembers, IdText(id.value()));
    backend_->Put(Bucket::kMembersRemoved, IdText(id.value()),
                  Bytes::Copy(removal == Removal::kReplaced ? kReplacedValue : kRemovedValue));
  }
  absl::MutexLock lock(&mutex_);
  members_.erase(id);
  RefreshLocal();
  removed_.insert(id);
  if (removal == Removal::kReplaced) replaced_.insert(id);
}

Cluster::Effect Cluster::Change(const raft::ConfChangeSingle& change, const Member& context,
                                Persist persist) {
  using enum raft::ConfChangeType;
  const MemberId id(change.node_id.value());
  const std::optional<Member> known = Find(id);
  const bool is_described = context.id == id;
  if (change.type == kRemoveNode && known) {
    RemoveMember(id, persist, is_described ? Removal::kReplaced : Removal::kForGood);
    return Effect::kRemoved;
  }
  if (change.type == kUpdateNode && known && is_described) {
    UpdatePeerUrls(id, context.peer_urls, persist);
    return Effect::kChanged;
  }
  if (id == MemberId(0) || change.type == kRemoveNode || change.type == kUpdateNode) return Effect::kNone;
  Member member = known.value_or(is_described ? context : Member{.id = id});
  member.role = change.type == kAddLearnerNode ? Role::kLearner : Role::kVoter;
  AddMember(member, persist);
  return known ? Effect::kChanged : Effect::kAdded;
}

void Cluster::UpdatePeerUrls(MemberId id, std::vector<std::string> peer_urls, Persist persist) {
  std::sort(peer_urls.begin(), peer_urls.end());
  std::optional<Member> member = Find(id);
  KVORUM_CHECK(member, "member {:x} is unknown", id.value());
  member->peer_urls = std::move(peer_urls);
  AddMember(*member, persist);
}

void Cluster::Promote(MemberId id, Persist persist) {
  std::optional<Member> member = Find(id);
  KVORUM_CHECK(member, "member {:x} is unknown", id.value());
  member->role = Role::kVoter;
  AddMember(*member, persist);
}

void Cluster::UpdateAttributes(MemberId id, std::string name, std::vector<std::string> client_urls,
                               Persist persist, bool is_kvorum) {
  if (IsRemoved(id)) return;
  std::optional<Member> member = Find(id);
  KVORUM_CHECK(member, "member {:x} is unknown", id.value());
  member->name = std::move(name);
  member->client_urls = std::move(client_urls);
  member->is_kvorum = is_kvorum;
  AddMember(*member, persist);
}

void Cluster::Announce(MemberId id, Abilities abilities, uint64_t index) {
  std::optional<Member> member = Find(id);
  KVORUM_CHECK(member, "member {:x} is unknown", id.value());
  StoreAbilities({.in_use = Common(abilities_in_use(), abilities), .announced_at = index});
  member->abilities = std::move(abilities);
  AddMember(*member, Persist::kYes);
}

void Cluster::UseAbilities(const Abilities& abilities, uint64_t found_at) {
  AbilityState state;
  {
    absl::ReaderMutexLock lock(&mutex_);
    state = abilities_;
  }
  if (state.announced_at > found_at) return;
  for (Member& member : members()) {
    member.abilities.insert(abilities.begin(), abilities.end());
    AddMember(member, Persist::kYes);
  }
  state.in_use.insert(abilities.begin(), abilities.end());
  StoreAbilities(std::move(state));
}

void Cluster::EndRaise() {
  for (Member& member : members()) {
    member.abilities.clear();  // no member has announced any since the restore
    AddMember(member, Persist::kYes);
  }
  StoreAbilities({});
}

void Cluster::StoreAbilities(AbilityState state) {
  awaits_raise_.store(state.in_use.contains(kRaiseByTerm));
  backend_->Put(Bucket::kCluster, kAbilitiesKey, Bytes::Copy(ToJson(state)));
  absl::MutexLock lock(&mutex_);
  abilities_ = std::move(state);
}

void Cluster::SetVersion(std::string version, Persist persist) {
  if (persist == Persist::kYes) backend_->Put(Bucket::kCluster, kVersionKey, Bytes::Copy(version));
  absl::MutexLock lock(&mutex_);
  version_ = std::move(version);
  NoteVersionChange();
}

void Cluster::SetSettings(settings::Settings settings) {
  WriteSettings(*backend_, id_, settings);
  // A member that ran etcd has skipped what the others published then. Startup reads these records.
  if (settings.Number(settings::kPeerEncryption) != 0) {
    for (Member& member : members()) {
      if (!member.client_urls.empty() && member.abilities.emplace(kPeerEncryption).second)
        AddMember(member, Persist::kYes);
    }
  }
  absl::MutexLock lock(&mutex_);
  is_paused_.store(settings.Number(settings::kPaused) != 0);
  settings_ = std::move(settings);
}

settings::Settings Cluster::settings() const {
  absl::ReaderMutexLock lock(&mutex_);
  return settings_;
}

void Cluster::SetHistory(identity::HistoryId history) {
  backend_->Put(Bucket::kCluster, kHistoryKey, Bytes::Copy(identity::Encode(history)));
  absl::MutexLock lock(&mutex_);
  history_ = std::move(history);
}

void Cluster::SetDowngrade(Downgrade downgrade, Persist persist) {
  if (persist == Persist::kYes) {
    backend_->Put(Bucket::kCluster, kDowngradeKey, Bytes::Copy(DowngradeJson(downgrade)));
  }
  absl::MutexLock lock(&mutex_);
  downgrade_ = std::move(downgrade);
}

void Cluster::Restore(const Roster& roster) {
  for (const MemberId id : roster.removed) {
    if (!IsRemoved(id) || Find(id)) RemoveMember(id, Persist::kYes);
  }
  std::set<MemberId> listed;
  for (Member member : roster.members) {
    // What a forced new cluster wrote at the same position stays: who is removed does not come back, and a
    // promotion is not taken back.
    if (IsRemoved(member.id)) continue;
    const std::optional<Member> known = Find(member.id);
    if (known && known->votes()) member.role = Role::kVoter;
    // The v2 store does not say what kind a member is of, nor its name before it has started.
    if (known && member.name.empty()) member.name = known->name;
    if (known && known->name == member.name) {
      member.is_kvorum = known->is_kvorum;
      member.abilities = known->abilities;
    }
    listed.insert(member.id);
    if (known != member) AddMember(member, Persist::kYes);
  }
  for (const Member& member : members()) {
    if (listed.contains(member.id)) continue;
    backend_->Delete(Bucket::kMembers, IdText(member.id.value()));
    absl::MutexLock lock(&mutex_);
    members_.erase(member.id);
    RefreshLocal();
  }
  if (!roster.version.empty() && roster.version != version()) SetVersion(roster.version, Persist::kYes);
}

bool Cluster::UrlTaken(const Member& by, MemberId except) const {
  for (const auto& [id, member] : members_) {
    if (id == except) continue;
    for (const std::string& url : by.peer_urls) {
      if (std::find(member.peer_urls.begin(), member.peer_urls.end(), url) != member.peer_urls.end()) {
        return true;
      }
    }
  }
  return false;
}

absl::Status Cluster::Validate(const raft::ConfChange& change) const {
  absl::ReaderMutexLock lock(&mutex_);
  const MemberId id(change.node_id.value());
  if (removed_.contains(id)) return Removed();
  if (change.type == raft::ConfChangeType::kRemoveNode) {
    return members_.contains(id) ? absl::OkStatus() : NotFound();
  }
  if (id == MemberId(0)) return MalformedChange();
  return ValidateContext(change);
}

absl::Status Cluster::Validate(const raft::ConfChangeV2& change) const {
  absl::ReaderMutexLock lock(&mutex_);
  for (const raft::ConfChangeSingle& one : change.changes) {
    const bool removes = one.type == raft::ConfChangeType::kRemoveNode;
    if (!removes && removed_.contains(MemberId(one.node_id.value()))) return Removed();
  }
  return absl::OkStatus();
}

absl::Status Cluster::ValidateContext(const raft::ConfChange& change) const {
  using raft::ConfChangeType;
  const MemberId id(change.node_id.value());
  const absl::StatusOr<ChangeContext> parsed = ChangeContextFromJson(change.context.view());
  if (!parsed.ok() || parsed->member.id != id) return MalformedChange();
  const ChangeContext& context = *parsed;
  const auto found = members_.find(id);
  if (change.type == ConfChangeType::kUpdateNode) {
    if (found == members_.end()) return NotFound();
    return UrlTaken(context.member, id) ? absl::FailedPreconditionError("membership: peerURL exists")
                                        : absl::OkStatus();
  }
  if (context.is_promote) {
    if (change.type != ConfChangeType::kAddNode) return MalformedChange();
    if (found == members_.end()) return NotFound();
    return found->second.role == Role::kLearner
               ? absl::OkStatus()
               : absl::FailedPreconditionError("membership: can only promote a learner member");
  }
  if (found != members_.end()) return absl::FailedPreconditionError("membership: ID exists");
  if (UrlTaken(context.member, MemberId(0))) {
    return absl::FailedPreconditionError("membership: peerURL exists");
  }
  // A member gets its ID from the member list, so the other members have accepted its addition.
  if (change.type != ConfChangeType::kAddLearnerNode || id == local_) return absl::OkStatus();
  const auto learners = std::count_if(members_.begin(), members_.end(),
                                      [](const auto& m) { return m.second.role == Role::kLearner; });
  return static_cast<size_t>(learners) < max_learners_
             ? absl::OkStatus()
             : absl::FailedPreconditionError("membership: too many learner members in cluster");
}

std::vector<Member> Cluster::members() const {
  absl::ReaderMutexLock lock(&mutex_);
  std::vector<Member> out;
  out.reserve(members_.size());
  for (const auto& [id, member] : members_) out.push_back(member);
  return out;
}

std::optional<Member> Cluster::Find(MemberId id) const {
  absl::ReaderMutexLock lock(&mutex_);
  const auto it = members_.find(id);
  if (it == members_.end()) return std::nullopt;
  return it->second;
}

bool Cluster::IsRemoved(MemberId id) const {
  absl::ReaderMutexLock lock(&mutex_);
  return removed_.contains(id);
}

bool Cluster::IsReplaced(MemberId id) const {
  absl::ReaderMutexLock lock(&mutex_);
  return replaced_.contains(id);
}

std::string Cluster::version() const {
  absl::ReaderMutexLock lock(&mutex_);
  return version_;
}

Downgrade Cluster::downgrade() const {
  absl::ReaderMutexLock lock(&mutex_);
  return downgrade_;
}

Abilities Cluster::abilities_in_use() const {
  absl::ReaderMutexLock lock(&mutex_);
  return abilities_.in_use;
}

identity::HistoryId Cluster::history() const {
  absl::ReaderMutexLock lock(&mutex_);
  return history_;
}

std::set<MemberId> Cluster::removed() const {
  absl::ReaderMutexLock lock(&mutex_);
  return removed_;
}

raft::ConfState Cluster::conf_state() const {
  absl::ReaderMutexLock lock(&mutex_);
  raft::ConfState state;
  for (const auto& [id, member] : members_) {
    (member.role == Role::kLearner ? state.learners : state.voters).push_back(raft::NodeId(id.value()));
  }
  return state;
}

}  // namespace kvorum::cluster
