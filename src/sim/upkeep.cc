#include "sim/upkeep.h"

#include <utility>

#include "base/check.h"
#include "store/mvcc/store.h"

namespace kvorum::sim {

namespace {

constexpr Instant kSecond = 1'000'000'000;

}  // namespace

void Upkeep::TakeSnapshot() {
  Node& node = stage_.Any();
  if (!node.published()) return;
  stage_.Say("a snapshot is taken of {}", node.name());
  node.member()->database().Read(/*with_v2_keys=*/false, [this, id = node.id()](
                                                             absl::StatusOr<member::DatabaseView> view) {
    if (!view.ok()) return;
    // It is on its way for as long as a slow client takes.
    auto held = std::make_shared<member::DatabaseView>(*std::move(view));
    scheduler_.After(scheduler_.Between(0, 2 * kSecond), [this, id, held] { Restore(id, std::move(*held)); });
  });
}

void Upkeep::Restore(MemberId of, member::DatabaseView view) {
  const std::unique_ptr<backend::MemoryBackend> database = backend::MemoryBackend::Create();
  bool is_whole = false;
  database->Replace(std::move(view.view), view.position,
                    [&is_whole](const absl::Status& status) { is_whole = status.ok(); });
  if (!is_whole) return;  // the member is damaged
  const absl::StatusOr<std::unique_ptr<mvcc::Store>> store = mvcc::Store::Open({.backend = database.get()});
  if (!store.ok()) {
    stage_.violations().push_back(
        fmt::format("a snapshot of {:x} cannot be restored: {}", of.value(), store.status().ToString()));
    return;
  }
  const int64_t revision = (*store)->current_revision();
  NoteHash(of, (*store)->Hash(revision));
  for (Node* node : stage_.present()) {
    if (!node->published()) continue;
    node->member()->database().HashKv(
        revision,
        [this, id = node->id()](const absl::StatusOr<mvcc::HashResult>& hash) { NoteHash(id, hash); });
  }
}

void Upkeep::NoteHash(MemberId of, const absl::StatusOr<mvcc::HashResult>& hash) {
  if (!hash.ok()) return;  // compacted meanwhile, or not there yet
  stage_.history().hashes.push_back({.member = of,
                                     .revision = hash->revision,
                                     .compact_revision = hash->compact_revision,
                                     .hash = hash->hash});
}

void Upkeep::Inspect() {
  Node& node = stage_.Any();
  if (!node.ready()) return;
  member::Member& member = *node.member();
  member.database().Hash([this, name = node.name()](const absl::StatusOr<uint32_t>& hash) {
    if (!hash.ok() && !absl::IsDataLoss(hash.status()))
      stage_.violations().push_back(fmt::format("{} has no hash: {}", name, hash.status().ToString()));
  });
  const std::vector<LeaseId> leases = member.lessor().List();
  if (leases.empty()) return;
  const absl::StatusOr<lease::LeaseView> known =
      member.lessor().Get(leases[scheduler_.chance().Below(leases.size())], false);
  if (!known.ok()) return;
  member.leases().TimeToLive(
      known->id, true, [this, known = *known](const absl::StatusOr<lease::LeaseView>& told) {
        if (!told.ok() || (told->id == known.id && told->granted_ttl_seconds == known.granted_ttl_seconds))
          return;
        stage_.violations().push_back(fmt::format("lease {:x} was granted for {} s, but the leader says {} s",
                                                  known.id, known.granted_ttl_seconds,
                                                  told->granted_ttl_seconds));
      });
}

void Upkeep::Defragment() {
  Node& node = stage_.Any();
  if (!node.published()) return;
  stage_.Say("{} is defragmented", node.name());
  node.member()->database().Defragment([](const absl::Status&) {});
}

}  // namespace kvorum::sim
