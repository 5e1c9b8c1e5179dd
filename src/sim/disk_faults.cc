#include "sim/disk_faults.h"

#include <algorithm>
#include <utility>

namespace kvorum::sim {

namespace {

constexpr Instant kSecond = 1'000'000'000;

}  // namespace

void DiskFaults::FailSync() {
  Node& node = stage_.Any();
  stage_.Say("the next sync of {} fails", node.name());
  node.disk().env().FailNth(testing::FaultEnv::Op::kSync, 0,
                            absl::InternalError("fdatasync: input/output error"));
}

void DiskFaults::Fill() {
  Node& node = stage_.Any();
  if (node.disk().env().full()) return;
  stage_.Say("the disk of {} is full", node.name());
  node.disk().env().SetFull(true);
  scheduler_.After(scheduler_.Between(0, 6 * kSecond), [this, &node] {
    stage_.Say("the disk of {} has room", node.name());
    node.disk().env().SetFull(false);
  });
}

void DiskFaults::Lose() {
  do {
    Node& node = stage_.Any();
    if (admin_.MayBreak(node)) stage_.LoseDisk(node);
  } while (random_.OneIn(1, 3));
}

void DiskFaults::Flip() {
  Node& node = stage_.Any();
  if (!admin_.MayBreak(node)) return;
  stage_.HarmMember(node, [&] { stage_.Say("bits flip on {}: {}", node.name(), node.disk().Flip()); });
}

void DiskFaults::DamageValue() {
  Node& node = stage_.Any();
  if (!node.up() || !admin_.MayBreak(node)) return;
  stage_.Say("the next value that {} reads for an entry is damaged", node.name());
  stage_.NoteSick(node);
  node.DamageNextValue(true);
}

void DiskFaults::Rot() {
  Node& node = stage_.Any();
  if (!node.up() || !admin_.MayBreak(node)) return;
  stage_.Say("a record of {} is damaged", node.name());
  stage_.NoteSick(node);
  node.RotRecord();
}

bool DiskFaults::AllHaveSeen(const Node& node, uint64_t index) const {
  return std::ranges::all_of(stage_.present(), [&](Node* other) {
    return other == &node || (!stage_.IsSuspect(*other) && other->SavedAckedIndexOf(node.id()) > index);
  });
}

void DiskFaults::Empty() {
  Node& node = stage_.Any();
  if (!admin_.MayBreak(node) || !AllHaveSeen(node, 0)) return;
  stage_.HarmMember(node, [&] {
    stage_.Say("{} comes back with an empty disk", node.name());
    node.Wipe();
    node.JoinAgain();
  });
}

void DiskFaults::SetBack() {
  Node& node = stage_.Any();
  if (node.is_sick()) return;
  auto image = std::make_shared<Node::Image>(node.TakeImage());
  scheduler_.After(scheduler_.Between(4 * kSecond, 12 * kSecond), [this, &node, image] {
    const bool owed = admin_.MayBreak(node) &&
                      admin_.voters_changed_at() <= image->database->applied().index &&
                      AllHaveSeen(node, image->last_index);
    if (!owed) return;
    stage_.HarmMember(node, [&] {
      stage_.Say("{} gets its disk of index {} back", node.name(), image->last_index);
      node.PutImage(std::move(*image));
    });
  });
}

void DiskFaults::Hang() {
  if (hanging_ != nullptr) return EndHang();
  Node& node = stage_.Any();
  if (!node.up() || !admin_.MayBreak(node)) return;
  hanging_ = &node;
  hanging_since_ = scheduler_.now();
  const bool disk = random_.OneIn(2, 3);
  stage_.Say("the {} of {} hangs", disk ? "disk" : "apply thread", node.name());
  disk ? node.disk().Hang(true) : node.HangApply(true);
}

void DiskFaults::EndHang() {
  Node* const node = std::exchange(hanging_, nullptr);
  if (node == nullptr) return;
  stage_.Say("{} hangs no longer", node->name());
  node->disk().Hang(false);
  if (node->up()) node->HangApply(false);
}

void DiskFaults::SetBackDatabase() {
  Node& node = stage_.Any();
  if (node.IsJoining()) return;
  auto copy = std::make_shared<std::unique_ptr<backend::MemoryBackend>>(node.CopyDatabase());
  scheduler_.After(scheduler_.Between(0, 8 * kSecond), [this, &node, copy] {
    if (!admin_.MayBreak(node)) return;
    stage_.HarmMember(node, [&] {
      stage_.Say("{} gets its database of index {} back", node.name(), (*copy)->applied().index);
      node.PutDatabase(std::move(*copy));
    });
  });
}

void DiskFaults::LoseLog() {
  Node& node = stage_.Any();
  // With nothing in the database either it is a new machine, which is Lose.
  if (!admin_.MayBreak(node) || node.CopyDatabase()->applied().index == 0) return;
  stage_.HarmFiles(node, [&] {
    stage_.Say("{} loses its log", node.name());
    node.disk().LoseLog();
  });
  scheduler_.After(6 * kSecond, [this, &node] {
    if (!node.up() || node.running()->condition().repair.count > 0) return;
    stage_.violations().push_back(fmt::format("{} started without its log", node.name()));
  });
}

void DiskFaults::End() {
  EndHang();
  for (Node* node : stage_.present()) {
    if (node->up()) node->DamageNextValue(false);
    node->disk().env().ClearFaults();
    node->disk().env().SetFull(false);
    node->disk().manner().stall_one_in = 0;
  }
}

}  // namespace kvorum::sim
