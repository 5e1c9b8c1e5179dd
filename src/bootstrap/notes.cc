#include "bootstrap/notes.h"

#include <algorithm>

#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "base/crc32c.h"
#include "base/file_state.h"
#include "base/status.h"
#include "base/wire.h"
#include "replication/errors.h"

namespace kvorum::bootstrap {
namespace {

constexpr const char* kIdentityName = "/identity";
constexpr const char* kPeersName = "/peers";
constexpr const char* kRepairName = "/repair";
constexpr const char* kCopyName = "/copy";
constexpr const char* kOriginName = "/origin";

enum FileField : uint8_t { kChecksum = 1, kData };
enum IdentityField : uint8_t {
  kOwnStage = 1,
  kOwnId,
  kOwnCluster,
  kOwnUrl,
  kBirthmark,
  kPromise,
  kMember,
  kOwesRestore
};
enum PeersField : uint8_t { kPeersCluster = 1, kPeersId, kPeer, kCompresses, kHasV2Keys };
enum PeerField : uint8_t { kPeerId = 1, kUrl, kVotes, kMark, kRepairs };
enum RepairField : uint8_t {
  kStage = 1,
  kCause,
  kCount,
  kSeconds,
  kReason,
  kInterrupts,
  kCluster,
  kId,
  kTerm,
  kFloorTerm,
  kFloorIndex,
  kEvidence,
  kErases,
};

bool ForEachField(std::string_view message, absl::FunctionRef<void(const wire::Field&)> take) {
  wire::Reader reader(message);
  for (wire::Field field; reader.Next(&field);) take(field);
  return reader.ok();
}

std::string Seal(std::string_view data) {
  std::string content;
  wire::AppendUint(content, kChecksum, Crc32c(0, data));
  wire::AppendBytes(content, kData, data);
  return content;
}

std::optional<std::string_view> Unseal(std::string_view content) {
  std::string_view data;
  ForEachField(content, [&data](const wire::Field& field) {
    if (field.number == kData) data = field.bytes;
  });
  return Seal(data) == content ? std::optional(data) : std::nullopt;
}

/// Nothing if there is no such file.
absl::StatusOr<std::optional<std::string>> ReadNote(Env& env, const std::string& path) {
  absl::StatusOr<std::string> content = env.ReadFile(path);
  if (Classify(content.status()) == FileState::kUnreadable) content = env.ReadFile(path);
  if (Classify(content.status()) == FileState::kAbsent) return std::nullopt;
  KVORUM_RETURN_IF_ERROR(content.status());
  return *std::move(content);
}

absl::Status RemoveNote(Env& env, const std::string& path) {
  const absl::Status removed = env.RemoveFile(path);
  return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
}

absl::Status Replace(Env& env, const std::string& path, std::string_view content) {
  KVORUM_ASSIGN_OR_RETURN(const auto file, env.OpenForWriting(path + ".tmp", Env::Create::kTruncate));
  KVORUM_RETURN_IF_ERROR(file->Append(content));
  KVORUM_RETURN_IF_ERROR(file->Sync());
  KVORUM_RETURN_IF_ERROR(env.Rename(path + ".tmp", path));
  return env.SyncDirectory(ParentDirectory(path));
}

}  // namespace

std::string EncodeNote(const IdentityNote& note) {
  std::string data;
  wire::AppendUint(data, kOwnStage, static_cast<uint64_t>(note.stage));
  wire::AppendUint(data, kOwnId, note.id.value());
  wire::AppendUint(data, kOwnCluster, note.cluster.value());
  for (const std::string& url : note.peer_urls) wire::AppendBytes(data, kOwnUrl, url);
  wire::AppendUint(data, kBirthmark, note.birthmark);
  wire::AppendUint(data, kPromise, note.promise.value());
  for (const cluster::Member& member : note.members)
    wire::AppendBytes(data, kMember, cluster::ToJson(member));
  if (note.owes_restore) wire::AppendUint(data, kOwesRestore, 1);
  return Seal(data);
}

std::optional<IdentityNote> DecodeIdentityNote(std::string_view content) {
  IdentityNote note;
  bool is_sound = true;
  const auto take = [&](const wire::Field& field) {
    if (field.number == kOwnStage) {
      is_sound = is_sound && field.varint <= static_cast<uint64_t>(IdentityNote::Stage::kLeaving);
      note.stage = static_cast<IdentityNote::Stage>(field.varint);
    }
    if (field.number == kOwnId) note.id = MemberId(field.varint);
    if (field.number == kOwnCluster) note.cluster = ClusterId(field.varint);
    if (field.number == kOwnUrl) note.peer_urls.emplace_back(field.bytes);
    if (field.number == kBirthmark) note.birthmark = field.varint;
    if (field.number == kPromise) note.promise = ClusterId(field.varint);
    if (field.number == kOwesRestore) note.owes_restore = field.varint != 0;
    if (field.number != kMember) return;
    note.members.push_back(cluster::MemberFromJson(field.bytes).value_or(cluster::Member()));
    is_sound = is_sound && note.members.back().id != MemberId(0);
  };
  const std::optional<std::string_view> data = Unseal(content);
  return data && ForEachField(*data, take) && is_sound ? std::optional(note) : std::nullopt;
}

std::string EncodeNote(const PeerNote& note) {
  std::string data;
  wire::AppendUint(data, kPeersCluster, note.cluster.value());
  wire::AppendUint(data, kPeersId, note.id.value());
  for (const auto& [id, peer] : note.others) {
    std::string one;
    wire::AppendUint(one, kPeerId, id.value());
    for (const std::string& url : peer.urls) wire::AppendBytes(one, kUrl, url);
    wire::AppendUint(one, kVotes, peer.votes ? 1 : 0);
    wire::AppendUint(one, kMark, peer.mark);
    wire::AppendUint(one, kRepairs, peer.repairs);
    wire::AppendBytes(data, kPeer, one);
  }
  if (note.compresses) wire::AppendUint(data, kCompresses, 1);
  if (note.has_v2_keys) wire::AppendUint(data, kHasV2Keys, 1);
  return Seal(data);
}

std::optional<PeerNote> DecodePeerNote(std::string_view content) {
  PeerNote note;
  const auto take = [&note](const wire::Field& field) {
    if (field.number == kPeersCluster) note.cluster = ClusterId(field.varint);
    if (field.number == kPeersId) note.id = MemberId(field.varint);
    if (field.number == kCompresses) note.compresses = field.varint != 0;
    if (field.number == kHasV2Keys) note.has_v2_keys = field.varint != 0;
    if (field.number != kPeer) return;
    MemberId id;
    PeerNote::Peer peer;
    ForEachField(field.bytes, [&](const wire::Field& part) {
      if (part.number == kPeerId) id = MemberId(part.varint);
      if (part.number == kUrl) peer.urls.emplace_back(part.bytes);
      if (part.number == kVotes) peer.votes = part.varint != 0;
      if (part.number == kRepairs) peer.repairs = part.varint;
      if (part.number == kMark) peer.mark = part.varint;
    });
    note.others[id] = std::move(peer);
  };
  const std::optional<std::string_view> data = Unseal(content);
  return data && ForEachField(*data, take) ? std::optional(note) : std::nullopt;
}

std::string EncodeNote(const RepairNote& note) {
  std::string data;
  wire::AppendUint(data, kStage, static_cast<uint64_t>(note.stage));
  wire::AppendUint(data, kCause, static_cast<uint64_t>(note.cause));
  wire::AppendUint(data, kCount, note.repair.count);
  wire::AppendUint(data, kSeconds,
                   static_cast<uint64_t>(note.repair.time.time_since_epoch() / std::chrono::seconds(1)));
  wire::AppendBytes(data, kReason, note.repair.reason);
  wire::AppendUint(data, kInterrupts, note.interrupts ? 1 : 0);
  wire::AppendUint(data, kCluster, note.cluster.value());
  wire::AppendUint(data, kId, note.id.value());
  wire::AppendUint(data, kTerm, note.term.value());
  wire::AppendUint(data, kFloorTerm, note.floor.term.value());
  wire::AppendUint(data, kFloorIndex, note.floor.index.value());
  if (note.evidence != RepairNote::Evidence::kReported)
    wire::AppendUint(data, kEvidence, static_cast<uint64_t>(note.evidence));
  if (note.erases) wire::AppendUint(data, kErases, 1);
  return Seal(data);
}

std::optional<RepairNote> DecodeRepairNote(std::string_view content) {
  constexpr uint64_t kLastSecond = INT64_MAX / 1'000'000'000;  // that nanoseconds can count
  std::map<uint32_t, wire::Field> fields;
  const std::optional<std::string_view> data = Unseal(content);
  if (!data || !ForEachField(*data, [&fields](const wire::Field& field) { fields[field.number] = field; })) {
    return std::nullopt;
  }
  const auto number = [&fields](RepairField field) { return fields[field].varint; };
  if (number(kStage) > static_cast<uint64_t>(RepairNote::Stage::kDone)) return std::nullopt;
  using Evidence = RepairNote::Evidence;
  // Release 0.2 has only the words for it.
  if (!fields.contains(kEvidence) &&
      absl::StartsWith(std::string(fields[kReason].bytes), replication::kForgottenPrefix))
    fields[kEvidence].varint = static_cast<uint64_t>(Evidence::kForgotten);
  if (number(kEvidence) > static_cast<uint64_t>(Evidence::kForgotten)) return std::nullopt;
  return RepairNote{
      .stage = static_cast<RepairNote::Stage>(number(kStage)),
      .cause = number(kCause) == 0 ? RepairNote::Cause::kDatabase : RepairNote::Cause::kLog,
      .evidence = static_cast<Evidence>(number(kEvidence)),
      .repair = {.count = number(kCount),
                 .time = WallTime(std::chrono::seconds(std::min(number(kSeconds), kLastSecond))),
                 .reason = std::string(fields[kReason].bytes)},
      .interrupts = number(kInterrupts) != 0,
      .cluster = ClusterId(number(kCluster)),
      .id = MemberId(number(kId)),
      .term = raft::Term(number(kTerm)),
      .floor = {.term = raft::Term(number(kFloorTerm)), .index = raft::Index(number(kFloorIndex))},
      .erases = number(kErases) != 0};
}

absl::StatusOr<std::optional<IdentityNote>> ReadIdentityNote(Env& env, const std::string& member_dir) {
  KVORUM_ASSIGN_OR_RETURN(const auto content, ReadNote(env, member_dir + kIdentityName));
  return DecodeIdentityNote(content.value_or(""));
}

absl::Status WriteNote(Env& env, const std::string& member_dir, const IdentityNote& note) {
  return Replace(env, member_dir + kIdentityName, EncodeNote(note));
}

absl::Status RemoveNotes(Env& env, const std::string& member_dir) {
  for (const char* name : {kPeersName, kRepairName, kCopyName})
    KVORUM_RETURN_IF_ERROR(RemoveNote(env, member_dir + name));
  return env.SyncDirectory(member_dir);
}

std::optional<PeerNote> ReadPeerNote(Env& env, const std::string& member_dir) {
  return DecodePeerNote(ReadNote(env, member_dir + kPeersName).value_or("").value_or(""));
}

absl::StatusOr<bool> HasServed(Env& env, const std::string& member_dir) {
  return env.Exists(member_dir + kPeersName);
}

uint64_t ReadCopyNote(Env& env, const std::string& member_dir) {
  const std::optional<std::string> content = ReadNote(env, member_dir + kCopyName).value_or("");
  uint64_t index = 0;
  return !content || absl::SimpleAtoi(std::string(Unseal(*content).value_or("")), &index) ? index : 1;
}

absl::Status WriteCopyNote(Env& env, const std::string& member_dir, uint64_t index) {
  const std::string path = member_dir + kCopyName;
  return index == 0 ? RemoveNote(env, path) : Replace(env, path, Seal(std::to_string(index)));
}

absl::StatusOr<RepairNote> ReadRepairNote(Env& env, const std::string& member_dir) {
  const std::string path = member_dir + kRepairName;
  KVORUM_ASSIGN_OR_RETURN(const auto content, ReadNote(env, path));
  if (!content) return RepairNote();
  return DecodeRepairNote(*content).value_or(RepairNote{.stage = RepairNote::Stage::kFound,
                                                        .repair = {.reason = path + " is damaged"},
                                                        .interrupts = true,
                                                        .is_guess = true});
}

absl::Status WriteNote(Env& env, const std::string& member_dir, const PeerNote& note) {
  return Replace(env, member_dir + kPeersName, EncodeNote(note));
}

absl::Status WriteNote(Env& env, const std::string& member_dir, const RepairNote& note) {
  if (note.stage != RepairNote::Stage::kNone) return Replace(env, member_dir + kRepairName, EncodeNote(note));
  return env.RemoveFile(member_dir + kRepairName);
}

absl::StatusOr<std::string> ReadOrigin(Env& env, const std::string& member_dir) {
  KVORUM_ASSIGN_OR_RETURN(const auto content, ReadNote(env, member_dir + kOriginName));
  return std::string(content ? Unseal(*content).value_or("") : "");
}

absl::Status WriteOrigin(Env& env, const std::string& member_dir, std::string_view origin) {
  return Replace(env, member_dir + kOriginName, Seal(origin));
}

}  // namespace kvorum::bootstrap
