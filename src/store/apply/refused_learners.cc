#include "store/apply/refused_learners.h"

#include <algorithm>

#include "absl/strings/str_split.h"

namespace kvorum::apply {
namespace {

/// In the cluster bucket: each member's JSON on a line of its own.
constexpr std::string_view kRefusedLearnersKey = "kvorumRefusedLearners";
/// An installer repeats a refused addition many times, each time with a new ID.
constexpr size_t kMaxRefusedLearners = 32;

}  // namespace

void RefusedLearners::NoteRefusal(const raft::ConfChange& change) {
  if (backend_ == nullptr) return;
  absl::StatusOr<cluster::ChangeContext> context = cluster::ChangeContextFromJson(change.context.view());
  if (!context.ok() || context->member.id.value() != change.node_id.value()) return;
  cluster::Member* const known = Find(context->member.id);
  if (change.type == raft::ConfChangeType::kUpdateNode && known != nullptr) {
    known->peer_urls = std::move(context->member.peer_urls);
    return Save();
  }
  if (change.type != raft::ConfChangeType::kAddLearnerNode || known != nullptr) return;
  std::vector<cluster::Member>& all = learners();
  if (all.size() >= kMaxRefusedLearners) {
    // A learner that has published its name does exist.
    const auto unnamed = std::ranges::find(all, "", &cluster::Member::name);
    all.erase(unnamed == all.end() ? all.begin() : unnamed);
  }
  all.push_back(std::move(context->member));
  Save();
}

bool RefusedLearners::SetAttributes(MemberId id, const std::string& name,
                                    const std::vector<std::string>& client_urls) {
  cluster::Member* const learner = Find(id);
  if (learner == nullptr) return false;
  learner->name = name;
  learner->client_urls = client_urls;
  Save();
  return true;
}

raft::ConfChange RefusedLearners::Resolve(raft::ConfChange change, const cluster::Cluster& members) {
  const MemberId id(change.node_id.value());
  const cluster::Member* const learner = Find(id);
  if (learner == nullptr || change.type != raft::ConfChangeType::kAddNode || members.Find(id)) return change;
  // The learner stays in the list, because each start replays this entry for the v2 store.
  cluster::ChangeContext addition{.member = *learner};
  addition.member.role = cluster::Role::kVoter;
  change.context = Bytes::Copy(cluster::ToJson(addition));
  return change;
}

std::vector<cluster::Member>& RefusedLearners::learners() {
  if (learners_) return *learners_;
  std::vector<cluster::Member>& all = learners_.emplace();
  if (backend_ == nullptr) return all;
  const std::unique_ptr<backend::ReadView> view = backend_->NewReadView();
  const std::string text(
      view->Get(backend::Bucket::kCluster, kRefusedLearnersKey).value_or(std::nullopt).value_or(""));
  const std::vector<std::string> lines = absl::StrSplit(text, '\n', absl::SkipEmpty());
  for (const std::string& line : lines) {
    if (absl::StatusOr<cluster::Member> member = cluster::MemberFromJson(line); member.ok())
      all.push_back(*std::move(member));
  }
  return all;
}

cluster::Member* RefusedLearners::Find(MemberId id) {
  const auto found = std::ranges::find(learners(), id, &cluster::Member::id);
  return found == learners().end() ? nullptr : &*found;
}

void RefusedLearners::Save() {
  std::string text;
  for (const cluster::Member& learner : learners()) text += cluster::ToJson(learner) + "\n";
  backend_->Put(backend::Bucket::kCluster, kRefusedLearnersKey, Bytes::Copy(text));
}

}  // namespace kvorum::apply
